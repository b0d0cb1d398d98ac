import { spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { testNames } from "../test/lists.ts";

/**
 * `npm run search -- --minutes 30` runs the randomized tests and each kind of simulation in turn, with fresh seeds.
 * It stops at the first failure, or after the step during which the time ends.
 */
const dist = join(import.meta.dirname, "..");
const minutes = Number(parseArgs({ options: { minutes: { type: "string", default: "30" } } }).values.minutes);
if (!(minutes > 0)) {
  console.error("--minutes must be a positive number");
  process.exit(2);
}

const randomized = testNames(dist).filter((name) =>
  /support\/(?:seed|fast-check)\.ts"/.test(readFileSync(join(dist, "..", name), "utf8")),
);
const simulations = [
  "",
  "--voters 5",
  "--shards 4",
  "--operations 9",
  "--commands 30",
  "--failovers 6",
  "--stalls 10",
];

for (let step = 0; performance.now() < minutes * 60_000; step++) {
  const seed = String(randomInt(1e6, 1e9));
  const simulation = simulations[step % (simulations.length + 1)];
  const flags = `--seed ${seed} --minutes 1 ${simulation}`.trim();
  const [command, ...args] =
    simulation === undefined
      ? [`KVORUM_TESTS_SEED=${seed} npm test -- FILE`, join(dist, "scripts/test.js"), ...randomized]
      : [`npm run sim -- ${flags}`, "--enable-source-maps", join(dist, "sim/main.js"), ...flags.split(" ")];
  console.log(`\n> ${command}`);
  const env = { ...process.env, KVORUM_TESTS_SEED: seed };
  if (spawnSync(process.execPath, args, { env, stdio: "inherit" }).status !== 0) {
    console.error(`\nfound a failure with: ${command}\nadd its smallest reproduction as a fixed test`);
    process.exit(1);
  }
}
