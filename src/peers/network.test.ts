import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { type TestContext, test } from "node:test";
import { until } from "../../test/support/until.ts";
import type { Address } from "../base/address.ts";
import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { type Clock, systemClock } from "../platform/clock.ts";
import { silentLogger } from "../platform/logger.ts";
import { systemDialer } from "../platform/net/net-connect.ts";
import { systemNet } from "../platform/net/net-system.ts";
import { systemRandom } from "../platform/random.ts";
import { aliveFrame } from "./codec.ts";
import type { Hello } from "./hello.ts";
import { Incoming } from "./incoming.ts";
import { PeerLane } from "./lane.ts";
import { encodeMemberMetadata } from "./member-metadata.ts";
import type { Forward, PeerMessage } from "./message.ts";
import { type Guard, PeerNetwork } from "./network.ts";
import { idleMsMax, stalledMs } from "./request-pool.ts";
import { ClusterSecrets } from "./secrets.ts";

const cluster = "0123456789abcdef0123456789abcdef";

test("messages up to the maximum size go both ways, and urgent ones do not queue behind them", async () => {
  await using one = await Peer.start("n1");
  await using two = await Peer.start("n2");
  one.knows(two);
  two.knows(one);
  const payload = Buffer.alloc(limits.logPayloadBytesMax, 7);
  // Channels open independently, and messages sent before then are lost.
  await until(() => {
    one.network.send(forward("n1", "n2", 1, Buffer.alloc(1)));
    return two.received.length > 0 && two.network.isUp("n1");
  });
  two.received.length = 0;
  one.network.send(forward("n1", "n2", 2, payload));
  one.network.send(progress("n1", "n2", 3));
  two.network.send(progress("n2", "n1", 4));
  const large = (): PeerMessage | undefined =>
    two.received.find((message) => message.type === "forward" && message.sequence === 2);
  await until(() => large() !== undefined && one.received.length === 1);
  const types = two.received.map(({ type }) => type);
  assert.ok(types.indexOf("snapshotProgress") < two.received.indexOf(large()!), types.join(" "));
  assert.ok((large() as { payload: Buffer }).payload.equals(payload));
  assert.deepEqual(one.received, [progress("n2", "n1", 4)]);
});

/** Connects two members. `reply` sends a heartbeat reply from the second, and `tick` runs its keepalive timer. */
async function startPair(t: TestContext) {
  let tick = (): void => {};
  const every: Clock["every"] = (_ms, task) => {
    tick = task;
    return { cancel() {} };
  };
  const one = await Peer.start("n1");
  const two = await Peer.start("n2", { clock: { ...systemClock, every } });
  t.after(() => Promise.all([one.network.close(), two.network.close()]));
  one.knows(two);
  two.knows(one);
  await until(
    () => one.network.isUp("n2") && two.network.isUp("n1") && two.says(/urgent channel from n1 is open/),
  );
  const ends = { from: "n2", to: "n1" };
  const message: PeerMessage = {
    type: "consensus",
    ...ends,
    timeMs: 1,
    wallMs: 2,
    message: { type: "heartbeatReply", ...ends, term: 1, round: 1 },
  };
  return { one, two, tick, message, reply: () => two.network.send(message) };
}

test("replies use the request's connection only while the requester can be reached", async (t) => {
  const { one, two, tick, message, reply } = await startPair(t);
  const mocks = [t.mock.method(Incoming.prototype, "send"), t.mock.method(PeerLane.prototype, "send")];
  const counts = (): number[] => mocks.map(({ mock }) => mock.callCount());
  reply();
  assert.deepEqual(counts(), [1, 0]);
  for (let i = 0; i < 3; i++) tick();
  reply();
  assert.deepEqual(counts(), [1, 1]);
  await until(() => one.received.length === 2);
  assert.deepEqual(one.received, [message, message]);
  while (two.network.isUp("n1")) tick();
  reply();
  assert.deepEqual(counts(), [1, 1]);
});

test("replies that the requester does not read are dropped and reported", async (t) => {
  const { two, reply } = await startPair(t);
  // The loop is synchronous, so nothing is read.
  for (let i = 0; i < 1_000_000 && two.unreachable.length === 0; i++) reply();
  assert.deepEqual(two.unreachable, ["n1"]);
});

test("a node that has just joined accepts a member that was replaced after its snapshot", async () => {
  await using leader = await Peer.start("n1");
  await using joiner = await Peer.start("n2");
  const about = encodeMemberMetadata({ ...leader.network.self, incarnation: "f".repeat(16) });
  joiner.network.setMembers({ members: [{ id: "n1", isVoter: true, about }] });
  leader.knows(joiner);
  await until(() => leader.network.isUp("n2") || leader.says(/another data directory/));
  assert.ok(leader.network.isUp("n2"));
});

test("pooled requests share a connection until it stalls, is idle or is closed", async () => {
  let nowMs = 0;
  await using one = await Peer.start("n1", { clock: { ...systemClock, monotonicMs: () => nowMs } });
  await using two = await Peer.start("n2");
  const held: (() => void)[] = [];
  const handshakes = new Set<string>();
  two.network.answer(async ({ type }, { nonce }) => {
    handshakes.add(nonce);
    if (type === "hold") await new Promise<void>((resolve) => held.push(resolve));
    if (type === "fail") throw new Error("it has failed");
    return { type };
  });
  const ask = async (type: string): Promise<unknown> =>
    (await one.network.requests.ask({ host: "127.0.0.1", port: two.port }, { type })).answer.type;

  const slow = ask("hold");
  await assert.rejects(ask("fail"), /it has failed/);
  const types = ["a", "ä\n".repeat(30_000), "b"];
  assert.deepEqual(await Promise.all(types.map(ask)), types);
  assert.equal(handshakes.size, 1);

  nowMs += stalledMs + 1;
  await ask("a");
  assert.equal(handshakes.size, 2);
  held.pop()!();
  assert.equal(await slow, "hold");

  nowMs += idleMsMax + 1;
  one.network.requests.tick();
  const lost = ask("hold");
  await until(() => held.length > 0);
  assert.equal(handshakes.size, 3);
  two.network.reconnect("the secret has changed");
  await assert.rejects(lost, /closed the connection|ECONNRESET/);
  assert.equal(await ask("a"), "a");
});

test("a pooled connection from before a node had the cluster key does not stay unauthenticated", async () => {
  let key: string | undefined;
  const guard = {
    trusts: async () => false,
    admit: () => Promise.reject(new KvorumError("NOAUTH", "it requires authentication")),
  };
  await using member = await Peer.start("n1", { secret: "", key: () => "key" });
  await using joiner = await Peer.start("n2", { secret: "", key: () => key, guard });
  joiner.network.answer(async () => ({}));
  const ask = () => member.network.requests.ask({ host: "127.0.0.1", port: joiner.port }, { type: "who" });
  await assert.rejects(ask(), /requires authentication/);
  key = "key";
  await until(() =>
    ask().then(
      ({ isProven }) => isProven === true,
      () => false,
    ),
  );
});

test("small messages queued for the network arrive unchanged", async () => {
  await using one = await Peer.start("n1");
  await using two = await Peer.start("n2");
  one.knows(two);
  two.knows(one);
  const payloads = Array.from({ length: 1_500 }, (_, i) => Buffer.alloc(20_000, i));
  await until(() => {
    one.network.send(forward("n1", "n2", 0, payloads[0]!));
    return two.received.length > 0;
  });
  one.unreachable.length = 0;
  // Send everything synchronously, so that nothing is read and the socket buffers overflow.
  for (const [i, payload] of payloads.entries()) one.network.send(forward("n1", "n2", i, payload));
  await until(() => two.received.some((message) => "sequence" in message && message.sequence === 1_499));
  const seen = two.received.filter((message) => "sequence" in message && message.sequence > 0) as Forward[];
  assert.equal(seen.length, payloads.length - 1);
  for (const { sequence, payload } of seen) assert.ok(payload.equals(payloads[sequence]!));
  assert.deepEqual(one.unreachable, []);
});

test("a member that dies is reported as lost and as refusing, and is reconnected when it returns", async () => {
  await using one = await Peer.start("n1");
  const two = await Peer.start("n2");
  one.knows(two);
  await until(() => one.network.isUp("n2"));
  const { port } = two;
  await two.network.close();
  await until(() => one.refused.includes("n2"));
  assert.ok(one.unreachable.includes("n2"));
  await using again = await Peer.start("n2", { port, boot: 2 });
  await until(() => one.network.isUp("n2"));
  one.network.send(progress("n1", "n2", 1));
  await until(() => again.received.length === 1);
});

test("relayed messages arrive in order, and the relay restarts if the member reads too slowly", async () => {
  await using one = await Peer.start("n1");
  await using two = await Peer.start("n2");
  const events: string[] = [];
  for (const [{ network }, name] of [
    [one, "n1"],
    [two, "n2"],
  ] as const)
    network.onRelayed({
      opened: (id) => void events.push(`${name} opened ${id}`),
      relayed: (from, payload) => void events.push(`${name} ${from} ${payload.length}`),
      silent: (from) => void events.push(`${name} silent ${from}`),
    });
  one.knows(two);
  two.knows(one);
  await until(() => events.length === 2);
  assert.deepEqual(events.splice(0).sort(), ["n1 opened n2", "n2 opened n1"]);
  for (let i = 1; i <= 100; i++) one.network.relay(Buffer.alloc(i * 1_000));
  two.network.relay(Buffer.alloc(1), "n1");
  two.network.relay(Buffer.alloc(2), "n3");
  await until(() => events.length === 101);
  assert.ok(events.includes("n1 n2 1"));
  assert.deepEqual(
    events.filter((line) => line.startsWith("n2")),
    Array.from({ length: 100 }, (_, i) => `n2 n1 ${(i + 1) * 1_000}`),
  );
  events.length = 0;
  // Send everything synchronously, so that nothing is read in between.
  const payload = Buffer.alloc(limits.peerRelayBytesMax / 4);
  for (let i = 0; i < 6; i++) one.network.relay(payload);
  await until(() => events.includes("n1 opened n2") && events.includes("n2 silent n1"));
  assert.deepEqual(one.unreachable, []);
  assert.deepEqual(one.received, []);
});

test("relayed messages are held until the members are known and connected, and each gets them once", async () => {
  await using one = await Peer.start("n1");
  await using two = await Peer.start("n2");
  await using three = await Peer.start("n3");
  one.network.relay(Buffer.from("no member is known"));
  one.knows(two);
  one.network.relay(Buffer.from("no member is connected"));
  await until(() => two.relayed.length === 2);
  one.knows(two, {}, three);
  one.network.relay(Buffer.from("n2 alone is connected"));
  await until(() => three.relayed.length === 3);
  one.network.relay(Buffer.from("last"));
  await until(() => two.relayed.includes("last") && three.relayed.includes("last"));
  const all = ["no member is known", "no member is connected", "n2 alone is connected", "last"];
  assert.deepEqual([two.relayed, three.relayed], [all, all]);
});

test("messages that are held for a member are dropped when it refuses a connection", async () => {
  await using one = await Peer.start("n1");
  const two = await Peer.start("n2");
  await two.network.close();
  one.knows(two);
  one.network.relay(Buffer.from("while it is down"));
  await until(() => one.refused.includes("n2"));
  await using again = await Peer.start("n2", { port: two.port, boot: 2 });
  await until(() => one.network.isUp("n2"));
  one.network.relay(Buffer.from("after its start"));
  await until(() => again.relayed.includes("after its start"));
  assert.deepEqual(again.relayed, ["after its start"]);
});

for (const [what, options, reason] of [
  ["another secret", { secret: "other" }, /it has another cluster secret|another cluster secret/],
  ["another cluster", { cluster: "f".repeat(32) }, /n2 belongs to another cluster than n1/],
  ["no cluster", { cluster: "" }, /n2 belongs to another cluster than n1|belongs to no cluster yet/],
  ["the same id", { id: "n1" }, /n1 is at that address, not n2|two nodes have the id n1/],
  ["another data directory", { incarnation: "f".repeat(16) }, /has another data directory than the n2/],
  ["an older start", { boot: 0 }, /too old/],
] as const) {
  test(`a member with ${what} is rejected`, async () => {
    await using one = await Peer.start("n1");
    await using two = await Peer.start("n2", options);
    one.knows(two, { id: "n2", incarnation: incarnation });
    two.knows(one);
    await until(
      () => one.says(reason) && two.says(/it rejected|it has another|belongs|is at that address|too old/),
    );
    assert.equal(one.network.isUp("n2"), false, [...one.log, "--", ...two.log].join("\n"));
    one.network.send(progress("n1", "n2", 1));
    assert.deepEqual(two.received, []);
    assert.deepEqual(one.received, []);
  });
}

test("a member with another data directory is accepted once a later membership has it as a voter", async () => {
  await using one = await Peer.start("n1");
  await using two = await Peer.start("n2", { incarnation: "f".repeat(16) });
  const later = { id: "n2", about: encodeMemberMetadata(two.network.self) };
  one.knows(two, { id: "n2", incarnation });
  one.network.acceptLaterVoters([{ ...later, isVoter: false }]);
  two.knows(one);
  await until(() => one.says(/has another data directory/));
  one.network.acceptLaterVoters([{ ...later, isVoter: true }]);
  await until(() => one.network.isUp("n2") && two.network.isUp("n1"));
});

test("the previous secret is needed until every member is connected and has the current one", async () => {
  await using one = await Peer.start("n1", { secret: "new", previousSecret: "old" });
  const two = await Peer.start("n2", { secret: "old" });
  assert.equal(one.network.needingPreviousSecret(), undefined);
  one.knows(two);
  two.knows(one);
  await until(() => one.network.isUp("n2") && two.network.isUp("n1"));
  assert.deepEqual(one.network.needingPreviousSecret(), ["n2"]);
  assert.equal(two.network.needingPreviousSecret(), undefined);
  await two.network.close();
  const again = await Peer.start("n2", { port: two.port, boot: 2, secret: "new", previousSecret: "old" });
  await until(() => one.network.needingPreviousSecret()!.length === 0);
  await again.network.close();
  await until(() => !one.network.isUp("n2"));
  assert.deepEqual(one.network.needingPreviousSecret(), ["n2"]);
});

test("a member that advertises an unreachable address is dialed at the one in --cluster", async () => {
  // Simulate port mapping: the node advertises its internal address, which refuses connections from here.
  const inside = "127.0.0.1:1";
  const two = await Peer.start("n2", { advertised: inside });
  const given = { host: "127.0.0.1", port: two.port };
  await using one = await Peer.start("n1", { hints: new Map([["n2", given]]) });
  one.knows(two, { peer: inside });
  two.knows(one);
  await until(() => one.network.isUp("n2") && two.network.isUp("n1"));
  await two.network.close();
  await until(() => one.refused.includes("n2"));
  await using again = await Peer.start("n2", { port: given.port, advertised: inside, boot: 2 });
  again.knows(one);
  await until(() => one.network.isUp("n2") && again.network.isUp("n1"));
  assert.equal(
    one.network.addressOf("n2"),
    `127.0.0.1:${given.port}`,
    "others receive the address that answers",
  );
  one.knows(again, { peer: `127.0.0.1:${given.port}` });
  assert.equal(one.network.movedTo("n2"), undefined, "what does not answer is not written down");
});

test("a member that has moved is dialed at its advertised address, despite an outdated --cluster", async () => {
  const two = await Peer.start("n2");
  const given = { host: "127.0.0.1", port: two.port };
  await using one = await Peer.start("n1", { hints: new Map([["n2", given]]) });
  one.knows(two);
  two.knows(one);
  await until(() => one.network.isUp("n2") && two.network.isUp("n1"));
  await two.network.close();
  await using again = await Peer.start("n2", { boot: 2 });
  again.knows(one);
  await until(() => one.network.movedTo("n2") !== undefined);
  assert.equal(one.network.movedTo("n2")!.peer, `127.0.0.1:${again.port}`);
});

test("an unknown node that has the secret can send messages and get replies", async () => {
  await using leader = await Peer.start("n1");
  await using newcomer = await Peer.start("n4");
  leader.knows(newcomer);
  await until(() => leader.network.isUp("n4") && newcomer.network.isUp("n1"));
  newcomer.network.send(progress("n4", "n1", 1));
  await until(() => leader.received.length === 1);
});

test("requests are answered, and refusals are reported", async () => {
  await using one = await Peer.start("n1");
  await using two = await Peer.start("n2", { cluster: "" });
  one.network.answer(async ({ type }, from) => {
    if (type === "name") return { name: "one", to: from.id };
    throw new Error("not that");
  });
  const at = { host: "127.0.0.1", port: one.port };
  const { from, answer } = await two.network.ask(at, { type: "name" });
  assert.deepEqual([from.id, answer], ["n1", { name: "one", to: "n2" }]);
  await assert.rejects(two.network.ask(at, { type: "other" }), /not that/);
});

test("a connection that sends no valid greeting is closed, and delays no other one", async () => {
  await using one = await Peer.start("n1");
  for (const bytes of [
    "GET / HTTP/1.1\r\n\r\n",
    "*1\r\n$4\r\nPING\r\n",
    "KVORUM {}\n",
    'KVORUM {"protocol":99}\n',
    `KVORUM ${"x".repeat(limits.peerLineBytesMax)}`,
    "PROOF 00\n",
    "WELCOME\n",
    aliveFrame,
  ]) {
    const socket = net.connect(one.port, "127.0.0.1");
    socket.on("error", () => {});
    socket.write(bytes);
    socket.resume();
    await once(socket, "close");
  }
  assert.equal(one.log.filter((line) => line.startsWith("refused")).length, 8);
});

test("a replayed greeting does not authenticate", async () => {
  await using one = await Peer.start("n1");
  await using two = await Peer.start("n2");
  // A man in the middle records the traffic of a connection …
  const said: Buffer[] = [];
  let connections = 0;
  const middle = net.createServer((socket) => {
    const onward = net.connect(one.port, "127.0.0.1");
    if (connections++ === 0) socket.on("data", (bytes: Buffer) => said.push(bytes));
    socket.pipe(onward).pipe(socket);
    for (const end of [socket, onward]) end.on("error", () => {});
  });
  middle.listen(0, "127.0.0.1");
  await once(middle, "listening");
  const { port } = middle.address() as net.AddressInfo;
  two.knows(one, { peer: `127.0.0.1:${port}` });
  await until(() => two.network.isUp("n1"));
  await two.network.close();
  middle.close();
  // … and replays it.
  const socket = net.connect(one.port, "127.0.0.1");
  socket.on("error", () => {});
  socket.resume();
  for (const bytes of said) socket.write(bytes);
  await once(socket, "close");
  assert.ok(one.says(/n2 from .*another cluster secret/), one.log.join("\n"));
});

const incarnation = "0".repeat(16);

interface PeerOptions {
  readonly key?: () => string | undefined;
  readonly guard?: Guard;
  readonly clock?: Clock;
  readonly id?: string;
  readonly cluster?: string;
  readonly secret?: string;
  readonly previousSecret?: string;
  readonly incarnation?: string;
  readonly boot?: number;
  readonly port?: number;
  /** The peer address that the node advertises. Defaults to its listening address. */
  readonly advertised?: string;
  readonly hints?: ReadonlyMap<string, Address>;
}

class Peer {
  readonly network: PeerNetwork;
  readonly received: PeerMessage[] = [];
  readonly unreachable: string[] = [];
  readonly refused: string[] = [];
  readonly relayed: string[] = [];
  readonly log: string[] = [];
  #port = 0;
  readonly #self: {
    cluster: string;
    id: string;
    incarnation: string;
    boot: number;
    peer: string;
    client: string;
  };

  private constructor(id: string, options: PeerOptions) {
    const {
      hints: _,
      advertised,
      secret = "secret",
      previousSecret,
      key,
      guard,
      clock = systemClock,
      ...self
    } = options;
    this.#self = {
      id,
      cluster,
      incarnation,
      boot: 1,
      peer: advertised ?? "127.0.0.1:1",
      client: "127.0.0.1:2",
      ...self,
    };
    const note = (line: string): void => void this.log.push(line);
    this.network = new PeerNetwork(() => this.#self, {
      net: systemNet,
      dialer: systemDialer,
      clock,
      random: systemRandom,
      logger: { ...silentLogger, info: note, debug: note },
      secrets: new ClusterSecrets(secret, previousSecret, key),
      ...(guard && { guard }),
      ...(options.hints && { hints: options.hints }),
      boots: { checkAndRecord: async ({ boot }: Hello) => (boot < 1 ? "too old" : undefined) },
    });
    this.network.listen({
      received: (message) => this.received.push(message),
      unreachable: (other) => this.unreachable.push(other),
      refused: (other) => this.refused.push(other),
    });
    this.network.onRelayed({
      opened() {},
      relayed: (_from, payload) => this.relayed.push(String(payload)),
      silent() {},
    });
  }

  static async start(id: string, options: PeerOptions = {}): Promise<Peer> {
    const peer = new Peer(id, options);
    const port = await peer.network.open({ host: "127.0.0.1", port: options.port ?? 0 });
    peer.#port = port;
    peer.#self.peer = options.advertised ?? `127.0.0.1:${port}`;
    return peer;
  }

  get port(): number {
    return this.#port;
  }

  /** From the configuration. */
  knows(
    other: Peer,
    differently: { id?: string; peer?: string; incarnation?: string } = {},
    ...more: Peer[]
  ): void {
    const selves = [{ ...other.#self, ...differently }, ...[this, ...more].map((peer) => peer.#self)];
    const members = selves.map(({ id, ...about }) => ({
      id,
      isVoter: true,
      about: encodeMemberMetadata(about),
    }));
    this.network.setMembers({ members });
  }

  says(pattern: RegExp): boolean {
    return this.log.some((line) => pattern.test(line));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.network.close();
  }
}

function progress(from: string, to: string, received: number): PeerMessage {
  return { type: "snapshotProgress", from, to, transfer: 1, received, hasFailed: false };
}

function forward(from: string, to: string, sequence: number, payload: Buffer): PeerMessage {
  return { type: "forward", from, to, session: 1, sequence, kind: 1, voters: 0, payload };
}
