/**
 * A job that runs on one of many servers each time it is due, and on another one if that server dies. Start it in several terminals:
 *
 *     node dist/examples/nightly-job.js
 */
import { setTimeout as sleep } from "node:timers/promises";
import { type HeldLock, KvClient } from "kvorum";

/** Five seconds by default, for the demonstration. A nightly job would use 24 * 60 * 60_000. */
const periodMs = Number(process.argv[2] ?? 5_000);

await using client = new KvClient(process.env.KVORUM_CONNECT);

async function writeReport(run: number, signal: AbortSignal): Promise<void> {
  console.log(`run ${run} begins`);
  await sleep(periodMs / 10, undefined, { signal });
}

/**
 * Every server calls this under the lock. The first one does the work, and the others see that it is done.
 */
async function runOnce(run: number, lock: HeldLock): Promise<void> {
  if (Number(await client.get("report/done")) >= run) return;
  await writeReport(run, lock.signal);
  // A server that lost the lock while it was suspended must not mark the work as done.
  const { held } = await client
    .transaction()
    .if(lock.key, "created", "=", lock.token)
    .do((tx) => tx.set("report/done", run))
    .commit();
  if (held) console.log(`run ${run} is done`);
}

console.log("waits for the next run");
for (;;) {
  const next = Math.floor(Date.now() / periodMs) + 1;
  await sleep(next * periodMs - Date.now());
  await client
    .withLock("report/lock", (lock) => runOnce(next, lock), { ttl: 2_000 })
    .catch((error: Error) => console.log(`run ${next} is left to others: ${error.message}`));
}
