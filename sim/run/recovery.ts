import { readDirectoryHistory } from "../../src/backups/replay/directory-history.ts";
import { describeDamage, rangesOf } from "../../src/backups/replay/history.ts";
import { replayTo } from "../../src/backups/replay/replay.ts";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { systemClock } from "../../src/platform/clock.ts";
import type { States } from "../checkers/cluster/states.ts";
import { microtasks } from "../disk/disk.ts";
import { Prng } from "../prng.ts";
import type { FaultCounts } from "../world/fault-counts.ts";
import { dataPath, type SimNode } from "./node.ts";

const replaysPerRun = 2;

/**
 * Rebuilds the state at random indexes from the disks of random nodes, as `kvorum restore --before` does, and
 * compares it with the state that the members had. It runs after the simulation, so it does not affect the trace.
 */
export async function checkRecovery(
  seed: number,
  nodes: readonly SimNode[],
  states: States,
  counts: FaultCounts,
): Promise<void> {
  const random = new Prng(seed);
  const sources = nodes.filter(
    (node) => node.nodeProcess?.member !== undefined && !node.isDamaged && !node.isForeign,
  );
  for (let round = 0; round < replaysPerRun && sources.length > 0; round++) {
    const { id, machine, nodeProcess } = random.pick(sources);
    const history = await readDirectoryHistory(machine.disk.fork(microtasks), dataPath, 0);
    if (history === undefined) continue;
    const ranges = rangesOf(history);
    const committedIndex = Math.max(history.committedIndex, nodeProcess!.member!.appliedIndex);
    const indexes = states.indexes.filter(
      (index) =>
        index > 0 &&
        index <= committedIndex &&
        ranges.some((one) => one.firstIndex <= index && index <= one.lastIndex),
    );
    if (indexes.length === 0) continue;
    const index = random.pick(indexes);
    // Without the newer snapshots, the replay crosses more elections and upgrades.
    const { firstIndex } = ranges.findLast((range) => range.firstIndex <= index)!;
    const newestIndex = firstIndex + random.below(index - firstIndex + 1);
    const bases = history.bases.filter(({ meta }) => meta.index <= newestIndex);
    const state = await replayTo({ ...history, bases }, { beforeIndex: index + 1 }, systemClock);
    if (state === undefined)
      throw new Error(
        `${id} cannot rebuild index ${index} of its recoverable range. ${describeDamage([history])}`,
      );
    states.backup(`replayed from ${id}`, index, stateHash(state.engine));
    counts.count("point-in-time recovery");
  }
}
