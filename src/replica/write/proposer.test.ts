import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../sim/prng.ts";
import { HandClock } from "../../../test/support/log/harness.ts";
import { newWriteQueue } from "../../../test/support/replica/write-queue.ts";
import { Engine } from "../../engine/engine.ts";
import { writeBatchTime } from "../../engine/executor/batch.ts";
import { entryKinds } from "../../log/entry.ts";
import type { Forward, PeerMessage } from "../../peers/message.ts";
import type { EntryKind, LogIndex, Refusal } from "../../raft/types.ts";
import { ClusterTime } from "../apply/cluster-time.ts";
import { encodeCall } from "../caller.ts";
import type { Consensus } from "../consensus/consensus.ts";
import type { Origin } from "../contract.ts";
import type { Batch } from "./batch.ts";
import { BatchSequencer } from "./batch-sequencer.ts";
import { Proposer } from "./proposer.ts";
import { decodeSessionEntry } from "./session-entry.ts";
import type { WriteQueue } from "./write-queue.ts";

const session = 7;

/** The proposer of a node, and the leader as that node knows it. */
class Node {
  readonly clock: HandClock = new HandClock();
  readonly sent: PeerMessage[] = [];
  readonly proposed: EntryKind[] = [];
  readonly #line: WriteQueue = newWriteQueue(this.clock);
  readonly #proposer: Proposer;
  /** The first batch in the queue of those that were never proposed. */
  #first: Batch | undefined;
  leads = false;
  leaderId: string | undefined = "n2";
  term = 1;
  commitIndex = 1;
  peerMatch = 1;
  isLogIdle = false;
  lastIndex = 1;
  /** How often the proposer has asked to run again. */
  turns = 0;
  readonly awaited: string[] = [];
  propose: (kind: EntryKind, payload: Buffer) => LogIndex | Refusal = () => 1;

  /** With `hasQueue`, the proposer seals batches itself, instead of getting them from `offer`. */
  constructor(hasQueue = false) {
    this.clock.move(1_000);
    const engine = new Engine([1, 2]);
    const consensus = {
      isAlone: false,
      propose: (kind: EntryKind, payload: Buffer) => {
        this.proposed.push(kind);
        return this.propose(kind, payload);
      },
      send: (message: PeerMessage) => this.sent.push(message),
      awaits: (id: string, index: LogIndex) => this.awaited.push(`${id} ${index}`),
      notices: {
        sealed() {},
        reset() {},
      },
      status: () => ({ peers: [{ id: "n3", match: this.peerMatch }] }),
    };
    for (const name of ["leads", "leaderId", "term", "commitIndex", "isLogIdle", "lastIndex"] as const)
      Object.defineProperty(consensus, name, { get: () => this[name] });
    const first = (): Batch | undefined => (this.#first?.isProposed === false ? this.#first : undefined);
    const queue = Object.defineProperty({ open: { isEmpty: true } }, "unproposed", { get: first });
    const time = new ClusterTime(this.clock, engine, false);
    this.#proposer = new Proposer({
      changes: { mayForward: () => true, forwarded() {} },
      id: "n1",
      clock: this.clock,
      engine,
      time,
      queue: hasQueue ? this.#line : (queue as unknown as WriteQueue),
      sequencer: new BatchSequencer("n1:i:3", 60_000, this.clock),
      consensus: consensus as unknown as Consensus,
      condition: { isLoading: false },
      quorums: { isOutOfReach: () => false },
      leaderEntries: { prepareAppend: () => time.estimate() },
      host: { turnSoon: () => void this.turns++, endTurn: () => this.resume(), readersOf: () => 0 },
    });
  }

  get sequencer(): BatchSequencer {
    return this.#proposer.sequencer;
  }

  /** Proposes with this batch at the head of the new ones. Returns whether it was accepted. */
  offer(batch: Batch): boolean {
    this.#first = batch;
    this.resume();
    this.#first = undefined;
    return batch.isProposed;
  }

  resume(): void {
    this.#proposer.run();
  }

  forwarded(forward: Forward): PeerMessage | undefined {
    return this.#proposer.forwarded(forward);
  }

  /** Receives an append with this batch from the leader. */
  replicated({ payload }: Batch): void {
    this.#proposer.replicated([{ term: this.term, index: 1, kind: entryKinds.time, payload }]);
  }

  /** With a session to forward under. */
  static withSession(hasQueue = false): Node {
    const node = new Node(hasQueue);
    node.sequencer.opened(session, "n1:i:3");
    return node;
  }

  /** Queues a write and runs the proposer. Returns the batch that the write has joined. */
  write(value = "v"): Batch {
    const { open } = this.#line;
    this.#line.addWrite(encodeCall(["SET", "k", value]), 0, {} as Origin, 0);
    this.resume();
    return open;
  }

  batch(): Batch {
    const { open } = this.#line;
    open.isTick = true;
    return this.#line.seal(0);
  }

  /** Numbers of the batches that were sent, in order. */
  get numbers(): number[] {
    return this.#forwards.map(({ sequence }) => sequence);
  }

  get #forwards(): Forward[] {
    return this.sent.filter((message): message is Forward => message.type === "forward");
  }

  reply(sequence: number, refusal?: Refusal): boolean {
    const envelope = { from: "n2", to: "n1", session, sequence, refusal };
    return this.sequencer.answered({ type: "forwardReply", ...envelope });
  }

  replyFrom(from: string, sequence: number): void {
    this.#proposer.forwardAnswered({
      type: "forwardReply",
      from,
      to: "n1",
      session,
      sequence,
      refusal: undefined,
    });
  }

  lead(term: number): void {
    this.term = term;
    this.leads = true;
    this.leaderId = "n1";
  }

  follow(term: number, leaderId: string | undefined): void {
    this.term = term;
    this.leads = false;
    this.leaderId = leaderId;
  }
}

test("a session is opened first, in the node's name, and requested again if there is no response", () => {
  const node = new Node();
  assert.equal(node.offer(node.batch()), false);
  assert.equal(node.offer(node.batch()), false);
  assert.equal(node.sent.length, 1);
  const [asked] = node.sent as Forward[];
  assert.deepEqual(
    [asked!.to, asked!.session, asked!.sequence, asked!.kind],
    ["n2", 0, 0, entryKinds.session],
  );
  assert.deepEqual(decodeSessionEntry(asked!.payload), { ttlMs: 60_000, label: "n1:i:3" });
  node.clock.move(200);
  assert.equal(node.offer(node.batch()), false);
  assert.equal(node.sent.length, 2);
  // Sessions of another run of this node, and of another node.
  node.sequencer.opened(5, "n1:i:2");
  node.sequencer.opened(6, "n2:i:3");
  assert.equal(node.offer(node.batch()), false);
  node.sequencer.opened(session, "n1:i:3");
  const batch = node.batch();
  assert.equal(node.offer(batch), true);
  assert.deepEqual([batch.session, batch.sequence], [session, 1]);
});

test("the leader gets one batch at a time: the next after it confirms that it proposed the previous one", () => {
  const node = Node.withSession();
  assert.equal(node.offer(node.batch()), true);
  assert.equal(node.offer(node.batch()), false);
  assert.equal(node.reply(2), false);
  assert.equal(node.offer(node.batch()), false);
  assert.equal(node.reply(1), true);
  assert.equal(node.offer(node.batch()), true);
  assert.deepEqual(node.numbers, [1, 2]);
  // A refusal proves nothing: it may have been proposed by an earlier leader. It is sent again.
  assert.equal(node.reply(2, "notLeader"), false);
  assert.equal(node.sequencer.isIdle, false);
  node.clock.move(200);
  node.resume();
  assert.deepEqual(node.numbers, [1, 2, 2]);
});

test("a late reply from the previous leader does not acknowledge a batch", () => {
  const node = Node.withSession();
  const batch = node.batch();
  node.offer(batch);
  node.follow(2, "n3");
  node.resume();
  node.replyFrom("n2", 1);
  assert.equal(node.sequencer.next, batch);
  node.replyFrom("n3", 1);
  assert.equal(node.sequencer.next, undefined);
});

test("an unanswered batch is resent after a timeout, and not before", () => {
  const node = Node.withSession();
  node.offer(node.batch());
  node.clock.move(100);
  node.resume();
  assert.deepEqual(node.numbers, [1]);
  node.clock.move(100);
  node.resume();
  node.resume();
  assert.deepEqual(node.numbers, [1, 1]);
});

test("a new leader gets all unapplied batches in order, whatever the previous one had accepted", () => {
  const node = Node.withSession();
  const batches = [node.batch(), node.batch(), node.batch()];
  for (const [i, batch] of batches.entries()) {
    assert.equal(node.offer(batch), true);
    node.reply(i + 1);
  }
  node.sequencer.settled(batches[0]!);
  node.follow(2, undefined);
  node.resume();
  assert.deepEqual(node.numbers, [1, 2, 3]);
  node.follow(2, "n3");
  node.resume();
  node.reply(2);
  node.resume();
  assert.deepEqual(node.numbers, [1, 2, 3, 2, 3]);
  assert.equal(node.sent.at(-1)!.to, "n3");
});

test("a new leader proposes the batches that it had forwarded before its new ones", () => {
  const node = Node.withSession();
  const [first, second] = [node.batch(), node.batch()];
  node.offer(first);
  node.lead(2);
  assert.equal(node.offer(second), true);
  assert.deepEqual(node.proposed, [entryKinds.time, entryKinds.time]);
  assert.deepEqual([first.sequence, second.sequence], [1, 2]);
});

test("a batch rejected at the proposing node has no number, and the next batch gets that number", () => {
  const node = Node.withSession();
  node.lead(1);
  node.propose = () => "tooMuch" as Refusal;
  const [refused, taken] = [node.batch(), node.batch()];
  const before = Buffer.from(refused.payload);
  assert.equal(node.offer(refused), false);
  assert.deepEqual([refused.session, refused.sequence, refused.isProposed], [0, 0, false]);
  assert.deepEqual(refused.payload, before);
  assert.equal(node.sequencer.isIdle, true);
  node.propose = () => 1;
  assert.equal(node.offer(taken), true);
  assert.equal(taken.sequence, 1);
});

test("a session that was not used for long is replaced by a new one", () => {
  const node = Node.withSession();
  const batch = node.batch();
  node.offer(batch);
  node.clock.move(19_000);
  node.sequencer.settled(batch);
  node.clock.move(19_000);
  assert.equal(node.offer(node.batch()), true);
  const last = node.sequencer.find(session, 2)!;
  node.clock.move(21_000);
  // Batches in flight continue under the old session.
  assert.equal(node.offer(node.batch()), false);
  assert.equal(node.numbers.at(-1), 2);
  node.sequencer.settled(last);
  node.clock.move(21_000);
  assert.equal(node.offer(node.batch()), false);
  assert.deepEqual([node.numbers.at(-1), (node.sent.at(-1) as Forward).session], [0, 0]);
});

test("a lost session returns the batches sent under it, and forgets them afterwards", () => {
  const node = Node.withSession();
  const batch = node.batch();
  node.offer(batch);
  assert.equal(node.sequencer.find(session, 1), batch);
  assert.equal(node.sequencer.find(session + 1, 1), undefined);
  assert.deepEqual(node.sequencer.drop(), [batch]);
  assert.equal(node.sequencer.find(session, 1), undefined);
  assert.equal(node.reply(1), false);
  assert.equal(node.sequencer.isIdle, true);
});

test("another member's entry is proposed if this node is the leader, and the member is notified of a refusal", () => {
  const node = Node.withSession();
  const forward = { type: "forward", from: "n3", to: "n1", session: 9, sequence: 4, voters: 0 } as const;
  const { payload } = node.batch();
  node.lead(2);
  const answers = (["transferring", 12] as const).map((answer) => {
    node.propose = () => answer;
    return node.forwarded({ ...forward, kind: entryKinds.commands, payload });
  });
  node.follow(3, "n2");
  answers.push(node.forwarded({ ...forward, kind: entryKinds.commands, payload }));
  const reply = { type: "forwardReply", from: "n1", to: "n3", session: 9, sequence: 4 };
  assert.deepEqual(answers, [
    { ...reply, refusal: "transferring" },
    undefined,
    { ...reply, refusal: "notLeader" },
  ]);
});

test("a member gets a reply only for a large, repeated or rejected entry", () => {
  const node = Node.withSession();
  const forward = { type: "forward", from: "n3", to: "n1", session: 9, sequence: 4, voters: 0 } as const;
  const replyTo = (sequence: number, bytes: number) =>
    node.forwarded({ ...forward, sequence, kind: entryKinds.commands, payload: Buffer.alloc(bytes) })?.type;
  assert.equal(replyTo(4, 100), "forwardReply", "this node does not lead");
  node.lead(2);
  assert.deepEqual(
    [replyTo(4, 100), replyTo(4, 100), replyTo(5, 100_000), replyTo(6, 100)],
    [undefined, "forwardReply", "forwardReply", undefined],
  );
  assert.deepEqual(node.awaited, ["n3 1", "n3 1", "n3 1", "n3 1"]);
});

test("a repeated entry is not appended while its first copy is being replicated", () => {
  const node = Node.withSession();
  const forward = { type: "forward", from: "n3", to: "n1", session: 9, sequence: 4, voters: 0 } as const;
  const batch = node.batch();
  batch.number(9, 4);
  const copies = (): number => {
    node.forwarded({ ...forward, kind: entryKinds.commands, payload: batch.payload });
    return node.proposed.length;
  };
  node.propose = () => 1 + node.proposed.length;
  node.lead(2);
  assert.deepEqual([copies(), copies()], [1, 1]);
  node.commitIndex = 2;
  assert.equal(copies(), 1, "the sender does not have the entry");
  node.peerMatch = 2;
  assert.equal(copies(), 2, "the sender may have skipped the entry");
  node.peerMatch = 3;
  assert.equal(copies(), 2, "the entry is not committed");
  batch.setAttempt(1);
  assert.equal(copies(), 3, "the batch was interrupted");
  node.lead(4);
  assert.equal(copies(), 4, "another leader may have replaced the entry");
});

test("a forwarded batch that comes back in an append is not sent again, and the next one follows", () => {
  const node = Node.withSession();
  const [first, second] = [node.batch(), node.batch()];
  assert.deepEqual([node.offer(first), node.offer(second)], [true, false]);
  node.replicated(second);
  assert.equal(node.offer(second), false, "another entry acknowledges nothing");
  node.replicated(first);
  node.clock.move(1_000);
  assert.equal(node.offer(second), true);
  assert.deepEqual(node.numbers, [1, 2]);
});

test("a batch that is applied before the new leader acknowledges it does not delay the next one", () => {
  const node = Node.withSession();
  const [first, second] = [node.batch(), node.batch()];
  node.offer(first);
  node.reply(1);
  node.offer(second);
  node.follow(2, "n3");
  node.resume();
  node.sequencer.settled(first);
  node.resume();
  assert.deepEqual(node.numbers, [1, 2, 1, 2]);
});

test("a batch is sent again if the copy that acknowledged it was out of order", () => {
  const node = Node.withSession();
  const batch = node.batch();
  node.offer(batch);
  node.replicated(batch);
  node.sequencer.rejected(batch);
  node.resume();
  assert.deepEqual(node.numbers, [1, 1]);
});

test("a gap makes the node resend an earlier batch that a stale message has acknowledged", () => {
  const node = Node.withSession();
  const batches = [node.batch(), node.batch()];
  for (const batch of batches) {
    node.offer(batch);
    node.replicated(batch);
  }
  node.sequencer.rejected(batches[1]!);
  node.resume();
  assert.deepEqual(node.numbers, [1, 2, 1]);
});

/** Leaders come and go, and lose what was not committed; messages are lost, repeated and late. */
test("each batch is applied once and in order, despite leader changes and message faults", () => {
  for (let seed = 1; seed <= 200; seed++) {
    const random = new Prng(seed);
    const node = Node.withSession();
    const engine = new Engine([1, 2]);
    engine.advance(1_000, 0);
    const { sessions } = engine;
    sessions.open(session, 60_000);
    let log: number[] = [];
    let committed = 0;
    const applied: number[] = [];
    const late: Forward[] = [];
    const waiting = Array.from({ length: 12 }, () => node.batch());
    const all = [...waiting];
    node.propose = (_kind, payload) => log.push(sequenceOf(payload));
    const applyTo = (index: number): void => {
      for (; committed < index; committed++) {
        const sequence = log[committed]!;
        if (sessions.admit(session, sequence) !== "apply") continue;
        applied.push(sequence);
        node.sequencer.settled(node.sequencer.find(session, sequence)!);
      }
    };
    const step = (): void => {
      const kind = random.below(6);
      if (kind === 0) {
        // Another leader: what was not committed may be gone.
        log = log.slice(0, committed + random.below(log.length - committed + 1));
        if (random.chance(0.3)) node.lead(node.term + 1);
        else node.follow(node.term + 1, random.chance(0.2) ? undefined : "n2");
      } else if (kind === 1) applyTo(Math.min(log.length, committed + 1 + random.below(3)));
      else if (kind === 2) node.clock.move(100);
      else if (kind === 3 && waiting.length > 0) {
        if (node.offer(waiting[0]!)) waiting.shift();
      } else node.resume();
      for (const message of node.sent.splice(0) as Forward[]) late.push(message);
      if (late.length > 0 && random.chance(0.6)) {
        const [message] = random.chance(0.3) ? [late[0]!] : late.splice(random.below(late.length), 1);
        if (node.leads || message!.session === 0) return;
        log.push(message!.sequence);
        if (random.chance(0.7)) node.reply(message!.sequence);
      }
    };
    for (let i = 0; applied.length < all.length && i < 100_000; i++) step();
    assert.deepEqual(
      applied,
      all.map((_, i) => i + 1),
      `seed ${seed}`,
    );
    assert.ok(node.sequencer.isIdle);
  }
});

function sequenceOf(payload: Buffer): number {
  return Number(/BATCH\r\n\$1\r\n7\r\n\$\d\r\n(\d+)/.exec(payload.toString("latin1"))![1]);
}

test("a batch forwarded to another node stays unchanged when this node proposes it with its own time", () => {
  const node = Node.withSession();
  node.offer(node.batch());
  const [sent] = node.sent as Forward[];
  const before = Buffer.from(sent!.payload);
  node.propose = (_kind, payload) => {
    writeBatchTime(payload, 2_000);
    return 1;
  };
  node.lead(2);
  node.resume();
  assert.equal(node.proposed.length, 1);
  assert.deepEqual(sent!.payload, before);
});

test("an entry forwarded by another node is proposed with this node's time, and its message stays unchanged", () => {
  const node = Node.withSession();
  const payload = node.batch().payload;
  const before = Buffer.from(payload);
  node.propose = (_kind, taken) => {
    writeBatchTime(taken, 2_000);
    return 1;
  };
  node.lead(2);
  const forward = {
    from: "n2",
    to: "n1",
    session: 9,
    sequence: 1,
    kind: entryKinds.time,
    voters: 0,
    payload,
  };
  node.forwarded({ type: "forward", ...forward });
  assert.equal(node.proposed.length, 1);
  assert.deepEqual(payload, before);
});

for (const role of ["follower", "leader"] as const) {
  /** Returns a node, and a function that queues a write there and returns its batch. Other members write too, and no batch is done. */
  const withSlowCommits = () => {
    const node = Node.withSession(true);
    if (role === "leader") node.lead(2);
    const write = () => {
      node.lastIndex += 2;
      const batch = node.write();
      if (batch.isProposed) node.reply(batch.sequence);
      return batch;
    };
    return { node, write };
  };

  test(`a ${role} that is not busy proposes each write at once, while commits take up to 60 ms`, () => {
    const { node, write } = withSlowCommits();
    for (let ms = 0; ms <= 60; ms += 12) {
      for (let i = 0; i < 3; i++) assert.ok(write().isProposed);
      node.clock.move(12);
    }
  });

  test(`a busy ${role} collects writes for 4 ms, and then proposes them without another event`, () => {
    const { node, write } = withSlowCommits();
    for (let i = 0; i < 3; i++) write();
    for (let round = 0; round < 10; round++) {
      const batch = write();
      node.clock.move(3);
      assert.equal(write(), batch);
      assert.equal(batch.isProposed, false);
      node.clock.move(1);
      assert.deepEqual([batch.isProposed, batch.writes], [true, 2]);
      node.reply(batch.sequence);
    }
  });

  test(`a busy ${role} does not wait if its previous batch is done, and later waits for 4 ms at most`, () => {
    const { node, write } = withSlowCommits();
    node.isLogIdle = true;
    for (let i = 0; i < 20; i++) {
      const batch = write();
      assert.ok(batch.isProposed);
      node.sequencer.settled(batch);
    }
    write();
    node.isLogIdle = false;
    const batch = write();
    assert.equal(batch.isProposed, false);
    node.clock.move(4);
    assert.ok(batch.isProposed);
  });

  for (const [event, happen] of Object.entries({
    "its previous batch is done": (node: Node, previous: Batch) => {
      node.isLogIdle = true;
      node.sequencer.settled(previous);
    },
    "another member writes": (node: Node) => node.lastIndex++,
    "50 ms have passed": (node: Node) => node.clock.move(1),
  }))
    test(`a ${role} that is the only writer collects writes until ${event}`, () => {
      const { node } = withSlowCommits();
      const writeAlone = () => {
        node.clock.move(20);
        const batch = node.write();
        if (batch.isProposed) node.lastIndex++;
        node.reply(batch.sequence);
        return batch;
      };
      const earlier = Array.from({ length: 6 }, writeAlone);
      assert.ok(earlier.every(({ isProposed }) => isProposed));
      const batch = writeAlone();
      node.clock.move(29);
      assert.equal(node.write(), batch);
      assert.equal(batch.isProposed, false);
      happen(node, earlier.at(-1)!);
      node.resume();
      assert.ok(batch.isProposed);
    });
}

test("a busy leader collects writes until the other members have committed its batches without its disk", () => {
  const node = Node.withSession(true);
  node.lead(2);
  const earlier = [node.write(), node.write(), node.write()];
  const batch = node.write("v".repeat(20_000));
  assert.equal(batch.isProposed, false);
  for (const each of earlier) {
    each.beginApplying(1);
    each.endApplying("applied");
  }
  node.resume();
  assert.ok(batch.isProposed);
});

test("a busy follower does not hold back a large batch", () => {
  const node = Node.withSession(true);
  for (let i = 0; i < 3; i++) node.reply(node.write().sequence);
  assert.equal(node.write().isProposed, false);
  assert.ok(node.write("v".repeat(20_000)).isProposed);
});

test("only the first acknowledgment of a batch, by a reply or an append, makes the proposer run again", () => {
  const node = Node.withSession();
  const [first, second] = [node.batch(), node.batch()];
  const turnsAfter = (event: () => void): number => {
    node.turns = 0;
    event();
    return node.turns;
  };
  node.offer(first);
  assert.deepEqual(
    [2, 1, 1].map((sequence) => turnsAfter(() => node.replyFrom("n2", sequence))),
    [0, 1, 0],
  );
  node.offer(second);
  assert.deepEqual(
    [first, second, second].map((batch) => turnsAfter(() => node.replicated(batch))),
    [0, 1, 0],
  );
});

test("a leader keeps its session if a repeated request for one is applied while it appends a batch", () => {
  const node = Node.withSession();
  node.leads = true;
  node.propose = () => {
    node.sequencer.opened(session + 1, "n1:i:3");
    return 1;
  };
  const batches = [node.batch(), node.batch()];
  for (const batch of batches) node.offer(batch);
  assert.deepEqual([node.sequencer.find(session, 1), node.sequencer.find(session, 2)], batches);
});

test("a leader whose session is replaced while it appends a batch starts again at the first number", () => {
  for (const result of [1, "transferring"] as const) {
    const node = Node.withSession();
    node.leads = true;
    node.propose = () => {
      node.sequencer.drop();
      node.sequencer.opened(session + 1, "n1:i:3");
      return result;
    };
    node.offer(node.batch());
    node.propose = () => 2;
    const next = node.batch();
    node.offer(next);
    assert.deepEqual([next.session, next.sequence], [session + 1, 1]);
  }
});

test("a new leader appends its second batch if the first is applied while it appends that again", () => {
  const node = Node.withSession();
  const [first, second] = [node.batch(), node.batch()];
  node.offer(first);
  node.reply(1);
  node.offer(second);
  node.lead(2);
  const appended: number[] = [];
  node.propose = (_kind, payload) => {
    if (appended.length === 0) node.sequencer.settled(first);
    return appended.push(sequenceOf(payload));
  };
  node.resume();
  assert.deepEqual(appended, [1, 2]);
});

test("a leader opens a new session if it loses the old one while it appends a batch", () => {
  const node = Node.withSession();
  node.leads = true;
  const lost: Batch[] = [];
  node.propose = () => lost.push(...node.sequencer.drop());
  const batch = node.batch();
  node.offer(batch);
  assert.deepEqual(lost, [batch], "the caller of drop answers it with an error");
  node.leads = false;
  node.sequencer.opened(session + 1, "n1:i:3");
  const next = node.batch();
  assert.ok(node.offer(next));
  assert.deepEqual([next.session, next.sequence], [session + 1, 1]);
  assert.equal(node.sequencer.next, next, "it is repeated until the leader acknowledges it");
});

test("a member whose batches are not applied proposes ever fewer, and delays each by a fraction of the stall", () => {
  const node = Node.withSession(true);
  node.leads = node.isLogIdle = true;
  const stallMs = 10_000;
  for (let ms = 0; ms < stallMs; ms += 10) {
    const batch = node.write();
    assert.ok(batch.isProposed || node.clock.monotonicMs() - batch.sinceMs <= ms / 16, `after ${ms} ms`);
    node.clock.move(10);
  }
  assert.ok(node.proposed.length < 100, `${node.proposed.length} entries`);
});
