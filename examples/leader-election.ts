/**
 * Elects one of several servers as the leader. Start it in several terminals, then stop the leader:
 *
 *     node dist/examples/leader-election.js server-1
 */
import { setTimeout as sleep } from "node:timers/promises";
import { KvClient } from "kvorum";

const name = process.argv[2] ?? `server-${process.pid}`;
const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stop.abort());

await using client = new KvClient(process.env.KVORUM_CONNECT);
const election = client.election("scheduler");

/** Tracks the current leader, for example to forward requests to it. */
async function follow(): Promise<void> {
  for await (const leader of election.leaders(stop.signal)) console.log(`leader: ${leader ?? "none"}`);
}

/** Does the leader's work until leadership is lost or the program is stopped. */
async function lead(signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    // … assign work …
    await sleep(1_000, undefined, { signal }).catch(() => {});
  }
}

const following = follow();
while (!stop.signal.aborted) {
  const term = await election.campaign(name, { ttl: 2_000, signal: stop.signal }).catch(() => null);
  if (term === null) continue;
  await lead(AbortSignal.any([term.signal, stop.signal]));
  await term.release();
}
await following;
