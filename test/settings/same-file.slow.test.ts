import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Running, runKvorum, startKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { requireRight } from "../support/programs.ts";
import { redis } from "../support/redis-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

const redis8Path = process.env.KVORUM_TESTS_REDIS_8 ?? "";
const redis8 = requireRight(
  existsSync(redis8Path),
  "run Redis 8 without KVORUM_TESTS_REDIS_8",
  "Redis 7.0 is tested",
);

/** Starts Redis and then kvorum from one file, and asserts that `observe` sees the same at both. Returns that. */
async function compare<T>(
  lines: string,
  observe: (client: RawClient) => Promise<T>,
  program = redis.path,
): Promise<T> {
  using folder = new TemporaryFolder();
  const [path, port] = [join(folder.path, "redis.conf"), await reservePort()];
  writeFileSync(path, `bind 127.0.0.1\nport ${port}\nsave ""\n${lines.replaceAll("; ", "\n")}\n`);
  const run = async (server: Running): Promise<T> => {
    try {
      await server.sees(/Ready to accept|serves on/);
      await using client = await RawClient.connect(port);
      return await observe(client);
    } finally {
      await server.kill();
    }
  };
  const options = { directory: folder.path };
  const theirs = await run(new Running(program, [path], options));
  assert.deepEqual(await run(startKvorum(["start", "--config", path], options)), theirs);
  return theirs;
}

/** Sends commands that are separated by semicolons. The wording of errors differs between releases of Redis. */
function repliesTo(commands: string): (client: RawClient) => Promise<string[]> {
  return async (client) => {
    const replies: string[] = [];
    for (const line of commands.split(/;\s+/)) {
      const words = line.split(" ").map((word) => word.replace(/^redis\./, "return redis."));
      replies.push(`${line}: ${String(await client.call(...words)).replace(/, with args.*/, "")}`);
    }
    return replies;
  };
}

async function fill(client: RawClient, prefix: string, megabytes: number): Promise<void> {
  for (let i = 0; i < megabytes * 100; i++) await client.call("SET", prefix + i, "x".repeat(10_000));
}

test("rename-command disables, renames and swaps commands", redis, async () => {
  const renames = [
    'FLUSHALL ""',
    'failover ""',
    "CONFIG Größe",
    "incr t",
    "decr incr",
    "t decr",
    "EXEC run",
    "get read",
  ];
  await compare(
    renames.map((pair) => `rename-command ${pair}`).join("\n"),
    repliesTo(`EVAL redis.pcall('flushall') 0; SET a 5; FlushAll; GET a; READ a; READ; t a; INCR a; DECR a;
      CONFIG GET timeout; Größe GET timeout; Größe GET rename*; MULTI; INCR a; READ a; RUN; MULTI; FLUSHALL; EXEC; RUN;
      EVAL redis.call('INCR','a') 0; EVAL_RO redis.call('read','a') 0; EVAL_RO redis.pcall('get','a') 0; DBSIZE;
      COMMAND GETKEYS read a; COMMAND GETKEYSANDFLAGS READ a; COMMAND GETKEYS get a;
      ACL DRYRUN default flushall; ACL DRYRUN default read a; ACL DRYRUN default Größe GET a; Größe nonsense;
      COMMAND INFO flushall config; COMMAND LIST FILTERBY PATTERN flush*; COMMAND LIST FILTERBY PATTERN get`),
  );
});

test("stream-node-max-entries applies, and the later of an edit and CONFIG SET wins", async () => {
  using folder = new TemporaryFolder();
  const [path, port] = [join(folder.path, "redis.conf"), await reservePort()];
  for (const [lines, size, next] of [
    ['stream-node-max-entries 2\nsave ""', 2],
    ["stream-node-max-entries 3", 3, "4"],
    ["stream-node-max-entries 3", 4],
    ["stream-node-max-entries 5", 5],
    ["", 100],
  ] as const) {
    writeFileSync(path, `bind 127.0.0.1\nport ${port}\n${lines}\n`);
    const server = startKvorum(["start", "--config", path], { directory: folder.path });
    try {
      await server.sees(/serves on/);
      await using client = await RawClient.connect(port);
      const script = `redis.call('DEL', 's') for i = 1, 300 do redis.call('XADD', 's', '*', 'f', 1) end return redis.call('XINFO', 'STREAM', 's')[4]`;
      await until(async () => Number(await client.call("EVAL", script, "0")) === 300 / size);
      assert.equal(
        String(await client.call("CONFIG", "GET", "stream-node-max-entries")),
        `stream-node-max-entries,${size}`,
      );
      if (next !== undefined) await client.call("CONFIG", "SET", "stream-node-max-entries", next);
    } finally {
      await server.kill();
    }
  }
});

for (const count of [4, 256])
  test(`databases ${count} applies to all commands that name a database`, redis, async () => {
    const commands = [count, count - 1].map(
      (
        db,
      ) => `MSET a 1 b 2; MOVE a ${db}; COPY b c DB ${db}; SWAPDB 0 ${db}; EVAL redis.pcall('select',${db}) 0;
        MULTI; SELECT ${db}; INCR n; EXEC; SELECT ${db}; MGET a b c n; FLUSHALL; DBSIZE`,
    );
    await compare(`databases ${count}`, repliesTo([...commands, "CONFIG GET databases"].join("; ")));
  });

test("maxmemory limits the data, also after CONFIG SET", redis, async () => {
  const seen = await compare("maxmemory 16mb", async (client) => {
    const observe = async (): Promise<unknown[]> => {
      const info = String(await client.call("INFO", "memory"));
      const [used, max] = [/used_memory:(\d+)/, /maxmemory:(\d+)/].map((field) =>
        Number(field.exec(info)![1]),
      );
      const keys = Number(await client.call("DBSIZE"));
      return [max, Math.abs(used! / max! - 1) < 0.1, Math.abs((keys * 10_000) / max! - 0.9) < 0.15];
    };
    await fill(client, "a", 20);
    const before = await observe();
    await client.call("CONFIG", "SET", "maxmemory", "32mb");
    await fill(client, "b", 20);
    return [...before, ...(await observe())];
  });
  assert.deepEqual(seen, [2 ** 24, true, true, 2 ** 25, true, true]);
});

test("allkeys-lrm evicts keys that are read but not modified", redis8, async () => {
  const observe = async (client: RawClient): Promise<boolean[]> => {
    const keys = (prefix: string): string[] => Array.from({ length: 600 }, (_, i) => prefix + i);
    await fill(client, "old", 6);
    // The clock of Redis' eviction has a resolution of one second.
    await client.call("BLPOP", "none", "2");
    await fill(client, "new", 6);
    await client.call("TOUCH", ...keys("old"));
    await fill(client, "more", 6);
    const left = async (prefix: string): Promise<number> =>
      Number(await client.call("EXISTS", ...keys(prefix)));
    return [(await left("old")) < 500, (await left("new")) > 550];
  };
  assert.deepEqual(await compare("maxmemory 16mb; maxmemory-policy allkeys-lrm", observe, redis8Path), [
    true,
    true,
  ]);
});

test("the eviction policies are those of Redis 8", redis8, async () => {
  await compare("", repliesTo("CONFIG SET maxmemory-policy nonsense"), redis8Path);
});

test("kvorum's own maxmemory and the text protocol keep their meaning, with a warning", async (t) => {
  assert.match(
    (await runKvorum(["config", "check", "--maxmemory", "32mb"])).stderr,
    /leaves no room for data/,
  );
  const node = await SpawnedNode.start("--maxmemory", "32mb");
  t.after(() => node.kill());
  await using client = await RawClient.connect(node.port);
  client.send("GET lock\n");
  await client.line();
  client.send("SET lock Zq9 NX EX 60\nSET lock Zq9 px 5\n");
  for (let i = 0; i < 2; i++) assert.match(await client.line(), /^ERROR OOM/);
  await node.stop();
  const { stderr } = await node.running.ended;
  assert.deepEqual(stderr.match(/no room for data|--inline-protocol redis|Zq9/g), [
    "no room for data",
    "--inline-protocol redis",
  ]);
});

test("--include reads files in order, and other flags take precedence", async () => {
  using folder = new TemporaryFolder();
  writeFileSync(join(folder.path, "a.conf"), "port 1\nid a");
  writeFileSync(join(folder.path, "b.conf"), 'id b\nrename-command FLUSHDB ""');
  const words = "config check --port 7000 --include a.conf --include b.conf".split(" ");
  assert.match(
    (await runKvorum(words, { directory: folder.path })).stdout,
    /node b would listen on 127.0.0.1:7000/,
  );
  assert.match((await runKvorum(words)).stderr, /there is no file a.conf/);
});
