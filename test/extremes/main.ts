import { Command, Option } from "commander";
import { positive } from "../support/positive-option.ts";
import { Comparison, defaults } from "./comparison.ts";
import { type Kind, kinds, scenarioOf } from "./scenario.ts";

/** `npm run extremes`: runs generated scenarios, continues after findings, and prints how to repeat each. */
const program = new Command("npm run extremes --")
  .description("Compares engines with different stack sizes and read traffic on extreme inputs")
  .option("--minutes <number>", "run for this time; without it, only one seed runs", positive)
  .option("--seed <number>", "the first seed", positive, 1)
  .addOption(new Option("--kind <name>", "generate only this kind of input").choices(kinds))
  .option("--node <path>", "Node.js binary of the member with the large stack", defaults.node)
  .option(
    "--small-stack <KiB>",
    "stack size of the member with the small stack",
    positive,
    defaults.smallStackKiB,
  )
  .option(
    "--cpu-ms <number>",
    "CPU time that a command may take without yielding",
    positive,
    defaults.blockedMsMax,
  )
  .option("--memory <MiB>", "memory that a command may add to the process", positive, defaults.grownMiBMax)
  .option("--trace", "print each step, and compare state hashes after each")
  .parse();
const options = program.opts();
const comparison = new Comparison({
  blockedMsMax: options.cpuMs,
  grownMiBMax: options.memory,
  node: options.node,
  smallStackKiB: options.smallStack,
  trace: options.trace ? console.log : undefined,
});
const sameOptions = program.options
  .filter(
    (option) =>
      /node|stack|cpu|memory/.test(option.name()) &&
      program.getOptionValueSource(option.attributeName()) === "cli",
  )
  .map((option) => ` ${option.long} ${options[option.attributeName()]}`)
  .join("");

const endMs = performance.now() + (options.minutes ?? 0) * 60_000;
let seed: number = options.seed;
let findings = 0;
do {
  for (const kind of options.kind === undefined ? kinds : [options.kind as Kind]) {
    const finding = await comparison.run(scenarioOf(kind, seed), seed);
    if (finding === undefined) continue;
    findings++;
    console.log(
      `${finding}\n  repeat: npm run extremes -- --kind ${kind} --seed ${seed}${sameOptions} --trace\n`,
    );
  }
  seed++;
} while (performance.now() < endMs);
comparison.stop();
console.log(`seeds ${options.seed} to ${seed - 1}: ${comparison.steps} steps, ${findings} findings`);
process.exitCode = findings > 0 ? 1 : 0;
