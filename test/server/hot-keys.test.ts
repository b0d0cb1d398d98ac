import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { sleep } from "../../src/platform/clock.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { Conversation, local } from "../support/server/conversation.ts";
import { type Send, VirtualNode, voter } from "../support/server/virtual-node.ts";
import { until } from "../support/until.ts";
import { VirtualTime } from "../support/virtual-time.ts";

/** Returns the keys that have caused network traffic, with their bytes. */
async function bytesByKey(send: Send): Promise<Record<string, number>> {
  const [, list = ""] = (await send("HOTKEYS GET"))[0]!.split("by-net-bytes,");
  return Object.fromEntries(
    Array.from(list.matchAll(/([^,]+),(\d+)/g), ([, key, bytes]) => [key, Number(bytes)]),
  );
}

const sizeOf = (command: string, reply: string): number =>
  encodeRequest(command.split(" ")).length + reply.length;
const start = "HOTKEYS START METRICS 1 NET COUNT 64";

test("a follower counts the writes, transactions, scripts and blocking commands of its own clients", async () => {
  const ids = ["n1", "n2"];
  await using cluster = Object.assign(new ClusterRun(ids, {}), {
    [Symbol.asyncDispose]: () => cluster.close(),
  });
  for (const id of ids) await cluster.startNode(id, { members: ids.map(voter) });
  const leaderId = await cluster.leader();
  const serve = (id: string) => VirtualNode.start(cluster.time, {}, cluster.nodes.get(id)!.durable.member);
  await using leader = await serve(leaderId);
  await using follower = await serve(ids.find((id) => id !== leaderId)!);
  const [send, other] = [follower.connect(), leader.connect()];
  const script = "EVAL return(redis.call('incr',KEYS[1])) 1";
  const [session] = await send("SESSION OPEN 10000");
  await Promise.all([send(start), other(start)]);

  await send(`SET plain 1; GET plain; MULTI; SET queued 1; ${script} queued-script; EXEC; ${script} script`);
  await send(`SESSION ID ${session} 1 1 INCR numbered; MULTI; SET batch 1; SESSION ID ${session} 2 2 EXEC`);
  await send("ACL SETUSER joe on nopass ~joe* +@all; AUTH joe any; GET denied");
  await send(`${script} joe; SESSION ID ${(await send("SESSION OPEN 10000"))[0]} 1 1 ${script} joe-numbered`);
  const popped = send("BLPOP joe-list 0");
  await until(() => [...follower.server.clients.values()].some(({ isBlocked }) => isBlocked));
  await other("RPUSH joe-list element");
  await popped;

  assert.deepEqual(await bytesByKey(send), {
    joe: sizeOf(`${script} joe`, ":1\r\n"),
    "joe-numbered": sizeOf(`${script} joe-numbered`, ":1\r\n"),
    plain: sizeOf("SET plain 1", "+OK\r\n") + sizeOf("GET plain", "$1\r\n1\r\n"),
    queued: sizeOf("SET queued 1", "+OK\r\n"),
    "queued-script": sizeOf(`${script} queued-script`, ":1\r\n"),
    script: sizeOf(`${script} script`, ":1\r\n"),
    numbered: sizeOf("INCR numbered", ":1\r\n"),
    batch: sizeOf("SET batch 1", "*1\r\n+OK\r\n"),
    "joe-list": sizeOf("BLPOP joe-list 0", "*2\r\n$8\r\njoe-list\r\n$7\r\nelement\r\n"),
  });
  assert.deepEqual(Object.keys(await bytesByKey(other)), ["joe-list"]);
});

test("a read in time slices counts its whole reply, and a long key is truncated", async () => {
  using time = new VirtualTime();
  await using node = await VirtualNode.start(time);
  const send = node.connect();
  const count = 2 * limits.elementsAtOnce;
  const long = "k".repeat(limits.hotKeyBytesMax);
  await send(`RPUSH list${" x".repeat(count)}; ${start}; LRANGE list 0 -1; GET ${long}12`);
  assert.deepEqual(await bytesByKey(send), {
    list: sizeOf("LRANGE list 0 -1", `*${count}\r\n${"$1\r\nx\r\n".repeat(count)}`),
    [`${long}... (2 more bytes)`]: sizeOf(`GET ${long}12`, "$-1\r\n"),
  });
});

test("tracking ends after DURATION, and SAMPLE counts a share of the commands", async () => {
  using time = new VirtualTime();
  await using node = await VirtualNode.start(time);
  const send = node.connect();
  await send(`${start} DURATION 2 SAMPLE 10${"; GET a".repeat(10_000)}`);
  await sleep(time, 1_800);
  assert.match((await send("INFO hotkeys"))[0]!, /active:1/);
  await sleep(time, 400);
  assert.match((await send(`INFO hotkeys${"; GET b".repeat(1_000)}`))[0]!, /active:0/);
  const { a, ...rest } = await bytesByKey(send);
  // The bounds are ten standard deviations from the mean.
  assert.ok(Math.abs(a! / sizeOf("GET a", "$-1\r\n") - 1_000) < 300);
  assert.deepEqual(rest, {});
});

test("a pause during a fast command does not make its key hot, and commands are sampled again after STOP", async () => {
  const conversation = new Conversation(local, "calm", {});
  await conversation.open(1);
  const { clock, server } = conversation;
  const say = (line: string, times: number = 1): void =>
    void conversation.take({
      client: 0,
      sends: Buffer.concat(Array(times).fill(encodeRequest(line.split(" ")))),
    });
  say("HOTKEYS START METRICS 1 CPU");
  clock.msPerLook = 0.002;
  say("GET often", 500);
  clock.msPerLook = 4;
  say("GET interrupted");
  say("DEL slow");
  assert.deepEqual(
    server.stats.hotKeys!.byMicros!.top(3).map(([key]) => key),
    ["slow", "often", "interrupted"],
  );
  clock.msPerLook = 0;
  say("HOTKEYS STOP");
  const { looks } = clock;
  say("GET often", 500);
  assert.ok(clock.looks - looks < 100, `${clock.looks - looks} clock readings`);
});

test("KVORUM HOTKEYS needs the permissions for HOTKEYS, and GET needs all databases", async () => {
  using time = new VirtualTime();
  await using node = await VirtualNode.start(time);
  const send = node.connect();
  await send("ACL SETUSER denied on nopass +@all -hotkeys|stop; ACL SETUSER tenant on nopass +@all db=0");
  assert.deepEqual(await send(`KVORUM ${start}; KVORUM HOTKEYS nonsense; KVORUM HOTKEYS GET x`), [
    "n1,OK",
    "-ERR",
    "-ERR",
  ]);
  assert.deepEqual(await send("AUTH denied x; KVORUM HOTKEYS STOP"), ["OK", "-NOPERM"]);
  assert.deepEqual(await send("AUTH tenant x; HOTKEYS GET; KVORUM HOTKEYS GET"), [
    "OK",
    "-NOPERM",
    "-NOPERM",
  ]);
});
