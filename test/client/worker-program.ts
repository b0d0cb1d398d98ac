import { setTimeout as sleep } from "node:timers/promises";
import { type Job, KvClient } from "../../src/client/index.ts";

/**
 * A worker process for the stream `{jobs}`. Its arguments are the addresses, separated by commas, and its
 * options as JSON. A job is a number, whose counter the worker increments in the finishing transaction.
 */
export interface Counting {
  readonly number: number;
  /** The job takes this many milliseconds. */
  readonly ms?: number;
  /** "throw" fails the first attempt, "stop" suspends the process during it, and "kill" always kills it. */
  readonly fault?: "throw" | "stop" | "kill" | undefined;
}

async function count(job: Job<Counting>): Promise<void> {
  const { number, ms = 1, fault } = job.payload;
  if (fault === "kill") process.kill(process.pid, "SIGKILL");
  if (fault === "throw" && job.attempt === 1) throw new Error("the first attempt fails");
  if (fault === "stop" && job.attempt === 1) process.kill(process.pid, "SIGSTOP");
  await sleep(ms);
  const { held } = await job.done((tx) => tx.add((keys) => keys.hash("{jobs}counts").increment(`${number}`)));
  if (!held) console.log(`another worker finished ${number}`);
}

const [addresses, options] = process.argv.slice(2) as [string, string];
await new KvClient(addresses.split(",")).consume("{jobs}", "g", count, JSON.parse(options));
