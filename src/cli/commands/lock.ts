import { type Command, Option } from "commander";
import { KvorumError, UsageError } from "../../base/errors.ts";
import type { KvClient } from "../../client/api/client.ts";
import { openClient } from "../../remote/cluster-client.ts";
import { CommandEnded } from "../failure.ts";
import { type JobOptions, runJob } from "../job/run-job.ts";
import { addTargetOptions, targetOf } from "../target.ts";

export function addLockCommand(program: Command): void {
  addTargetOptions(program.command("lock <name> <command...>"))
    .addOption(new Option("--wait <SECONDS>", "give up after this long, with exit code 1; by default never"))
    .addOption(ttlOption())
    .addOption(graceOption())
    .addHelpText("after", `\nExample:\n  kvorum lock nightly --wait 0 -- ./report.sh\n${about}`)
    .action(async (name: string, command: string[], options: Record<string, unknown>) => {
      const wait = options.wait === undefined ? {} : { wait: secondsIn("--wait", options.wait) };
      const graceMs = secondsIn("--grace", options.grace);
      await using client = await openClient(targetOf(options), { timeoutMs: 0 });
      const lock = await client.lock(name, { ttl: secondsIn("--ttl", options.ttl), ...wait });
      if (lock === null) throw new KvorumError("ERR", `the lock ${name} is held by another client`);
      await runWhile(lock, command, { graceMs, environment: { KVORUM_LOCK_TOKEN: String(lock.token) } });
    });
}

export function addLeaseCommand(program: Command): void {
  addTargetOptions(program.command("lease <key> <value> <command...>"))
    .addOption(ttlOption())
    .addOption(graceOption())
    .addHelpText("after", "\nExample:\n  kvorum lease workers/7 10.0.0.7:80 -- ./worker")
    .action(async (key: string, value: string, command: string[], options: Record<string, unknown>) => {
      const graceMs = secondsIn("--grace", options.grace);
      await using client = await openClient(targetOf(options), { timeoutMs: 0 });
      await runWhile(await leased(client, key, value, options), command, { graceMs, environment: {} });
    });
}

async function leased(
  client: KvClient,
  key: string,
  value: string,
  { ttl }: Readonly<Record<string, unknown>>,
): Promise<Held> {
  const lease = await client.lease({ ttl: secondsIn("--ttl", ttl) });
  await lease.set(key, value);
  return lease;
}

/** A lock or lease that must be held while the command runs. */
interface Held {
  readonly signal: AbortSignal;
  release(): Promise<void>;
}

/**
 * Runs a command and terminates it if `held` is lost. The command's exit code becomes this program's exit
 * code.
 */
async function runWhile(held: Held, command: readonly string[], options: JobOptions): Promise<void> {
  if (held.signal.aborted) throw held.signal.reason;
  const exitCode = await runJob(command, held.signal, options).catch(async (error: Error) => {
    // Release now, or others would have to wait until the lock expires.
    await release(held);
    throw new UsageError(`${command[0]}: ${error.message}`);
  });
  if (held.signal.aborted)
    throw new KvorumError("ERR", `${command[0]} was terminated: ${(held.signal.reason as Error).message}`);
  await release(held);
  if (exitCode !== 0) throw new CommandEnded(exitCode);
}

/** Releases the lock or lease. Errors are ignored because it expires soon anyway. */
function release(held: Held): Promise<void> {
  return held.release().catch(() => {});
}

function ttlOption(): Option {
  return new Option("--ttl <SECONDS>", "how long the lock or key outlives a crash of this machine").default(
    "10",
  );
}

function graceOption(): Option {
  return new Option(
    "--grace <SECONDS>",
    "time from SIGTERM to SIGKILL when the command must be stopped",
  ).default("2");
}

function secondsIn(name: string, text: unknown): number {
  const seconds = Number(text);
  if (!/^\d+(?:\.\d+)?$/.test(String(text)))
    throw new UsageError(`${name}: expected a number of seconds, got ${JSON.stringify(text)}`);
  return Math.round(seconds * 1000);
}

const about = `
The command receives the lock's fencing token in KVORUM_LOCK_TOKEN.
If the lock is lost, the command and its child processes are terminated.`;
