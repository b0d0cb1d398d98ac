import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Config,
  type Entry,
  RawNode,
  type Ready,
  type Restored,
  type Write,
} from "../../../src/raft/index.ts";
import type { Core } from "../../../test/support/raft/member.ts";
import type { MemoryDisk } from "../../../test/support/raft/memory-disk.ts";
import { RaftStorm } from "../../../test/support/raft/storm.ts";
import { testSize } from "../../../test/support/test-size.ts";
import { mutants } from "../../mutants/index.ts";
import { Planted } from "../../mutants/plant.ts";
import { enableBug } from "../../mutants/switch.ts";
import { ClusterCheckers } from "./index.ts";
import type { Observation } from "./observation.ts";

/**
 * Runs the checkers on the Raft core's randomized tests. They must find nothing in the correct core, and find
 * planted bugs.
 */

/** Builds an Observation of a member from its disk, overlaid with the writes in flight. */
function observationOf(node: RawNode, disk: MemoryDisk, boot: number, given?: Write): Observation {
  const status = node.status();
  const entries = new Map<number, Entry>(disk.all.map((entry) => [entry.index, entry]));
  let { firstIndex, lastIndex } = disk;
  for (const write of given === undefined ? disk.pending : [...disk.pending, given]) {
    if (write.snapshot !== undefined) {
      entries.clear();
      lastIndex = write.snapshot.index;
      firstIndex = lastIndex + 1;
    }
    for (const entry of write.entries) entries.set(entry.index, entry);
    lastIndex = write.entries.at(-1)?.index ?? lastIndex;
  }
  const at = (index: number): Entry | undefined => (index <= lastIndex ? entries.get(index) : undefined);
  return {
    ...{ node: status.id, incarnation: "", boot, role: status.role, term: status.term, vote: status.vote },
    ...{ durableTerm: disk.hardState.term, durableVote: disk.hardState.vote },
    ...{ firstIndex, lastIndex, stableIndex: Math.min(status.stableIndex, lastIndex) },
    ...{ commitIndex: status.commitIndex, appliedIndex: status.applyIndex },
    termOf: (index) => at(index)?.term,
    hashOf: (index) => `${at(index)?.kind}:${at(index)?.payload.toString("latin1")}`,
  };
}

/** Wraps a core so that the checkers observe it whenever its host polls it for work. */
function watched(core: Core, checkers: ClusterCheckers): Core {
  class Watched extends core.RawNode {
    readonly #disk: MemoryDisk;
    readonly #boot: number;

    constructor(config: Config, restored: Restored) {
      super(config, restored);
      this.#disk = restored.log as MemoryDisk;
      this.#boot = config.boot;
    }

    override ready(): Ready | undefined {
      const ready = super.ready();
      checkers.observe(observationOf(this, this.#disk, this.#boot, ready?.write));
      if (this.role === "leader") this.#acknowledge();
      for (const { type, from, to, term, ...rest } of ready?.messages ?? []) {
        if (type === "requestVote") checkers.votes.sent({ node: from, term, candidate: from });
        else if (type === "voteReply" && "isGranted" in rest && rest.isGranted)
          checkers.votes.sent({ node: from, term, candidate: to });
      }
      return ready;
    }

    /** Reports an acknowledgement as if a client had waited for everything that is committed. */
    #acknowledge(): void {
      const voters = this.configuration.members.filter(({ isVoter }) => isVoter).map(({ id }) => id);
      const quorum = Math.floor(voters.length / 2) + 1;
      if (this.commitIndex > 0)
        checkers.acknowledged.acknowledged({ index: this.commitIndex, quorums: [{ voters, quorum }] });
    }
  }
  return { RawNode: Watched };
}

function run(core: Core, seed: number): string[] {
  const checkers = new ClusterCheckers({ convergeWithinUs: 0 });
  try {
    new RaftStorm(watched(core, checkers), seed).run(3_000);
  } catch (error) {
    // Ignore the core's own test failures for planted bugs, since only the checkers' findings count here.
    if (core.RawNode === RawNode) throw error;
  }
  return checkers.finish().map(({ checker, text }) => `${checker}: ${text}`);
}

test("a right core is found to be right", () => {
  for (let seed = 1; seed <= testSize(20, 60); seed++)
    assert.deepEqual(run({ RawNode }, seed), [], `seed ${seed}`);
});

/** Planted bugs, each with the checker that must find it. */
const planted: readonly [name: string, checker: RegExp][] = [
  ["vote-twice", /^votes: /m],
  ["vote-before-durable", /^votes: .*before it was durable/m],
  ["vote-forgotten-by-loser", /^votes: .*forgot its vote/m],
  ["vote-for-any-log", /^(?:leader-completeness|acknowledged): /m],
  ["acknowledged-before-durable", /^acknowledged: .*was acknowledged while it was durable on/m],
  ["leader-counts-memory", /^acknowledged: .*was acknowledged while it was durable on/m],
];

for (const [name, checker] of planted) {
  test(`the checkers find ${name}`, async () => {
    using copy = new Planted(
      mutants.filter((mutant) => mutant.name === name),
      ["src/base", "src/raft"],
    );
    const core = await copy.load<Core>("src/raft/raw-node.js");
    using _ = enableBug(name);
    for (let seed = 1; seed <= 300; seed++) {
      if (!checker.test(run(core, seed).join("\n"))) continue;
      assert.deepEqual(run({ RawNode }, seed), [], "the control run fails too");
      return;
    }
    assert.fail("not found");
  });
}
