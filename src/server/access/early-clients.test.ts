import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { newPagePool } from "../../../test/support/engine/page-pool.ts";
import { makeServer } from "../../../test/support/server/make-server.ts";
import { MemoryNet } from "../../../test/support/server/memory-net.ts";
import { TurnClock } from "../../../test/support/server/turn-clock.ts";
import { until } from "../../../test/support/until.ts";
import { Engine } from "../../engine/engine.ts";
import { encodeRequest } from "../../protocol/request-encoder.ts";
import { call } from "../../replica/caller.ts";
import { MemoryReplica } from "../../replica/memory.ts";

const [local, remote] = ["127.0.0.1:1", "192.0.2.1:1"];

/** Starts a joining member on an in-memory network. Its consistent reads wait for `answerReads`. */
async function startJoining(t: TestContext, requirepass = "") {
  const clock = new TurnClock();
  const net = new MemoryNet(clock);
  const replica = new MemoryReplica(new Engine([1, 2], newPagePool()), clock);
  const reads: ((error: string) => void)[] = [];
  const barrier = (_: unknown, done: (error: string) => void) => reads.push(done);
  Object.assign(replica, { persistence: {}, barrier });
  const server = makeServer({ replica, clock, net }, { requirepass, loginMsMax: 60_000 });
  Object.assign(server.parts, { isJoining: () => true });
  await server.listen("127.0.0.1", 1);
  const settle = async (): Promise<void> => {
    for (let turn = 0; turn < 3; turn++) {
      await setImmediate();
      clock.advance(10);
      clock.run(() => false);
    }
  };
  t.after(async () => {
    for (const { stream } of server.clients.values()) stream.destroy();
    await settle();
    await server.close();
  });

  /** Sends commands on a new connection, and returns the client with the text that it has received. */
  const send = async (remoteAddress: string, ...lines: string[]): Promise<{ readonly text: string }> => {
    const client = {
      text: "",
      connected() {},
      drained() {},
      ended() {},
      closed() {},
      received(bytes: Buffer) {
        client.text += bytes;
        return true;
      },
    };
    const bytes = Buffer.concat(
      lines.map((line) => (line.endsWith("\n") ? Buffer.from(line) : encodeRequest(line.split(" ")))),
    );
    net.connect({ port: 1, handler: client }, { remoteAddress }).write(bytes);
    await settle();
    return client;
  };
  const answerReads = (error: string): Promise<void> => {
    for (const done of reads.splice(0)) done(error);
    return settle();
  };
  const setUser = async (...words: string[]): Promise<void> =>
    assert.equal(await call(replica, ["KVORUM", "USER", ...words]), "OK");
  return { server, clock, send, answerReads, setUser, settle };
}

for (const [outcome, rules, expected] of [
  ["executes it if the users allow it", "on nopass +@all", /^\+OK/],
  ["rejects it if the default user is disabled", "off", /^-NOAUTH/],
  ["rejects it if the default user lacks permission", "on nopass -@all", /^-NOPERM/],
] as const)
  test(`a joining member holds a command of any client, and ${outcome}`, async (t) => {
    const { send, answerReads, setUser } = await startJoining(t);
    const clients = [];
    for (const address of [local, remote])
      for (const line of ["SLOWLOG RESET", "CONFIG SET maxclients 100", "SELECT 1", "MULTI"])
        clients.push(await send(address, line));
    for (const { text } of clients) assert.equal(text, "");
    await setUser("default", ...rules.split(" "));
    await answerReads("");
    for (const { text } of clients) assert.match(text, expected);
  });

test("a joining member reports its progress, but nothing else", async (t) => {
  const { send } = await startJoining(t);
  assert.equal((await send(remote, "PING")).text, "+PONG\r\n");
  assert.match((await send(remote, "CLIENT SETNAME a", "INFO server")).text, /kvorum_version/);
  for (const line of ["KVORUM STATUS", "HELLO 3 TOPOLOGY"]) assert.equal((await send(remote, line)).text, "");
  assert.equal((await send(remote, "WHO_IS_LEADER\n")).text, "");
  assert.match((await send(local, "PING\n")).text, /PONG/);
});

test("a joining member neither accepts nor rejects a login before it has the users", async (t) => {
  const { server, send, answerReads, setUser, settle } = await startJoining(t);
  const logins = [
    ["AUTH shop right", /^\+OK/],
    ["AUTH shop right\n", /^OK/],
    ["HELLO 2 AUTH shop right", /^\*14/],
    ["AUTH shop wrong", /^-WRONGPASS/],
    ["AUTH right", /^\+OK/],
    ["AUTH default wrong", /^-WRONGPASS/],
  ] as const;
  const clients = await Promise.all(logins.map(([line]) => send(local, line)));
  await answerReads("CLUSTERDOWN no leader");
  assert.deepEqual([clients.map(({ text }) => text).join(""), server.stats.wrongLogins], ["", 0]);
  for (const name of ["shop", "default"]) await setUser(name, "on", `#${sha256("right")}`, "+@all");
  await send(local, "AUTH last");
  await answerReads("");
  await until(async () => {
    await settle();
    return clients.every(({ text }) => text !== "");
  });
  for (const [i, [line, expected]] of logins.entries()) assert.match(clients[i]!.text, expected, line);
});

test("a joining member's own password shows its progress, but executes nothing if it is outdated", async (t) => {
  const { send, answerReads, setUser, settle } = await startJoining(t, "outdated");
  const anonymous = await send(local, "INFO");
  const operator = await send(remote, "AUTH outdated", "INFO server", "SLOWLOG RESET");
  assert.equal(anonymous.text, "");
  assert.match(operator.text, /^\+OK\r\n\$\d+\r\n# Server[^+-]*.*\r\n\r\n$/s);
  await setUser("default", "resetpass", `#${sha256("current")}`);
  await answerReads("");
  await until(async () => (await settle()) ?? operator.text.endsWith("-NOAUTH Authentication required.\r\n"));
  assert.match(anonymous.text, /^-NOAUTH/);
});

test("a login that waits for the users is disconnected after login-timeout", async (t) => {
  const { server, clock, send, settle } = await startJoining(t);
  await send(local, "AUTH shop right");
  for (let ms = 0; ms <= server.settings.loginMsMax; ms += 100) {
    assert.ok(server.clients.size === 1 || ms > server.settings.loginMsMax - 1_000);
    clock.advance(100);
  }
  await settle();
  assert.equal(server.clients.size, 0);
});

const configuration = { members: ["n1", "n2"].map((id) => ({ id, isVoter: true })) };
const lagging = (appliedIndex: number, commitIndex: number, more = {}) => ({
  appliedIndex,
  status: { configuration, commitIndex },
  catchUpIndex: 0,
  replication: undefined,
  ...more,
});
const receiving = (receivedBytes: number) => ({ replication: { transfer: { receivedBytes } } });
const advances = {
  "applies its backlog": (step: number) => lagging(step, 2 * step, { catchUpIndex: 1_000 }),
  "reduces its lag": (step: number) => lagging(2 * step, 1_000 + step),
  "receives a snapshot": (step: number) => lagging(0, 0, receiving(step)),
};

for (const [activity, advance] of Object.entries(advances))
  test(`a restarted member holds clients while it ${activity}, but not while it only keeps pace or retries a transfer`, async (t) => {
    const { server, clock, send, settle } = await startJoining(t);
    Object.assign(server.parts, { isJoining: () => false });
    let step = 0;
    /** Lets twice the write timeout pass. */
    const run = async (stateAt: (step: number) => object): Promise<void> => {
      for (let ms = 0; ms < 2 * server.settings.writeTimeoutMs; ms += 100) {
        Object.assign(server.replica, stateAt(++step));
        clock.advance(100);
      }
      await settle();
    };
    Object.assign(server.replica, advance(step));
    const client = await send(local, "SELECT 1");
    await run(advance);
    assert.equal(client.text, "");
    await run((step) => lagging(step, 1_000 + step, receiving(0)));
    assert.equal(client.text, "+OK\r\n");
    await run(advance);
    assert.equal((await send(local, "SELECT 1")).text, "+OK\r\n");
  });

function sha256(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}
