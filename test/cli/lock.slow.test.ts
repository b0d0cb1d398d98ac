import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { type Running, startKvorum } from "../support/command-line.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";

/** `kvorum watch`, `kvorum lock` and `kvorum lease`. */
let node: SpawnedNode;
let client: RawClient;

before(async () => {
  node = await SpawnedNode.start("--loglevel", "error");
  client = await RawClient.connect(node.port);
});

after(async () => {
  client[Symbol.dispose]();
  await node[Symbol.asyncDispose]();
});

function kvorum(...args: string[]): Running {
  return startKvorum(args, { environment: { KVORUM_CONNECT: `127.0.0.1:${node.port}` } });
}

function script(text: string): string[] {
  return ["--", process.execPath, "-e", text];
}

test("watch prints changes", async () => {
  await client.call("SET", "flags/a", "on");
  const watch = kvorum("watch", "flags/", "--initial");
  await watch.sees(/set flags\/a on\n/);
  await client.call("DEL", "flags/a");
  await watch.sees(/delete flags\/a\n/);
  await client.call("CLIENT", "KILL", "TYPE", "normal");
  await client.call("HSET", "flags/b", "a", "1");
  await watch.sees(/set flags\/b \(hash\)\n/);
  watch.process.kill("SIGINT");
  assert.match((await watch.ended).stderr, /^kvorum: the watch is interrupted/);
});

test("lock runs one command at a time, and passes its exit code on", async () => {
  const first = kvorum(
    "lock",
    "job",
    ...script(
      "console.log(process.env.KVORUM_LOCK_TOKEN); process.stdin.on('end', () => process.exit(7)).resume()",
    ),
  );
  await first.sees(/\d+\n/);
  const second = await kvorum("lock", "job", "--wait", "0", ...script("")).ended;
  assert.deepEqual([second.code, second.stderr], [1, "kvorum: the lock job is held by another client\n"]);
  first.process.stdin!.end();
  assert.equal((await first.ended).code, 7);
  assert.equal((await kvorum("lock", "job", "--wait", "0", ...script("")).ended).code, 0);
});

test("lock ends its command when the lock is lost", async () => {
  const lock = kvorum(
    "lock",
    "lost",
    "--ttl",
    "1",
    ...script("console.log('runs'); setInterval(() => {}, 1000)"),
  );
  await lock.sees(/runs/);
  const keys = (await client.call("RANGE", "PREFIX", "lost/", "KEYSONLY")) as string[];
  await client.call("LEASE", "REVOKE", String(Number.parseInt(keys[0]!.slice("lost/".length), 16)));
  const { code, stderr } = await lock.ended;
  assert.equal(code, 1);
  assert.match(stderr, /was terminated: the lease has ended/);
});

test("lease keeps a key for as long as a command runs", async () => {
  const lease = kvorum(
    "lease",
    "workers/7",
    "here",
    ...script("console.log('runs'); process.stdin.resume()"),
  );
  await lease.sees(/runs/);
  assert.equal(await client.call("GET", "workers/7"), "here");
  lease.process.stdin!.end();
  assert.equal((await lease.ended).code, 0);
  assert.equal(await client.call("GET", "workers/7"), null);
});

test("call takes a command that blocks", async () => {
  await client.call("RPUSH", "jobs", "first");
  assert.equal((await kvorum("call", "BLPOP", "jobs", "0").ended).stdout, "jobs\nfirst\n");
});

test("a job's options are not parsed as kvorum's", async () => {
  const job = ["sh", "-c", 'printf "%s\\n" "$*"', "sh", "-n", "3", "-h", "x", "--version", "--", "y"];
  for (const words of [
    ["lock", "own", "--wait", "0"],
    ["lease", "--ttl", "5", "own", "-1"],
  ])
    assert.equal((await kvorum(...words, ...job).ended).stdout, "-n 3 -h x --version -- y\n");
});

test("variables and -h name the server", async () => {
  const port = String(node.port);
  const run = (...args: string[]): Running["ended"] => startKvorum(args, { environment }).ended;
  const environment = { KVORUM_PORT: "tcp://127.0.0.1:1", KVORUM_DB: "4" };
  assert.equal((await run("set", "k", "v", "-h", "127.0.0.1", "-p", port)).stdout, "OK\n");
  assert.match(String(await client.call("INFO", "keyspace")), /db4:keys=1/);
  assert.equal((await run("-h", "127.0.0.1", "-p", port, "ping")).code, 2);
  assert.match((await run("get", "-h")).stdout, /^Usage/);
});
