import { Command } from "commander";
import { positive } from "../support/positive-option.ts";
import { soak } from "./soak.ts";

/**
 * `npm run soak`: runs a cluster under mixed load for a long time. Its memory and open files must not grow.
 */
const program = new Command("npm run soak --")
  .description("Three nodes under mixed load and restarts; fails if memory or open files grow")
  .option("--minutes <number>", "how long", positive, 45)
  .option("--rate <number>", "commands a second, of all clients together", positive, 1_000)
  .option("--restart-seconds <number>", "time between two restarts of a node", positive, 120)
  .action(async ({ minutes, rate, restartSeconds }) => {
    const growth = await soak({ seconds: minutes * 60, rate, restartSeconds, print: console.log });
    for (const line of growth) console.log(line);
    process.exitCode = growth.length > 0 ? 1 : 0;
  });
await program.parseAsync();
