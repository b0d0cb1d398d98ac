import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { EngineClient } from "../../../test/support/engine/harness.ts";
import { directory, fixedRandom, HandClock } from "../../../test/support/log/harness.ts";
import { until } from "../../../test/support/until.ts";
import type { Engine } from "../../engine/engine.ts";
import { SnapshotImage } from "../../engine/snapshot/image.ts";
import { DataDirectory } from "../../log/directory/data-directory.ts";
import { type SnapshotMeta, snapshotFormat } from "../../log/snapshots/snapshot-file.ts";
import type { PeerMessage, SnapshotPiece } from "../../peers/message.ts";
import { systemClock } from "../../platform/clock.ts";
import { silentLogger } from "../../platform/logger.ts";
import type { InstallSnapshot } from "../../raft/message.ts";
import { SnapshotReceiver } from "./snapshot-receiver.ts";
import { SnapshotSender } from "./snapshot-sender.ts";

const clusterId = "00".repeat(16);
const term = 3;

/** A leader with snapshots and a lagging member. The test delivers the messages between them. */
class Pair {
  readonly clock: HandClock = new HandClock();
  readonly leader: DataDirectory;
  readonly member: DataDirectory;
  readonly leaderDisk: SimDisk;
  readonly memberDisk: SimDisk;
  readonly sender: SnapshotSender;
  receiver: SnapshotReceiver;
  readonly newReceiver: () => SnapshotReceiver;
  readonly ends: [to: string, isDone: boolean][] = [];
  readonly complete: InstallSnapshot[] = [];
  /** Messages in flight. */
  readonly messages: PeerMessage[] = [];

  private constructor(
    leader: DataDirectory,
    member: DataDirectory,
    disks: readonly [SimDisk, SimDisk],
    bytesPerSecond: number,
  ) {
    this.leader = leader;
    this.member = member;
    [this.leaderDisk, this.memberDisk] = disks;
    const peers = {
      send: (message: PeerMessage) => void this.messages.push(message),
      listen() {},
      setMembers() {},
    };
    const { clock } = this;
    const logger = silentLogger;
    this.sender = new SnapshotSender(
      { store: leader.snapshots, pieceBytes: 100, bytesPerSecond, clock, peers, logger },
      (to, isDone) => this.ends.push([to, isDone]),
    );
    this.newReceiver = () =>
      new SnapshotReceiver({ directory: member, peers, logger }, (install) => this.complete.push(install));
    this.receiver = this.newReceiver();
  }

  static async open(otherCluster = clusterId, bytesPerSecond = 1e9): Promise<Pair> {
    const disks = [new SimDisk(), new SimDisk()] as const;
    const leader = await opened(disks[0], "n1", clusterId);
    const pair = new Pair(leader, await opened(disks[1], "n2", otherCluster), disks, bytesPerSecond);
    await save(leader, 7);
    return pair;
  }

  install(index: number): InstallSnapshot {
    const snapshot = { index, term, configuration: { members: [] } };
    return { type: "installSnapshot", from: "n1", to: "n2", term, snapshot };
  }

  /** The next message, once there is one. */
  async next(): Promise<PeerMessage> {
    await until(() => this.messages.length > 0, 0);
    return this.messages.shift()!;
  }

  /** Delivers the message to its recipient, and waits until it has been processed. */
  async deliver(message: PeerMessage): Promise<void> {
    if (message.type === "snapshotPiece") this.receiver.received(message, term);
    else if (message.type === "snapshotProgress") this.sender.progressed(message);
    else assert.fail(message.type);
    await quiet();
  }

  /** Delivers all messages until the transfer has ended. */
  async run(ends = 1): Promise<void> {
    while (this.ends.length < ends) await this.deliver(await this.next());
  }

  /** Delivers the pending pieces, then their answers, with `ms` in between. Resolves with the number of pieces. */
  async roundTrip(ms: number): Promise<number> {
    await quiet();
    const pieces = this.messages.splice(0);
    for (const piece of pieces) this.receiver.received(piece as SnapshotPiece, term);
    await quiet();
    this.clock.move(ms);
    for (const answer of this.messages.splice(0)) await this.deliver(answer);
    return pieces.length;
  }

  fileOn(disk: SimDisk): Buffer | undefined {
    return [...disk.snapshotFiles()].find(([path]) => path.endsWith(".snapshot"))?.[1];
  }
}

/** Simulated disk calls complete in microtasks, so all started calls have finished. */
function quiet(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function opened(disk: SimDisk, nodeId: string, ofCluster: string): Promise<DataDirectory> {
  return DataDirectory.open({
    disk,
    directory,
    nodeId,
    clock: systemClock,
    random: fixedRandom(),
    logger: silentLogger,
    cluster: { clusterId: ofCluster, hashKey: [1, 2] },
  });
}

/** The state of an engine with a few keys, as of this entry. */
async function save({ snapshots }: DataDirectory, index: number): Promise<void> {
  const client = new EngineClient();
  for (let i = 0; i < 200; i++) client.run("SET", `key:${i}`, `value ${i} ${"x".repeat(30)}`);
  const image = new SnapshotImage(client.engine);
  const writer = await snapshots.create(metaOf(client.engine, index));
  writer.isUnthrottled = true;
  for (let hasMore = true; hasMore;) {
    hasMore = image.next(100);
    for (let chunk = image.take(); chunk !== undefined; chunk = image.take()) await writer.write(chunk);
  }
  image.close();
  await writer.finish();
}

function metaOf({ keyspaces, revision, now, version }: Engine, index: number): SnapshotMeta {
  return {
    format: snapshotFormat,
    clusterId,
    hashKey: [1, 2],
    index,
    term,
    revision,
    timeMs: now,
    keys: keyspaces.map(({ records }) => records),
    sessions: 0,
    engineVersion: version,
    createdWallMs: 0,
  };
}

test("a snapshot is sent in pieces, verified and adopted", async () => {
  const pair = await Pair.open();
  const install = pair.install(7);
  pair.sender.send(install);
  for (let pieces = 0; pair.ends.length === 0;) {
    const message = await pair.next();
    if (message.type === "snapshotPiece") {
      assert.deepEqual([message.offset, message.bytes.length <= 100], [pieces * 100, true]);
      pieces++;
    }
    await pair.deliver(message);
  }
  assert.deepEqual(pair.complete, [install]);
  assert.equal(pair.member.snapshots.newest(), undefined);
  assert.deepEqual(pair.ends, [["n2", true]]);
  pair.receiver.hold();
  await pair.receiver.adopt(install.snapshot);
  assert.equal(pair.member.snapshots.newest()?.index, 7);
  assert.deepEqual(pair.fileOn(pair.memberDisk), pair.fileOn(pair.leaderDisk));
});

test("the window grows on a long link, and shrinks when pieces begin to queue", async () => {
  const pair = await Pair.open();
  pair.sender.send(pair.install(7));
  const counts: number[] = [];
  for (const ms of [80, 80, 80, 80, 80, 80, 80, 300, 300, 300]) counts.push(await pair.roundTrip(ms));
  assert.deepEqual(counts, [1, 1, 2, 3, 4, 6, 9, 14, 7, 3]);
  await pair.run();
  await pair.receiver.adopt(pair.install(7).snapshot);
  assert.deepEqual(pair.fileOn(pair.memberDisk), pair.fileOn(pair.leaderDisk));
});

test("pieces are sent no faster than the rate limit allows", async () => {
  const pair = await Pair.open(clusterId, 100_000);
  pair.sender.send(pair.install(7));
  let elapsedMs = 0;
  for (; pair.ends.length === 0; elapsedMs++) await pair.roundTrip(1);
  assert.deepEqual(pair.ends, [["n2", true]]);
  // One piece per ms, after a burst of 10 ms.
  const pieces = pair.fileOn(pair.leaderDisk)!.length / 100;
  assert.ok(elapsedMs >= pieces - 12 && elapsedMs <= pieces + 2, `${pieces} pieces in ${elapsedMs} ms`);
});

test("a transfer continues from the beginning when the receiver has restarted", async () => {
  const pair = await Pair.open();
  pair.sender.send(pair.install(7));
  for (let i = 0; i < 6; i++) await pair.roundTrip(1);
  pair.receiver = pair.newReceiver();
  await pair.run();
  assert.deepEqual([pair.ends, pair.complete.length], [[["n2", true]], 1]);
});

test("a sender waits as long as the receiver answers that it is still verifying", async () => {
  const pair = await Pair.open();
  pair.sender.send(pair.install(7));
  for (let repeats = 0; repeats < 10; repeats++) {
    const { from, to, transfer } = (await pair.next()) as SnapshotPiece;
    await pair.deliver({
      type: "snapshotProgress",
      from: to,
      to: from,
      transfer,
      received: 0,
      hasFailed: false,
    });
    pair.clock.move(4_000);
  }
  await pair.run();
  assert.deepEqual(pair.ends, [["n2", true]]);
});

test("lost pieces are resent after a timeout; duplicate or early ones change nothing", async () => {
  const pair = await Pair.open();
  pair.sender.send(pair.install(7));
  for (let i = 0; pair.ends.length === 0; i++) {
    if (pair.messages.length === 0) pair.clock.move(4_000);
    const message = await pair.next();
    if (i % 7 === 0) continue;
    await pair.deliver(message);
    if (i % 3 === 1) await pair.deliver(message);
    if (message.type === "snapshotPiece") await pair.deliver({ ...message, offset: message.offset + 300 });
  }
  assert.deepEqual(pair.ends, [["n2", true]]);
  assert.equal(pair.complete.length, 1);
});

test("a snapshot damaged in transit is discarded, and both sides report it", async () => {
  const pair = await Pair.open();
  pair.sender.send(pair.install(7));
  while (pair.ends.length === 0) {
    const message = await pair.next();
    if (message.type === "snapshotPiece" && message.offset === 200) message.bytes[10]! ^= 1;
    await pair.deliver(message);
  }
  assert.deepEqual(pair.ends, [["n2", false]]);
  assert.deepEqual(pair.complete, []);
  assert.equal(pair.leader.snapshots.isDamaged(pair.leader.snapshots.newest()), false);
  // Another transfer succeeds.
  pair.sender.send(pair.install(7));
  await pair.run(2);
  assert.deepEqual(pair.ends.at(-1), ["n2", true]);
});

test("a snapshot is rejected if its entry or cluster differs from what the Raft core announced", async () => {
  const other = await Pair.open();
  other.sender.send(other.install(7));
  while (other.ends.length === 0) {
    const message = await other.next();
    const install = other.install(8);
    await other.deliver(message.type === "snapshotPiece" ? { ...message, install } : message);
  }
  assert.deepEqual(other.ends, [["n2", false]]);
  const foreign = await Pair.open("11".repeat(16));
  foreign.sender.send(foreign.install(7));
  await foreign.run();
  assert.deepEqual([foreign.ends, foreign.complete], [[["n2", false]], []]);
});

test("a transfer to an unresponsive member is aborted after ten seconds, and the file is released", async () => {
  const pair = await Pair.open();
  pair.sender.send(pair.install(7));
  await pair.next();
  for (const timeoutMs of [500, 1_000, 2_000, 4_000]) {
    pair.clock.move(timeoutMs);
    await pair.next();
  }
  await quiet();
  assert.deepEqual(pair.ends, []);
  pair.clock.move(4_000);
  assert.deepEqual(pair.ends, [["n2", false]]);
  for (const index of [8, 9]) await save(pair.leader, index);
  await quiet();
  const files = [...pair.leaderDisk.snapshotFiles().keys()].filter((path) => path.endsWith(".snapshot"));
  assert.equal(files.length, 2);
});

test("a member that is sent another snapshot ends the previous transfer and accepts the newer one", async () => {
  const pair = await Pair.open();
  pair.sender.send(pair.install(7));
  for (let i = 0; i < 4; i++) await pair.deliver(await pair.next());
  const late = await pair.next();
  await save(pair.leader, 9);
  pair.sender.send(pair.install(9));
  assert.deepEqual(pair.ends, [], "the Raft core would apply a failure to the newer transfer");
  await pair.deliver(late);
  await pair.run(1);
  assert.deepEqual(pair.ends, [["n2", true]]);
  assert.deepEqual(
    pair.complete.map(({ snapshot }) => snapshot.index),
    [9],
  );
});

test("a file that cannot be read ends the transfer; so does the end of leadership, once", async () => {
  const pair = await Pair.open();
  pair.leaderDisk.inject({ call: "read", nth: 3, code: "EIO" });
  pair.sender.send(pair.install(7));
  await pair.run();
  assert.deepEqual(pair.ends, [["n2", false]]);
  assert.ok(pair.leader.snapshots.isDamaged(pair.leader.snapshots.newest()));
  await save(pair.leader, 7);
  pair.sender.send(pair.install(7));
  await pair.deliver(await pair.next());
  pair.sender.stopAll();
  pair.sender.stopAll();
  assert.deepEqual(pair.ends, [
    ["n2", false],
    ["n2", false],
  ]);
});

test("an abandoned transfer is deleted, unless it is about to be installed, and can begin again", async () => {
  const pair = await Pair.open();
  const hasFileAfterDiscard = async (): Promise<boolean> => {
    pair.receiver.discard();
    await quiet();
    return [...pair.memberDisk.snapshotFiles().keys()].some((path) => path.includes("received"));
  };
  pair.sender.send(pair.install(7));
  for (let i = 0; i < 4; i++) await pair.deliver(await pair.next());
  assert.equal(await hasFileAfterDiscard(), false);
  pair.messages.length = 0;
  pair.sender.send(pair.install(7));
  pair.clock.move(500);
  await pair.run();
  pair.receiver.hold();
  assert.equal(await hasFileAfterDiscard(), true);
});

test("a transfer is not deleted during a write, and none begins during its deletion", async () => {
  const pair = await Pair.open();
  pair.sender.send(pair.install(7));
  const piece = (await pair.next()) as SnapshotPiece;
  const receive = (): void => pair.receiver.received(piece, term);
  const discard = (): void => pair.receiver.discard();
  const hasFileAfter = async (...steps: (() => void)[]): Promise<boolean> => {
    for (const step of steps) step();
    await quiet();
    return [...pair.memberDisk.snapshotFiles().keys()].some((path) => path.includes("received"));
  };
  assert.equal(await hasFileAfter(receive, discard), true);
  pair.messages.length = 0;
  assert.equal(await hasFileAfter(discard, receive), false);
  assert.deepEqual(pair.messages, []);
  assert.equal(await hasFileAfter(receive), true);
  assert.equal(await hasFileAfter(() => pair.receiver.close(), discard), true);
});

test("a full disk is reported to the leader, and the received data is removed", async () => {
  const pair = await Pair.open();
  pair.memberDisk.inject({ call: "write", path: "received", nth: 3, code: "EIO" });
  pair.sender.send(pair.install(7));
  await pair.run();
  assert.deepEqual(pair.ends, [["n2", false]]);
  assert.ok(![...pair.memberDisk.snapshotFiles().keys()].some((path) => path.includes("received")));
});

test("pieces of a former leader are dropped, and so are pieces during an installation", async () => {
  const pair = await Pair.open();
  pair.sender.send(pair.install(7));
  const piece = (await pair.next()) as SnapshotPiece;
  pair.receiver.received(piece, term + 1);
  await quiet();
  assert.deepEqual(pair.messages, []);
  await pair.deliver(piece);
  await pair.run();
  const before = pair.messages.length;
  pair.receiver.hold();
  await pair.deliver({ ...piece, transfer: 9 });
  assert.equal(pair.messages.length, before);
  await pair.receiver.adopt(pair.install(7).snapshot);
  await pair.deliver({ ...piece, transfer: 9 });
  assert.equal(pair.messages.length, before + 1);
});
