import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Prng } from "../../../sim/prng.ts";
import { oldRelease, previous, type Release, requirePreviousRelease } from "../../support/old-release.ts";
import { SpawnedNode } from "../../support/server/spawned-node.ts";
import { TemporaryFolder } from "../../support/temporary-folder.ts";
import { clientOf } from "../clients.ts";
import { JobWork } from "./job-work.ts";
import { ConfigWork, ListWork, LockWork, OutboxWork, StreamWork } from "./other-work.ts";
import { downtimeMs, type Work } from "./work.ts";

/** The previous release, or undefined for the working tree. */
type Side = Release | undefined;

/** Declares a handover to and from the previous release for each of the seeds. */
export function declareHandovers(seeds: readonly number[]): void {
  const needsRelease = requirePreviousRelease("test/client has the tests of the current client");
  for (const seed of seeds) {
    test(`${previous.name} finishes the work of the working tree, seed ${seed}`, needsRelease, () =>
      handOver(undefined, previous, seed),
    );
    test(`the working tree finishes the work of ${previous.name}, seed ${seed}`, needsRelease, () =>
      handOver(previous, undefined, seed),
    );
  }
}

/**
 * The client and server of `from` do random work, and stop at a random moment. Those of `to` then finish it on the same
 * data. The client of the running side, and that of the working tree, observe it before and after.
 */
async function handOver(from: Side, to: Side, seed: number): Promise<void> {
  using folder = new TemporaryFolder();
  const random = new Prng(seed);
  const jobs = new JobWork(random);
  const others = [ListWork, StreamWork, LockWork, ConfigWork].map((Kind) => new Kind(random));
  const outbox = new OutboxWork();
  const works: readonly Work[] = [jobs, outbox, ...others];

  const observe = async (running: Side, node: SpawnedNode): Promise<void> => {
    for (const side of new Set([running, undefined])) {
      await using client = await clientOf(side, node.port);
      for (const work of works) await work.observe(client);
    }
  };

  const hold = to ? ["--engine-version-max", String(to.engineVersion)] : [];
  await using first = await start(from, 0, "--data", folder.path, ...hold);
  const writer = await clientOf(from, first.port);
  try {
    for (const work of works) await work.step(writer);
    for (let steps = 30 + random.below(60); steps > 0; steps--) {
      await (random.chance(0.5) ? jobs : random.pick(others)).step(writer);
      if (random.chance(0.02)) await writer.call("SAVE");
    }
    await observe(from, first);
    // The loop ends when the client is destroyed.
    outbox.writeUntilStopped(writer).catch(() => {});
    await sleep(random.below(100));
    await (random.chance(0.5) ? first.kill() : first.running.stop());
  } finally {
    writer.destroy();
  }

  for (const work of works) work.handOver?.();
  await using second = await start(to, downtimeMs, "--data", folder.path);
  await observe(to, second);
  await using finisher = await clientOf(to, second.port);
  for (const work of works) await work.finish(finisher);
  await observe(to, second);
}

/** Starts a standalone node whose wall clock is `aheadMs` ahead. */
function start(side: Side, aheadMs: number, ...options: readonly string[]): Promise<SpawnedNode> {
  // kvorum recognizes a fake clock by the text of the function, and would use the real one instead.
  const clock = `const { now } = Date; Date.now = Object.assign(() => now() + ${aheadMs}, { toString: () => String(now) })`;
  const nodeOptions = ["--import", `data:text/javascript,${clock}`];
  return SpawnedNode.startWith({ nodeOptions, ...(side && { program: oldRelease(side) }) }, ...options);
}
