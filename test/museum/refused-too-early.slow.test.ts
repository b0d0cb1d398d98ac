import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeArguments } from "../../src/engine/executor/transaction.ts";
import { commandOf } from "../../src/protocol/commands/table.ts";
import { ReplyWriter } from "../../src/protocol/reply-writer.ts";
import { DONE, type Origin, type Verdict } from "../../src/replica/contract.ts";
import type { DurableMember } from "../../src/replica/durable-member.ts";
import { HOLD, Hold } from "../../src/replica/hold.ts";
import { ClusterRun, quickRaft } from "../support/replica/cluster-run.ts";
import { until } from "../support/until.ts";

/**
 * A write that needed more voters than were reachable was refused immediately, even if earlier replies on the
 * connection were pending. The client took the refusal for the reply to an earlier command. Found by the
 * simulator as a reply of the wrong type (seed 40 at the time).
 */
test("a write that is refused for lack of voters is answered after earlier commands", async () => {
  await using cluster = await ClusterRun.start(["n1", "n2", "n3"]);
  const leader = await cluster.leader();
  const { durable } = cluster.nodes.get(leader)!;
  const connection = new Pipeline(durable);
  await connection.answers(["SET", "a", "1"], 0);
  for (const id of [...cluster.nodes.keys()].filter((other) => other !== leader).slice(0, 1))
    cluster.kill(id);
  // A write that the leader accepts before it notices the dead voter would wait for the write timeout.
  await until(() => {
    const { role, peers } = durable.member.status;
    return (
      role !== "leader" ||
      peers.some(({ ticksSinceHeard }) => ticksSinceHeard > 2 * quickRaft.electionTicksMax)
    );
  });
  const replies = await Promise.all([
    connection.answers(["SET", "a", "2"], 0),
    connection.answers(["SET", "a", "3"], 3),
  ]);
  assert.equal(replies[0], "+OK\r\n");
  assert.match(replies[1]!, /^-NOREPLICAS/);
});

/** Pipelines commands, each with its own W, and returns the replies in arrival order. */
class Pipeline implements Origin {
  readonly out: ReplyWriter = new ReplyWriter();
  readonly hold: Hold = new Hold(() => this.#submit());
  readonly isGone = false;
  readonly #durable: DurableMember;
  readonly #line: (() => Verdict)[] = [];
  readonly #waiting: ((reply: string) => void)[] = [];
  #unsettled = 0;

  constructor(durable: DurableMember) {
    this.#durable = durable;
  }

  get isWaiting(): boolean {
    return this.#unsettled > 0;
  }

  answers(words: readonly string[], writeQuorum: number): Promise<string> {
    const args = encodeArguments(words.map((word) => Buffer.from(word)));
    const reads = { readQuorum: 0, readLagMs: 0 };
    const request = { command: commandOf(args), args, db: 0, origin: this, ...reads, writeQuorum };
    this.#line.push(() => this.#durable.member.submit({ ...request, readMode: "linearizable" }));
    const reply = new Promise<string>((resolve) => this.#waiting.push(resolve));
    this.#submit();
    return reply;
  }

  #submit(): void {
    while (this.#line.length > 0) {
      const verdict = this.#line[0]!();
      if (verdict === HOLD) return;
      this.#line.shift();
      if (verdict === DONE) this.#read();
      else this.#unsettled++;
    }
  }

  progressed(): void {}

  answered(): void {
    this.#unsettled--;
    this.#read();
  }

  perform(): void {}

  #read(): void {
    const replies = this.out.buffer.toString("latin1", 0, this.out.length).split(/(?<=\r\n)/);
    this.out.truncate(0);
    for (const reply of replies) if (reply !== "") this.#waiting.shift()!(reply);
  }
}
