import assert from "node:assert/strict";
import { test } from "node:test";
import { engineVersionMax } from "../../src/engine/version.ts";
import type { PeerListener, Peers } from "../../src/peers/contract.ts";
import type { PeerMessage } from "../../src/peers/message.ts";
import { previous } from "../../test/support/old-release.ts";
import { SimProcess } from "../machine/process.ts";
import { Prng } from "../prng.ts";
import { FaultCounts } from "../world/fault-counts.ts";
import { Scheduler } from "../world/scheduler.ts";
import { Trace } from "../world/trace.ts";
import { calmNetwork, type NetworkConditions, SimNetwork } from "./network.ts";

/**
 * A node process that records what it receives: "7" for the message with that number, or notifications about
 * its peers.
 */
class Node implements PeerListener {
  readonly process: SimProcess;
  readonly peers: Peers;
  readonly events: string[] = [];

  constructor(process: SimProcess, peers: Peers) {
    this.process = process;
    this.peers = peers;
    peers.listen(this);
  }

  received(message: PeerMessage): void {
    assert.equal(message.to, this.process.id);
    this.events.push(message.type === "logEndRequest" ? `${message.round}` : message.type);
  }

  unreachable(id: string): void {
    this.events.push(`${id} unreachable`);
  }

  refused(id: string): void {
    this.events.push(`${id} refused`);
  }

  /** Sends `count` numbered messages to another node. */
  say(to: string, from: number, count = 1): void {
    for (let round = from; round < from + count; round++)
      this.peers.send({ type: "logEndRequest", from: this.process.id, to, boot: 1, round });
  }

  /** Sends a bulk message with a payload of `bytes` bytes. */
  sayBulk(to: string, bytes: number): void {
    const payload = Buffer.alloc(bytes);
    this.peers.send({
      type: "forward",
      from: this.process.id,
      to,
      session: 1,
      sequence: 1,
      kind: 1,
      voters: 0,
      payload,
    });
  }
}

class Net {
  readonly scheduler: Scheduler;
  readonly faults = new FaultCounts();
  readonly network: SimNetwork;
  #seed: number;

  constructor(weather: Partial<NetworkConditions> = {}, seed = 1) {
    const trace = new Trace();
    this.#seed = seed;
    this.scheduler = new Scheduler(trace);
    const all = { ...calmNetwork, ...weather };
    this.network = new SimNetwork(this.scheduler, new Prng(seed), trace, this.faults, all);
  }

  node(id: string): Node {
    const process = new SimProcess(id, this.scheduler, new Prng(++this.#seed));
    return new Node(process, this.network.join(process));
  }

  /** Returns two nodes that have exchanged messages, so that all their connections are open. */
  async pair(): Promise<[Node, Node]> {
    const pair: [Node, Node] = [this.node("a"), this.node("b")];
    pair[0].say("b", 0);
    pair[1].say("a", 0);
    pair[0].sayBulk("b", 1);
    await this.for(20);
    assert.deepEqual([pair[0].events.splice(0), pair[1].events.splice(0).sort()], [["0"], ["0", "forward"]]);
    return pair;
  }

  for(ms: number): Promise<void> {
    return this.scheduler.run(this.scheduler.nowMs + ms);
  }

  kill(node: Node, isMachineOn = true): void {
    node.process.kill();
    this.network.left(node.process.id, { isMachineOn });
  }
}

function numbers(from: number, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${from + i}`);
}

test("in calm weather everything arrives once and in order, however the bytes are split", async () => {
  for (const splitChance of [0, 0.5, 1]) {
    const net = new Net({ splitChance });
    const [a, b] = await net.pair();
    a.say("b", 1, 500);
    b.say("a", 1, 500);
    assert.deepEqual(b.events, [], "nothing arrives while it is sent");
    await net.for(50);
    assert.deepEqual([a.events, b.events], [numbers(1, 500), numbers(1, 500)]);
    assert.deepEqual(net.faults.all, []);
  }
});

test("every delay is at least the least, and their mean is the mean", async () => {
  const net = new Net({ delay: { minMs: 2, meanMs: 5 } });
  const [a, b] = await net.pair();
  let sumMs = 0;
  for (let i = 0; i < 300; i++) {
    const startMs = net.scheduler.nowMs;
    a.say("b", i);
    await net.scheduler.runUntil(() => b.events.length > i, startMs + 1_000);
    sumMs += net.scheduler.nowMs - startMs;
    assert.ok(net.scheduler.nowMs - startMs >= 2);
  }
  assert.ok(sumMs / 300 > 4 && sumMs / 300 < 6, `${sumMs / 300}`);
});

test("some are lost", async () => {
  const net = new Net();
  const [a, b] = await net.pair();
  net.network.weather = { ...calmNetwork, lossChance: 0.3 };
  a.say("b", 1, 1_000);
  await net.for(100);
  assert.equal(b.events.length + net.faults.of("lost"), 1_000);
  assert.ok(net.faults.of("lost") > 240 && net.faults.of("lost") < 360);
  assert.deepEqual(
    b.events,
    [...b.events].sort((x, y) => +x - +y),
  );
});

test("some are repeated, some are overtaken, and none of them is lost", async () => {
  const net = new Net();
  const [a, b] = await net.pair();
  net.network.weather = { ...calmNetwork, repeatChance: 0.2, reorderChance: 0.2, holdMsMax: 50 };
  for (let i = 1; i <= 500; i++) {
    a.say("b", i);
    await net.for(1);
  }
  await net.for(100);
  assert.equal(b.events.length, 500 + net.faults.of("repeated"));
  assert.deepEqual([...new Set(b.events)].sort(), numbers(1, 500).sort());
  const overtaken = b.events.filter((text, i) => i > 0 && +text < +b.events[i - 1]!).length;
  assert.ok(net.faults.of("repeated") > 60 && overtaken > 60, `${net.faults.of("repeated")} ${overtaken}`);
});

test("a flipped bit is detected; later messages in flight are lost, and the sender is notified", async () => {
  for (let seed = 1; seed <= 50; seed++) {
    const net = new Net({}, seed);
    const [a, b] = await net.pair();
    net.network.weather = { ...calmNetwork, corruptChance: 1, splitChance: 0.5 };
    a.say("b", 1);
    net.network.weather = calmNetwork;
    a.say("b", 2, 3);
    await net.for(10);
    assert.deepEqual([a.events, b.events], [["b unreachable"], []]);
    assert.equal(net.faults.of("damage found"), 1);
    await net.for(2_000);
    a.say("b", 5);
    await net.for(10);
    assert.deepEqual(b.events, ["5"]);
  }
});

test("a cut is one-way; what got stuck arrives late and in order when it heals in time", async () => {
  const net = new Net({ stallMsMax: 1_000 });
  const [a, b] = await net.pair();
  net.network.cut([["a", "b"]]);
  a.say("b", 1, 3);
  b.say("a", 1);
  await net.for(500);
  assert.deepEqual([a.events, b.events], [["1"], []]);
  net.network.heal([["a", "b"]]);
  a.say("b", 4);
  await net.for(300);
  assert.deepEqual([a.events, b.events], [["1"], ["1", "2", "3", "4"]]);
});

test("a cut that lasts too long breaks the connection; nobody is refused, and afterwards there is a new one", async () => {
  const net = new Net({ stallMsMax: 1_000 });
  const [a, b] = await net.pair();
  net.network.cut([["a", "b"]]);
  a.say("b", 1, 3);
  await net.for(5_000);
  assert.ok(a.events.length > 1 && a.events.every((text) => text === "b unreachable"), `${a.events}`);
  net.network.healAll();
  await net.for(5_000);
  a.say("b", 4);
  await net.for(10);
  assert.deepEqual(b.events, ["4"]);
  assert.equal(net.faults.of("refused"), 0);
});

test("whose process is dead refuses, and whoever was connected finds out by himself", async () => {
  const net = new Net();
  const [a, b] = await net.pair();
  net.kill(b);
  await net.for(1_000);
  assert.equal(a.events[0], "b unreachable");
  assert.equal(
    a.events.find((text) => text !== "b unreachable"),
    "b refused",
  );
  const again = net.node("b");
  await net.for(2_000);
  a.events.length = 0;
  a.say("b", 7);
  again.say("a", 8);
  await net.for(10);
  assert.deepEqual([a.events, b.events, again.events], [["8"], [], ["7"]]);
});

test("a machine that is off says nothing", async () => {
  const net = new Net();
  const [a, b] = await net.pair();
  net.kill(b, false);
  await net.for(1_000);
  assert.deepEqual(a.events, []);
  a.say("b", 1);
  await net.for(10_000);
  assert.ok(a.events.length > 0 && a.events.every((text) => text === "b unreachable"), `${a.events}`);
});

test("across a partition no connection is refused, in either direction", async () => {
  for (const cut of [
    ["a", "b"],
    ["b", "a"],
  ] as const) {
    const net = new Net();
    const [a, b] = await net.pair();
    net.network.cut([cut]);
    net.kill(b);
    a.say("b", 1);
    await net.for(20_000);
    assert.ok(!a.events.includes("b refused"));
  }
});

test("what a dead process sent is still under way, and what it sends is not", async () => {
  const net = new Net({ delay: { minMs: 5, meanMs: 6 } });
  const [a, b] = await net.pair();
  a.say("b", 1);
  net.kill(a);
  a.say("b", 2);
  await net.for(50);
  assert.deepEqual(
    b.events.filter((text) => !text.startsWith("a ")),
    ["1"],
  );
});

test("a paused process receives all messages when it resumes", async () => {
  const net = new Net();
  const [a, b] = await net.pair();
  b.process.pause();
  a.say("b", 1, 3);
  await net.for(60_000);
  assert.deepEqual([a.events, b.events], [[], []]);
  b.process.resume();
  await net.for(1);
  assert.deepEqual(b.events, ["1", "2", "3"]);
});

test("a half-open connection swallows everything until it times out", async () => {
  const net = new Net({ stallMsMax: 1_000 });
  const [a, b] = await net.pair();
  net.network.halfOpen("a", "b");
  a.say("b", 1, 3);
  b.say("a", 1);
  await net.for(900);
  assert.deepEqual([a.events, b.events], [["1"], []]);
  await net.for(2_000);
  assert.deepEqual(a.events, ["1", "b unreachable", "b unreachable"]);
  a.say("b", 4);
  await net.for(10);
  assert.deepEqual(b.events, ["4"]);
});

test("bulk data takes time, and urgent messages do not queue behind it", async () => {
  const net = new Net({ bytesPerMs: 100 });
  const [a, b] = await net.pair();
  a.sayBulk("b", 100_000);
  a.say("b", 1);
  await net.for(10);
  assert.deepEqual(b.events, ["1"]);
  await net.for(985);
  assert.deepEqual(b.events, ["1"]);
  await net.for(20);
  assert.deepEqual(b.events, ["1", "forward"]);
});

test("a slow link is slow in its direction, until it is healed", async () => {
  const net = new Net();
  const [a, b] = await net.pair();
  net.network.slow("a", "b", 300, 1);
  a.say("b", 1);
  b.say("a", 1);
  await net.for(300);
  assert.deepEqual([a.events, b.events], [["1"], []]);
  await net.for(100);
  net.network.heal([["a", "b"]]);
  a.say("b", 2);
  await net.for(10);
  assert.deepEqual(b.events, ["1", "2"]);
});

test("what waits for a slow link is there soon after it is healed, in order and once", async () => {
  const net = new Net({ splitChance: 0.5 });
  const [a, b] = await net.pair();
  net.network.slow("a", "b", 300, 1);
  a.sayBulk("b", 60_000);
  a.say("b", 1, 100);
  await net.for(1_000);
  const before = b.events.length;
  assert.ok(before > 0 && before < 100, `${before}`);
  net.network.heal([["a", "b"]]);
  await net.for(10);
  assert.deepEqual([...b.events].sort(), ["forward", ...numbers(1, 100)].sort());
  assert.deepEqual(
    b.events.filter((events) => events !== "forward"),
    numbers(1, 100),
  );
});

test("messages that do not fit are lost, also while nobody answers or the receiver is suspended", async () => {
  const net = new Net({ queueBytesMax: 1_000, stallMsMax: 1e9 });
  const [a, b] = await net.pair();
  b.process.pause();
  a.say("b", 1, 100);
  await net.for(10);
  const lost = net.faults.of("no room");
  assert.ok(lost > 50 && lost < 90, `${lost}`);
  b.process.resume();
  await net.for(10);
  assert.deepEqual(b.events, numbers(1, 100 - lost));
  net.network.cut([["a", "b"]]);
  a.say("b", 1, 100);
  assert.equal(net.faults.of("no room"), 2 * lost);
});

test("the same seed does the same, another one something else", async () => {
  const hashOf = async (seed: number): Promise<string> => {
    const net = new Net({ repeatChance: 0.2, reorderChance: 0.2, holdMsMax: 50, splitChance: 0.5 }, seed);
    const [a, b] = [net.node("a"), net.node("b")];
    a.say("b", 1, 100);
    b.say("a", 1, 100);
    await net.for(100);
    return net.network.trace.hash;
  };
  assert.equal(await hashOf(1), await hashOf(1));
  assert.notEqual(await hashOf(1), await hashOf(2));
});

test("new nodes announce the engine version of this release or the previous one, and the former after a restart", () => {
  const net = new Net();
  const nodes = numbers(0, 200).map((id) => net.node(id));
  const announced = (): Set<number | undefined> =>
    new Set(nodes.map(({ peers, process }) => peers.engineVersionOf?.(process.id)));
  assert.deepEqual(announced(), new Set([previous.engineVersion, engineVersionMax]));
  for (const node of nodes) {
    net.kill(node);
    net.node(node.process.id);
  }
  assert.deepEqual(announced(), new Set([engineVersionMax]));
});
