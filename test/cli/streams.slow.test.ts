import assert from "node:assert/strict";
import { test } from "node:test";
import { runKvorum, startAtTerminal, startKvorum } from "../support/command-line.ts";
import { requireProgram } from "../support/programs.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";

/** SUBSCRIBE, its variants and MONITOR: as single commands, from a pipe and in the interactive shell. */

const script = requireProgram("script");

const servers = [
  ["kvorum", {}, () => SpawnedNode.start()],
  ["Redis", redis, () => startRedis()],
  ["Redis without RESP3", redis, () => startRedis("--rename-command", "HELLO", "")],
] as const;

for (const [name, needs, start] of servers) {
  test(`${name}: a single command prints messages until the connection is lost`, needs, async () => {
    const server = await start();
    const at = ["-c", `redis://127.0.0.1:${server.port}`];
    const subscriber = startKvorum(["call", "psubscribe", "a*", "b*", "--json", ...at]);
    const monitor = startKvorum(["cli", "monitor", ...at]);
    try {
      await subscriber.sees(/^\["psubscribe","a\*",1\]\n\["psubscribe","b\*",2\]\n$/);
      await monitor.sees(/^OK\n/);
      using client = await RawClient.connect(server.port);
      await client.call("PUBLISH", "b1", Buffer.from([255]));
      await subscriber.sees(/\n\["pmessage","b\*","b1",\{"base64":"\/w=="\}\]\n$/);
      await monitor.sees(/^[\d.]+ \[0 127\.0\.0\.1:\d+\] "publish" "b1" "\\xff"$/im);
    } finally {
      await server[Symbol.asyncDispose]();
    }
    for (const { code, stderr } of await Promise.all([subscriber.ended, monitor.ended])) {
      assert.equal(code, 1);
      assert.match(stderr, /^kvorum: .*connection.*\n$/);
    }
  });

  test(`${name}: piped commands end with their last subscription`, needs, async () => {
    await using server = await start();
    const input =
      "SUBSCRIBE\nSUBSCRIBE a b\nSSUBSCRIBE a\nUNSUBSCRIBE\nECHO x\nSUNSUBSCRIBE a\nPUNSUBSCRIBE\n";
    const { code, stdout } = await runKvorum(["cli", "--json", "-c", `${server.port}`], { input });
    const [error, ...replies] = stdout.trimEnd().split("\n");
    assert.match(error!, /wrong number of arguments/);
    assert.deepEqual(
      replies.map((line) => [JSON.parse(line)].flat()[0]),
      [
        "subscribe",
        "subscribe",
        "ssubscribe",
        "unsubscribe",
        "unsubscribe",
        "x",
        "sunsubscribe",
        "punsubscribe",
      ],
    );
    assert.equal(code, 1);
  });
}

test("a subscription has the permissions of the current user, and continues after the end of the input", async () => {
  await using node = await SpawnedNode.start();
  using client = await RawClient.connect(node.port);
  await client.call("ACL", "SETUSER", "ann", "on", ">secret", "&news", "+subscribe");
  const denied = await runKvorum(["call", "monitor", "-c", `redis://ann:secret@127.0.0.1:${node.port}`]);
  assert.deepEqual([denied.code, denied.stdout], [1, ""]);
  assert.match(denied.stderr, /^kvorum: NOPERM/);
  const running = startKvorum(["cli", "-c", `${node.port}`]);
  running.process.stdin!.end("AUTH ann secret\nSUBSCRIBE other\nSUBSCRIBE news\n");
  await running.sees(/^OK\nNOPERM .*\nsubscribe\nnews\n1\n$/);
  await client.call("PUBLISH", "news", "hello");
  await running.sees(/\nmessage\nnews\nhello\n$/);
  running.process.kill("SIGINT");
  await running.ended;
});

test("the shell prints messages above its prompt, and Ctrl-C stops them", script, async () => {
  await using node = await SpawnedNode.start();
  const shell = startAtTerminal(script.path, ["cli", "-c", `redis://127.0.0.1:${node.port}/2`], {});
  await shell.sees(/\[2\]> $/);
  await shell.type("subscribe news\r", /1\) "subscribe".*Reading messages.*\[2\]\(subscribed\)> $/s);
  await shell.type('publish news "\\x1b[2J"\r', /1\) "message"\s+2\) "news"\s+3\) "\\x1b\[2J"/);
  await shell.type("unsubscribe\r", /1\) "unsubscribe".*\[2\]> $/s);
  await shell.type("monitor\r", /\nOK\s.*\(monitor\)> $/s);
  await shell.type("monitor\rset a 1\r", /\[2 127\.0\.0\.1:\d+\] "set" "a" "1"/i);
  await shell.sees(/\nOK\s.*\(monitor\)> $/s);
  await shell.type("\x03", /stopped reading messages\s+\S+\[2\]> $/);
  await shell.type("multi\rsubscribe news\r", /SUBSCRIBE cannot be used in a transaction.*\(TX\)> $/s);
  await shell.type("discard\rsubscribe news\r", /\(subscribed\)> $/);
  shell.process.stdin!.write("\x04");
  assert.equal((await shell.ended).code, 0);
});
