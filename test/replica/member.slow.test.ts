import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { limits } from "../../src/base/limits.ts";
import { encodeEntry } from "../../src/engine/executor/batch.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { entryKinds } from "../../src/log/entry.ts";
import type { PeerMessage } from "../../src/peers/message.ts";
import { activity } from "../../src/platform/activity.ts";
import { sleep } from "../../src/platform/clock.ts";
import { silentLogger } from "../../src/platform/logger.ts";
import { encodeCall } from "../../src/replica/caller.ts";
import { Roster } from "../../src/replica/consensus/roster.ts";
import { sessionLost } from "../../src/replica/errors.ts";
import { tickMs } from "../../src/replica/tick.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { DurableRun } from "../support/replica/durable-run.ts";
import { until } from "../support/until.ts";
import { VirtualTime } from "../support/virtual-time.ts";

const ids = ["n1", "n2", "n3"];
const write = (): Buffer => encodeEntry(1, encodeCall(["SET", "k", "v"]));

async function start(): Promise<[ClusterRun, leader: DurableRun, follower: DurableRun, otherId: string]> {
  const cluster = await ClusterRun.start(ids);
  const leaderId = await cluster.leader();
  const [followerId, otherId] = ids.filter((id) => id !== leaderId) as [string, string];
  await cluster.nodes.get(followerId)!.client().call("SET", "k", "v");
  return [cluster, cluster.nodes.get(leaderId)!, cluster.nodes.get(followerId)!, otherId];
}

test("the count of WAIT grows when a member catches up, and an idle follower keeps asking for it", async (t) => {
  const [cluster, leader, follower, late] = await start();
  t.after(() => cluster.close());
  let polls = 0;
  let isCutOff = true;
  cluster.loses = ({ type, to }) => {
    if (to === late && type === "logEndRequest") polls++;
    return to === late && (type !== "consensus" || isCutOff);
  };
  await follower.client().call("SET", "k", "w");
  await leader.client().call("GET", "k");
  const counts = [leader, follower].map(({ durable }) => {
    const reported: number[] = [];
    durable.member.countHolders((others) => void reported.push(others));
    return reported;
  });
  await sleep(cluster.time, 50);
  isCutOff = false;
  await sleep(cluster.time, 1_000);
  polls = 0;
  await sleep(cluster.time, 20 * tickMs);
  assert.equal(polls, 10);
  assert.deepEqual(counts, [
    [1, 2],
    [0, 1],
  ]);
  cluster.loses = () => false;
  await until(() => counts[1]!.at(-1) === 2);
});

test("a member that has stopped consensus proposes, sends and receives nothing", async (t) => {
  const [cluster, leader, , otherId] = await start();
  t.after(() => cluster.close());
  await cluster.settled();
  const { consensus } = leader.durable.member;
  const { id, term, lastIndex } = consensus.status();
  const sent: PeerMessage[] = [];
  cluster.loses = (message) => message.from === id && sent.push(message) < 0;
  consensus.stop();
  assert.equal(consensus.propose(entryKinds.commands, write()), "notLeader");
  assert.equal(consensus.proposeChange({ type: "remove", id: otherId }), "notLeader");
  assert.equal(consensus.transfer(otherId), "notLeader");
  await until(() => cluster.nodes.get(otherId)!.durable.member.status.lastIndex > lastIndex);
  assert.deepEqual([consensus.status().term, consensus.status().lastIndex], [term, lastIndex]);
  assert.deepEqual(
    sent.filter(({ type }) => type === "consensus"),
    [],
  );
});

test("a proposal, a membership change, a transfer and a read are sent at once, as part of a command", async (t) => {
  const [cluster, leader, , otherId] = await start();
  t.after(() => cluster.close());
  const { consensus } = leader.durable.member;
  let sent: boolean[] = [];
  cluster.loses = ({ type }) => type === "consensus" && sent.push(activity.isExecuting) < 0;
  for (const input of [
    () => consensus.propose(entryKinds.commands, write()),
    () => consensus.read(1_000_000, false),
    () => consensus.proposeChange({ type: "remove", id: otherId }),
    () => consensus.transfer(consensus.otherVoters[0]!),
  ]) {
    await cluster.settled();
    sent = [];
    input();
    assert.deepEqual([sent[0], activity.isExecuting], [true, false], String(input));
    await sleep(cluster.time, 50);
    if (consensus.otherVoters.length === 1 && cluster.nodes.has(otherId)) cluster.kill(otherId);
  }
});

test("the disk space that a member needs grows with its data, and with the volume up to a limit", async () => {
  using _time = new VirtualTime();
  let totalBytes = 0;
  const run = await DurableRun.start(Object.assign(new SimDisk(), { totalBytes: async () => totalBytes }));
  await run.client().call("SET", "k", "v");
  for (const [volumeGiB, neededBytes] of [
    [1, limits.lowSpaceBytesMin + 2 * run.engine.residentBytes],
    [100, 5 * 2 ** 30],
    [1000, limits.lowSpaceShareBytes],
  ] as const) {
    totalBytes = volumeGiB * 2 ** 30;
    assert.equal((await run.durable.diskSpace()).neededBytes, neededBytes);
  }
  await run.close();
});

test("a member reports once that its data has passed engine-version-max", async (t) => {
  const hold = t.mock.method(Roster.prototype, "engineVersionHoldOf", () => engineVersionMax);
  using time = new VirtualTime();
  const disk = new SimDisk();
  for (const [version, reports] of [
    [engineVersionMax, 0],
    [engineVersionMax - 1, 1],
  ] as const) {
    hold.mock.mockImplementation(() => version);
    const errors: string[] = [];
    const run = await DurableRun.start(disk, {
      logger: { ...silentLogger, error: (line) => void errors.push(line) },
    });
    await sleep(time, 1_000);
    await run.close(true);
    assert.deepEqual(
      errors.map((line) => line.split(",")[0]),
      Array(reports).fill(`engine-version-max is ${version}`),
    );
  }
});

test("the writes of a follower fail at once if its session has expired, and later ones get a new session", async () => {
  await using cluster = new ClusterRun(ids);
  cluster.clusterOptions = { nodeSessionMs: 200 };
  for (const id of ids) await cluster.startNode(id);
  const client = cluster.nodes.get((await cluster.leader()) === "n1" ? "n2" : "n1")!.client();
  await client.call("INCR", "n");
  cluster.loses = ({ type }) => type === "forward";
  const reply = client.call("INCR", "n");
  await sleep(cluster.time, 500);
  cluster.loses = () => false;
  assert.equal(await reply, `-${sessionLost}\r\n`);
  assert.equal(await client.call("INCR", "n"), ":2\r\n");
});
