import { Command, Option } from "commander";
import { positive } from "../support/positive-option.ts";
import { Comparison, defaults } from "./comparison.ts";
import { runInContainers } from "./container.ts";
import { memoryLoads } from "./memory-loads.ts";
import { clientLoadOf, type Kind, kinds, scenarioOf } from "./scenario.ts";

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
    "CPU time that a command may take without yielding; a slow machine gets proportionally more",
    positive,
    defaults.blockedMsMax,
  )
  .option("--memory <MiB>", "memory that a command may add to the process", positive, defaults.grownMiBMax)
  .option(
    "--container <MiB,...>",
    "instead of comparing engines, check that real members stay within these memory limits",
    (list) => list.split(",").map(positive),
  )
  .addOption(
    new Option("--load <names...>", "with --container, run only these loads").choices(
      Object.keys(memoryLoads),
    ),
  )
  .option("--empty", "with --container, do not fill the store, so that the budgets are at their highest")
  .option("--trace", "print each step, and compare state hashes after each")
  .parse();
const options = program.opts();
const trace = options.trace ? console.log : undefined;
const containers = options.container && { limitsMiB: options.container, skipsFill: options.empty, trace };
const comparison = new Comparison({
  blockedMsMax: options.cpuMs,
  grownMiBMax: options.memory,
  node: options.node,
  smallStackKiB: options.smallStack,
  trace,
});
const sameOptions = program.options
  .filter(
    (option) =>
      /node|stack|cpu|memory|container/.test(option.name()) &&
      program.getOptionValueSource(option.attributeName()) === "cli",
  )
  .map((option) => ` ${option.long} ${options[option.attributeName()]}`)
  .join("");

let runs = 0;
let findings = 0;
function report(finding: string | undefined, selection: string): void {
  runs++;
  if (finding === undefined) return;
  findings++;
  console.log(
    `${finding}\n  repeat: npm run extremes -- ${selection}${sameOptions}${options.empty ? " --empty" : ""} --trace\n`,
  );
}

if (containers && options.kind === undefined) {
  const scale = Math.ceil(Math.min(...options.container) / 512);
  for (const name of options.load ?? Object.keys(memoryLoads))
    report(await runInContainers(memoryLoads[name]!(scale), containers), `--load ${name}`);
}
const endMs = performance.now() + (options.minutes ?? 0) * 60_000;
for (let { seed } = options; options.load === undefined; seed++) {
  for (const kind of options.kind === undefined ? kinds : [options.kind as Kind]) {
    const scenario = scenarioOf(kind, seed);
    const run = containers
      ? runInContainers(clientLoadOf(scenario), containers)
      : comparison.run(scenario, seed);
    report(await run, `--kind ${kind} --seed ${seed}`);
  }
  if (performance.now() >= endMs) break;
}
comparison.stop();
console.log(`${runs} scenarios, ${findings} findings`);
process.exitCode = findings > 0 ? 1 : 0;
