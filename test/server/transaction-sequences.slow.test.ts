import assert from "node:assert/strict";
import { test } from "node:test";
import { sleep } from "../../src/platform/clock.ts";
import { redis8, startRedis8 } from "../support/redis-server.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { type Send, VirtualNode } from "../support/server/virtual-node.ts";
import { testSize } from "../support/test-size.ts";
import { events, TransactionModel, transactionSequences } from "../support/transaction-model.ts";
import { VirtualTime } from "../support/virtual-time.ts";

/** Every reply in all short sequences of transaction commands, writes and expiry, compared with a model of Redis. */

interface Target {
  readonly own: Send;
  readonly other: Send;
  /** A TTL that outlasts a sequence, and the clock on which it ends. Without it, sequences with an expiry are left out. */
  readonly expiry?: { readonly time: VirtualTime; readonly ttlMs: number };
}

/** The states from which the sequences begin, and the maximum length of those at a node without a log and at a member. */
const starts = [
  { prefix: [], withoutLog: testSize(2, 3), atMember: testSize(1, 2) },
  { prefix: ["WATCH k"], withoutLog: 3, atMember: 2 },
  { prefix: ["WATCH k", "MULTI"], withoutLog: testSize(2, 3), atMember: testSize(1, 2) },
];
/** Longer sequences are only sent as a pipeline, which takes far less time. */
const unpipelinedLengthMax = testSize(2, 3);
/** Reveals the state in which a sequence ends. */
const suffix = ["MULTI", "INCR k", "EXEC", "INCR k"];

async function check(
  { own, other, expiry }: Target,
  steps: readonly string[],
  exists: boolean,
  isPipelined: boolean,
) {
  const model = new TransactionModel(exists);
  const ttl = steps.includes("expiry") ? ` PX ${expiry!.ttlMs}` : "";
  await own(`SELECT 1; DEL k; SELECT 0; ${exists ? `SET k 1${ttl}` : "DEL k"}`);
  const [expected, replies, unsent]: [string[], string[], string[]] = [[], [], []];
  const flush = async (): Promise<void> => {
    if (unsent.length > 0) replies.push(...(await own(unsent.splice(0).join("; "))));
  };
  for (const step of steps)
    if (events.includes(step)) {
      await flush();
      await (step === "expiry" ? sleep(expiry!.time, expiry!.ttlMs) : other(step.replace("other ", "")));
      model.apply(step);
    } else {
      unsent.push(step);
      expected.push(model.reply(step));
      if (!isPipelined) await flush();
    }
  await flush();
  const how = `${exists ? "existing" : "missing"} key, ${isPipelined ? "pipelined" : "one by one"}`;
  assert.equal(
    replies.join(" | "),
    expected.join(" | "),
    `${how}: ${steps.join("; ")} => ${replies.join(" | ")}`,
  );
}

async function checkAll(target: Target, prefix: readonly string[], lengthMax: number): Promise<void> {
  for (const sequence of transactionSequences(lengthMax))
    for (const exists of [false, true]) {
      if (sequence.includes("expiry") && !(exists && target.expiry)) continue;
      for (const isPipelined of sequence.length <= unpipelinedLengthMax ? [true, false] : [true])
        await check(target, [...prefix, ...sequence, ...suffix], exists, isPipelined);
    }
}

test("the model agrees with Redis", redis8, async () => {
  await using server = await startRedis8();
  using own = await RawClient.connect(server.port);
  using other = await RawClient.connect(server.port);
  const senderOf =
    (client: RawClient): Send =>
    async (pipeline) => {
      const replies = await client.pipeline(pipeline.split("; ").map((line) => line.split(" ")));
      return replies.map((reply) => String(reply).split(" ")[0]!);
    };
  for (const { prefix, atMember } of starts)
    await checkAll({ own: senderOf(own), other: senderOf(other) }, prefix, atMember);
});

for (const { prefix, withoutLog, atMember } of starts) {
  const after = prefix.length === 0 ? "on a new connection" : `after ${prefix.join(" and ")}`;

  test(`all sequences up to length ${withoutLog} ${after} agree with the model, without a log`, async () => {
    using time = new VirtualTime();
    await using node = await VirtualNode.start(time);
    await checkAll(
      { own: node.connect(), other: node.connect(), expiry: { time, ttlMs: 20 } },
      prefix,
      withoutLog,
    );
  });

  for (const role of ["leader", "follower"])
    test(`all sequences up to length ${atMember} ${after} agree with the model, at a ${role}`, async () => {
      const ids = ["n1", "n2"];
      await using cluster = await ClusterRun.start(ids);
      const leader = await cluster.leader();
      const start = (isLeader: boolean): Promise<VirtualNode> => {
        const id = ids.find((one) => (one === leader) === isLeader)!;
        return VirtualNode.start(cluster.time, {}, cluster.nodes.get(id)!.durable.member);
      };
      // The second client uses the other member.
      await using here = await start(role === "leader");
      await using there = await start(role !== "leader");
      // Writes are slow, so that a read which does not wait for them overtakes them.
      cluster.delays = (sent) => [
        sent.type === "forward" || (sent.type === "consensus" && sent.message.type === "appendEntries")
          ? 4
          : 0,
      ];
      const expiry = { time: cluster.time, ttlMs: 150 };
      await checkAll({ own: here.connect(), other: there.connect(), expiry }, prefix, atMember);
    });
}
