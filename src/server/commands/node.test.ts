import assert from "node:assert/strict";
import { test } from "node:test";
import { LiveServer } from "../../../test/support/server/live-server.ts";
import { RawClient } from "../../../test/support/server/raw-client.ts";
import { converse, testBesideRedis } from "../../../test/support/server-harness.ts";
import { commands } from "../../protocol/commands/table.ts";
import { localHandlers } from "./index.ts";

testBesideRedis({
  "PFSELFTEST takes no argument": ["pfselftest x"],
  "ROLE, and WAIT for nobody": [
    "role",
    "role x",
    "wait",
    "wait a b",
    "wait 0 -1",
    "wait 1 x",
    "wait 0 1.5",
    "wait 99999999999999999999 1",
    "wait 0 9223372036854775808",
    "wait -1 0",
    "wait 0 0",
    "wait 0 9223372036854775807",
    "time x",
    "lastsave x",
  ],
  "SHUTDOWN refuses": [
    "shutdown nonsense",
    "shutdown nosave save",
    "shutdown abort",
    "shutdown ABORT abort",
    "shutdown abort now",
    "shutdown nosave nonsense",
    "ping",
  ],
});

test("TIME returns seconds and microseconds, and LASTSAVE the node's start time", async () => {
  const before = Date.now();
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  const saved = (await client.call("lastsave")) as number;
  const [seconds, micros] = ((await client.call("time")) as string[]).map(Number) as [number, number];
  assert.ok(saved >= Math.floor(before / 1000) && saved <= seconds);
  const nowMs = seconds * 1000 + micros / 1000;
  assert.ok(nowMs >= before && nowMs <= Date.now(), String(nowMs));
});

test("WAITAOF replies as Redis 7.2 does without an append-only file", async () => {
  await using node = await LiveServer.start();
  const cases: readonly (readonly [string, string])[] = [
    ["0 0 0", "*2\r\n:0\r\n:0\r\n"],
    ["0 5 100", "*2\r\n:0\r\n:0\r\n"],
    ["1 0 0", "-ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.\r\n"],
    ["2 0 0", "-ERR value is out of range, value must between 0 and 1\r\n"],
    ["x 0 0", "-ERR value is not an integer or out of range\r\n"],
    ["0 -1 0", "-ERR value is out of range, must be positive\r\n"],
    ["0 x 0", "-ERR value is not an integer or out of range\r\n"],
    ["0 0 -1", "-ERR timeout is negative\r\n"],
    ["0 0 x", "-ERR timeout is not an integer or out of range\r\n"],
    ["0 0", "-ERR wrong number of arguments for 'waitaof' command\r\n"],
  ];
  const transcript = await converse(
    node.port,
    cases.map(([words]) => `waitaof ${words}`),
  );
  assert.equal(transcript, `${cases.map(([, reply]) => reply).join("")}+OK\r\n`);
});

for (const words of ["", "nosave", "NOSAVE NOW FORCE", "save force", "safe"]) {
  test(`SHUTDOWN ${words} stops the node without a reply, and other clients get their replies`, async () => {
    await using node = await LiveServer.start();
    using other = await RawClient.connect(node.port);
    assert.equal(await other.call("set", "k", "v"), "OK");
    assert.equal(await converse(node.port, ["ping", `shutdown ${words}`, "ping"]), "+PONG\r\n");
    assert.deepEqual((await other.rest()).replies, []);
    await assert.rejects(RawClient.connect(node.port), { code: "ECONNREFUSED" });
  });
}

test("SHUTDOWN SAVE is rejected on a node without a disk", async () => {
  await using node = await LiveServer.start();
  assert.equal(
    await converse(node.port, ["shutdown save", "ping"]),
    "-ERR there is no disk to save to: SHUTDOWN NOSAVE stops without saving\r\n+PONG\r\n+OK\r\n",
  );
});

test("every command that a connection executes has a handler, and every handler has a definition", () => {
  const containers = commands.filter(({ children }) => children.length > 0 && children[0]!.arity !== 1);
  const wanted = commands
    .filter(({ route }) => route === "local" || route === "transaction")
    .filter((command) => !containers.includes(command) || command.arity === -1)
    .map(({ fullName }) => fullName);
  assert.deepEqual(Object.keys(localHandlers).sort(), wanted.sort());
});

test("HELP of every container lists its subcommands", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  for (const { name, children } of commands.filter((command) => command.children.length > 0)) {
    const reply = await client.call(name, "help");
    // Like Redis without cluster support, a node that has always been alone refuses this too.
    if (name === "cluster") assert.equal(reply, "-ERR This instance has cluster support disabled");
    if (name === "cluster") continue;
    const lines = (reply as string[]).filter((line) => !line.startsWith(" "));
    for (const child of children) {
      assert.equal(
        lines.some((line) => line.split(" ")[0] === child.name.toUpperCase()),
        child.isInternal !== true,
        `${name} ${child.name}`,
      );
    }
  }
});

test("SAVE and BGSAVE report that an in-memory node has no disk", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  for (const words of [["save"], ["bgsave"], ["bgsave", "schedule"]]) {
    assert.match(String(await client.call(...words)), /^-ERR there is no disk to save to/);
  }
  assert.equal(await client.call("bgsave", "now"), "-ERR syntax error");
});

test("PFSELFTEST finds no fault, and leaves no key", async () => {
  await using node = await LiveServer.start();
  assert.equal(await converse(node.port, ["pfselftest", "dbsize"]), "+OK\r\n:0\r\n+OK\r\n");
});
