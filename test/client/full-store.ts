import { Script } from "../../src/client/api/script.ts";
import type { KvClientError } from "../../src/client/errors.ts";
import type { JobWrites } from "../../src/client/jobs/job.ts";
import { VirtualJobs } from "./virtual-jobs.ts";

const increment: Script = new Script("return redis.call('INCR', KEYS[1])");
export const store: Script = new Script("return redis.call('SET', KEYS[1], ARGV[1])");

export async function fullStore(...payloads: readonly unknown[]): Promise<VirtualJobs> {
  const run = await VirtualJobs.start(...payloads);
  await run.call("CONFIG SET maxmemory 1");
  return run;
}

export function interruptions(): { codes: string[]; onInterrupted(error: KvClientError): void } {
  const codes: string[] = [];
  return {
    codes,
    onInterrupted: ({ message }) => codes.push(/OOM|[A-Z_]{4,}(?= injected)|timed out/.exec(message)![0]),
  };
}

export const counting: Record<string, JobWrites<[unknown]>> = {
  command: (tx) => tx.increment("sent"),
  script: (tx) => tx.add((keys) => keys.eval(increment, ["sent"])),
};
export function transaction(run: VirtualJobs, ...commands: (string | number)[][]): Promise<unknown> {
  return run.core.runAll(
    commands.map((words) => ({ kind: "write", words, convert: String })),
    undefined,
  );
}
