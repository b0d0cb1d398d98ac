import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { newPagePool } from "../../../test/support/engine/page-pool.ts";
import { makeServer } from "../../../test/support/server/make-server.ts";
import { MemoryNet } from "../../../test/support/server/memory-net.ts";
import { TurnClock } from "../../../test/support/server/turn-clock.ts";
import { Engine } from "../../engine/engine.ts";
import { encodeRequest } from "../../protocol/request-encoder.ts";
import { call } from "../../replica/caller.ts";
import { MemoryReplica } from "../../replica/memory.ts";

const [local, remote] = ["127.0.0.1:1", "192.0.2.1:1"];
/** An admin command without `needsUsers`. Those with it, such as CONFIG SET, also wait for a local client. */
const adminCommand = "SLOWLOG RESET";

/** Starts a joining member on an in-memory network. Its consistent reads wait for `answerReads`. */
async function startJoining(t: TestContext) {
  const clock = new TurnClock();
  const net = new MemoryNet(clock);
  const replica = new MemoryReplica(new Engine([1, 2], newPagePool()), clock);
  const reads: ((error: string) => void)[] = [];
  const barrier = (_: unknown, done: (error: string) => void) => reads.push(done);
  Object.assign(replica, { persistence: {}, barrier });
  const server = makeServer({ replica, clock, net }, {});
  Object.assign(server.parts, { isJoining: () => true });
  await server.listen("127.0.0.1", 1);
  const settle = async (): Promise<void> => {
    await setImmediate();
    clock.run(() => false);
  };
  t.after(async () => {
    for (const { stream } of server.clients.values()) stream.destroy();
    await settle();
    await server.close();
  });

  /** Sends a command on a new connection, and returns the client with the text that it has received. */
  const send = async (remoteAddress: string, line: string): Promise<{ readonly text: string }> => {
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
    net.connect({ port: 1, handler: client }, { remoteAddress }).write(encodeRequest(line.split(" ")));
    await settle();
    return client;
  };
  const answerReads = (error: string): Promise<void> => {
    for (const done of reads.splice(0)) done(error);
    return settle();
  };
  return { replica, send, answerReads };
}

for (const [outcome, rules, error, expected] of [
  ["executes it if the users allow it", "on nopass +@all", "", /^\+OK/],
  ["rejects it if the default user is disabled", "off", "", /^-NOAUTH/],
  ["rejects it if the default user lacks permission", "on nopass +@all -@admin", "", /^-NOPERM/],
  ["rejects it if the leader is unreachable", "on nopass +@all", "CLUSTERDOWN no leader", /^-CLUSTERDOWN/],
] as const)
  test(`a joining member holds a remote admin command, and ${outcome}`, async (t) => {
    const { replica, send, answerReads } = await startJoining(t);
    const client = await send(remote, adminCommand);
    assert.equal(client.text, "");
    assert.equal(await call(replica, ["KVORUM", "USER", "default", ...rules.split(" ")]), "OK");
    await answerReads(error);
    assert.match(client.text, expected);
  });

test("a joining member holds neither a local admin command nor a remote PING", async (t) => {
  const { send } = await startJoining(t);
  assert.equal((await send(local, adminCommand)).text, "+OK\r\n");
  assert.equal((await send(remote, "PING")).text, "+PONG\r\n");
});
