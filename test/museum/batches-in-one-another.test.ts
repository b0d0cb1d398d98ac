import assert from "node:assert/strict";
import { test } from "node:test";
import { Engine } from "../../src/engine/engine.ts";
import { encodeArguments } from "../../src/engine/executor/transaction.ts";
import { systemClock } from "../../src/platform/clock.ts";
import { ReplyWriter } from "../../src/protocol/reply-writer.ts";
import type { EntryKind, LogIndex, Refusal } from "../../src/raft/types.ts";
import { ClusterTime } from "../../src/replica/apply/cluster-time.ts";
import type { Consensus } from "../../src/replica/consensus/consensus.ts";
import type { Origin } from "../../src/replica/contract.ts";
import { Hold } from "../../src/replica/hold.ts";
import { BatchSequencer, nodeSessionMs } from "../../src/replica/write/batch-sequencer.ts";
import { Proposer } from "../../src/replica/write/proposer.ts";
import type { WriteQueue } from "../../src/replica/write/write-queue.ts";
import { newWriteQueue } from "../support/replica/write-queue.ts";

/**
 * Proposing a batch processes decided entries, and so re-entered the proposal code before the outcome of the
 * first batch was known. The second batch got the same number. If the first was refused, it stayed ahead of a
 * batch with a lower number forever, and the node stopped at an assertion. Found by the simulator (seeds 116,
 * 184 and 209 at the time), with a small limit on uncommitted bytes.
 */
test("a batch is not numbered while another one is being proposed", () => {
  const proposed: number[] = [];
  const line = new Line((sequence) => {
    proposed.push(sequence);
    // The first batch is refused, and processing continues meanwhile.
    if (proposed.length > 1) return proposed.length;
    line.proposer.run();
    return "tooMuchUncommitted";
  });
  line.offerTwo();
  line.proposer.run();
  // The next event loop iteration, in which there is capacity.
  line.proposer.run();
  const { sealed } = line.queue;
  assert.deepEqual(
    sealed.map(({ sequence }) => sequence),
    [1, 2],
    "in their line's order",
  );
  assert.deepEqual(proposed, [1, 1, 2]);
});

/**
 * The same bug on a sole voter, where batches have no numbers: a large batch was proposed twice, applied
 * twice, and had its time changed after its checksum was taken, so that the next start found the log corrupt.
 * Found by the benchmark of recovery, in about one of ten nodes that were filled by deep pipelines.
 */
test("a batch of an only voter is proposed once", () => {
  const proposed: string[] = [];
  const line = new Line(() => 0, {
    propose(_kind, payload) {
      proposed.push(payload.toString("latin1", payload.length - 10));
      line.proposer.run();
      return proposed.length;
    },
  });
  line.offerTwo();
  line.proposer.run();
  assert.deepEqual(
    line.queue.sealed.map(({ index }) => index),
    [1, 2],
  );
  assert.equal(proposed.length, 2);
});

/** The proposals of a leader that has a session for numbering and no real log. */
class Line {
  readonly queue: WriteQueue = newWriteQueue(systemClock);
  readonly proposer: Proposer;

  constructor(propose: (sequence: number) => LogIndex | Refusal, alone?: Pick<Consensus, "propose">) {
    const { queue } = this;
    const consensus = {
      ...{ leads: true, leaderId: "n1", isAlone: alone !== undefined, isLogAtRest: true, term: 1 },
      propose: (_kind: EntryKind, payload: Buffer) => propose(sequenceOf(payload)),
      ...alone,
    } as unknown as Consensus;
    const engine = new Engine([1, 2]);
    const time = new ClusterTime(systemClock, engine, true);
    this.proposer = new Proposer({
      changes: { mayForward: () => true, forwarded() {} },
      id: "n1",
      clock: systemClock,
      engine,
      queue,
      time,
      sequencer: new BatchSequencer("n1:i:1", nodeSessionMs, systemClock),
      consensus,
      condition: { isLoading: false },
      quorums: { isOutOfReach: () => false },
      leaderEntries: { prepareAppend: () => time.estimate() },
      host: { turnSoon() {}, endTurn() {}, readersOf: () => 0 },
    });
    this.proposer.sequencer.opened(7, "n1:i:1");
  }

  /** Two batches, since they need different numbers of voters. */
  offerTwo(): void {
    for (const quorum of [2, 3]) {
      const args = encodeArguments(["SET", "a", "1"].map((word) => Buffer.from(word)));
      this.queue.addWrite(args, 0, nobody, quorum);
      this.queue.seal(0);
    }
  }
}

function sequenceOf(payload: Buffer): number {
  return Number(/BATCH\r\n\$1\r\n7\r\n\$1\r\n(\d)/.exec(payload.toString("latin1"))![1]);
}

const nobody: Origin = {
  out: new ReplyWriter(),
  isGone: false,
  isWaiting: false,
  perform() {},
  answered() {},
  progressed() {},
  hold: new Hold(() => {}),
};
