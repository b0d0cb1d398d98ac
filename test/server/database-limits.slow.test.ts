import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { sleep } from "../../src/platform/clock.ts";
import type { Server } from "../../src/server/server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { type Send, VirtualNode } from "../support/server/virtual-node.ts";
import { startPair } from "../support/server/virtual-pair.ts";
import { testSize } from "../support/test-size.ts";
import { until } from "../support/until.ts";
import { VirtualTime } from "../support/virtual-time.ts";

const mib = 2 ** 20;
const value = "v".repeat(4_000);
const times = (length: number, text: (i: number) => string): string =>
  Array.from({ length }, (_, i) => text(i)).join("; ");
/** Returns an EVAL command. Its source has tabs, because `Send` splits at spaces. */
const evalOf = (source: string): string => `EVAL ${source.replaceAll(" ", "\t")} 0`;
const writeLoop = (count: number, prefix = "loop"): string =>
  `for i=1,${count} do redis.call('SET','${prefix}'..i,string.rep('v',4000)) end`;

interface Scene extends AsyncDisposable {
  readonly server: Server;
  readonly time: VirtualTime;
  open(db: number): Promise<Send>;
  usedBytes(db: number): number;
}

async function start(place: string, databases: string, ...settings: string[]): Promise<Scene> {
  const stack = new AsyncDisposableStack();
  const pair = place === "memory" ? undefined : stack.use(await startPair());
  const time = pair?.cluster.time ?? stack.use(new VirtualTime());
  const node = pair?.[place as "leader" | "follower"] ?? stack.use(await VirtualNode.start(time));
  const { server } = node;
  await sleep(time, 300);
  const limits = `maxmemory-databases ${databases.replaceAll(" ", ",")}`;
  assert.deepEqual(await node.connect()(`CONFIG SET ${[limits, ...settings].join(" ")}`), ["OK"]);
  await sleep(time, 300);
  return {
    server,
    time,
    async open(db) {
      const send = node.connect();
      // The scripts of a restricted user take another path than those of "default".
      const login = place === "follower" ? "AUTH app any" : "PING";
      await send(`ACL SETUSER app on nopass ~* +@all -debug; ${login}; SELECT ${db}`);
      return send;
    },
    usedBytes: (db) => server.replica.store.bytesOf(db),
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

/** Writes keys of 4 kB in pipelines. Returns the number of each reply. */
async function fill(
  send: Send,
  prefix: string,
  count: number,
  options = "",
): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (let from = 0; from < count; from += 100)
    for (const reply of await send(times(100, (i) => `SET ${prefix}:${from + i} ${value}${options}`)))
      counts[reply] = (counts[reply] ?? 0) + 1;
  return counts;
}

function assertNear(bytes: number, limitBytes: number, share: number): void {
  assert.ok(
    Math.abs(bytes - limitBytes) <= limitBytes * share,
    `${bytes} bytes under a limit of ${limitBytes}`,
  );
}

/** A maxmemory that leaves `megabytes` for data. */
function maxmemoryFor({ server }: Scene, megabytes: number): number {
  return Math.round(server.budget.assess().countedBytes + megabytes * mib);
}

for (const place of testSize(["memory", "follower"], ["memory", "leader", "follower"]))
  describe(place, () => {
    test("a full database refuses writes until keys are deleted, and no other database notices", async () => {
      await using scene = await start(place, "1 2mb noeviction 2 2mb noeviction");
      const [other, full, sibling] = [await scene.open(0), await scene.open(1), await scene.open(2)];
      assert.deepEqual(Object.keys(await fill(full, "k", 1_000)), ["OK", "-OOM"]);
      assertNear(scene.usedBytes(1), 2 * mib, 0.01);
      assert.deepEqual(
        [await fill(other, "k", 1_000), await fill(sibling, "k", 300)],
        [{ OK: 1_000 }, { OK: 300 }],
      );
      assert.deepEqual(await full("STRLEN k:0; EXPIRE k:0 100; LPUSH l 1; LOCK ACQUIRE a 1"), [
        "4000",
        "1",
        "-OOM",
        "-OOM",
      ]);
      assert.deepEqual(await full("FUNCTION LOAD x; ACL SETUSER a"), ["-ERR", "OK"]);
      await full(times(30, (i) => `DEL k:${i}`));
      assert.deepEqual(await full("SET again 1"), ["OK"]);
    });

    test("a deleted large collection makes room at once, and so does a higher limit or none", async () => {
      await using scene = await start(place, "1 2mb noeviction");
      const send = await scene.open(1);
      for (const change of [
        "DEL list",
        "CONFIG SET maxmemory-databases 1,3mb,noeviction",
        "CONFIG SET maxmemory-databases ,",
      ]) {
        await until(async () => (await send(times(50, () => `RPUSH list ${value}`))).includes("-OOM"));
        await send(change);
        assert.deepEqual(await send("SET k v"), ["OK"], change);
      }
    });

    test("a database at its own limit evicts only its own keys, each by its policy", async () => {
      await using scene = await start(
        place,
        "0 0 allkeys-lru 1 4mb allkeys-lru 2 4mb allkeys-lfu 3 2mb volatile-ttl",
      );
      const sends = await Promise.all([0, 1, 2, 3].map(scene.open));
      await fill(sends[0]!, "k", 200);
      for (const db of [1, 2]) {
        const send = sends[db]!;
        await fill(send, "hot", 100);
        for (let round = 0; round < 15; round++) {
          for (let i = 0; i < 3; i++) await send(times(100, (n) => `STRLEN hot:${n}`));
          await sleep(scene.time, 50);
          assert.deepEqual(await fill(send, `cold${round}`, 200), { OK: 200 });
        }
        assertNear(scene.usedBytes(db), 4 * mib, 0.02);
        const kept = (await send(times(100, (n) => `EXISTS hot:${n}`))).filter((reply) => reply === "1");
        assert.ok(kept.length > 95, `database ${db} has ${kept.length} hot keys`);
      }
      const objects = (db: number): Promise<string[]> =>
        sends[db]!("SET o 1; OBJECT FREQ o; OBJECT IDLETIME o");
      assert.deepEqual(
        [await objects(1), await objects(2)],
        [
          ["OK", "-ERR", "0"],
          ["OK", "5", "-ERR"],
        ],
      );
      assert.deepEqual(await fill(sends[3]!, "ttl", 1_000, " EX 1000"), { OK: 1_000 });
      assert.ok((await fill(sends[3]!, "kept", 1_000))["-OOM"]! > 400);
      assert.deepEqual(await sends[0]!("DBSIZE"), ["200"]);
      assert.deepEqual(
        scene.server.budget.databases().map((one) => [one.db, one.evictedKeys > 0, one.isNearlyFull]),
        [
          [0, false, false],
          [1, true, false],
          [2, true, false],
          [3, true, true],
        ],
      );
    });

    for (const [policy, databases] of [
      ["noeviction", "0 0 allkeys-lru 2 0 volatile-random"],
      ["allkeys-lfu", "1 0 noeviction"],
    ] as const)
      test(`at maxmemory, sessions take their room from the caches of "${databases}"`, async () => {
        await using scene = await start(place, databases, `maxmemory-policy ${policy}`);
        const [cache, sessions, second] = await Promise.all([0, 1, 2].map(scene.open));
        await cache!(`CONFIG SET maxmemory ${maxmemoryFor(scene, 8)}`);
        const burst = await Promise.all([
          fill(sessions!, "early", 500, " EX 1000"),
          fill(cache!, "page", 3_000),
          fill(second!, "image", 3_000, " EX 1000"),
        ]);
        assert.deepEqual(burst, [{ OK: 500 }, { OK: 3_000 }, { OK: 3_000 }]);
        assert.ok(scene.usedBytes(0) > mib && scene.usedBytes(2) > mib);
        assert.equal(scene.server.evictor.canEvict, true);
        const { OK: late = 0, ...errors } = await fill(sessions!, "late", 2_000, " EX 1000");
        assert.deepEqual(Object.keys(errors), ["-OOM"]);
        assert.ok(late > 1_200);
        const sizes = await Promise.all([cache!, sessions!, second!].map((send) => send("DBSIZE")));
        assert.deepEqual(sizes.flat(), ["0", `${500 + late}`, "0"]);
        assert.equal(scene.server.evictor.canEvict, false);
      });

    test("nothing adds data to a full database from another one", async () => {
      await using scene = await start(place, "1 2mb noeviction");
      const [other, full] = [await scene.open(0), await scene.open(1)];
      await fill(full, "k", 600);
      await fill(other, "big", 1_000);
      const before = await full("DBSIZE");
      for (const [pipeline, reply] of [
        ["MOVE big:0 1", "-OOM"],
        ["COPY big:0 copy DB 1", "-OOM"],
        ["SWAPDB 0 1", "-OOM"],
        ["SWAPDB 1 0", "-OOM"],
        ["MULTI; SET mark 1; SELECT 1; SET new 1; EXEC", "-EXECABORT"],
        ["MULTI; SET mark 1; MOVE big:0 1; EXEC", "-EXECABORT"],
        ["MULTI; SET mark 1; SWAPDB 0 1; EXEC", "-EXECABORT"],
        [evalOf("redis.call('SELECT',1) redis.call('SET','new',1)"), "-OOM"],
        [evalOf("redis.call('DEL','none') redis.call('SELECT',1) redis.call('SET','new',1)"), "-OOM"],
        [evalOf("redis.call('SET','mark',1) redis.pcall('MOVE','big:0',1)"), "-OOM"],
        [evalOf("redis.call('SET','mark',1) redis.call('COPY','big:0','copy','DB',1)"), "-OOM"],
        [evalOf("redis.call('SET','mark',1) redis.call('SWAPDB',0,1)"), "-OOM"],
      ] as const) {
        assert.equal((await other(pipeline)).at(-1), reply, pipeline);
        assert.deepEqual([await full("DBSIZE"), await other("DBSIZE")], [before, ["1000"]], pipeline);
      }
      assert.deepEqual(await full("COPY k:0 out DB 2; MOVE k:1 2; SWAPDB 1 3; SET k v"), [
        "1",
        "1",
        "OK",
        "OK",
      ]);
    });

    test("no single write takes an empty database beyond its margin", async () => {
      await using scene = await start(place, "1 2mb noeviction 2 2mb allkeys-lru");
      const other = await scene.open(0);
      await other(`SET string ${"v".repeat(3 * mib)}; ${times(800, () => `RPUSH list ${value}`)}`);
      await other(
        `${times(900, () => "XADD stream * f 1")}; XADD stream * f ${"v".repeat(3 * mib)}; XADD stream * f 1`,
      );
      for (const db of [1, 2])
        for (const pipeline of [
          ...["string", "list", "stream"].flatMap((key) => [`MOVE ${key} ${db}`, `COPY ${key} c DB ${db}`]),
          `SWAPDB 0 ${db}`,
          `SELECT 3; ${times(800, (i) => `SET k${i} ${value}`)}; SWAPDB 3 ${db}`,
          `SELECT 4; ${evalOf(`${writeLoop(800)} redis.call('SWAPDB',4,${db})`)}`,
          `SELECT ${db}; SET k ${"v".repeat(3 * mib)}`,
          `SELECT ${db}; SETRANGE k ${3 * mib} v`,
          `SELECT 3; ${evalOf(writeLoop(800))}; SWAPDB 3 4; ${evalOf(`return redis.call('SWAPDB',4,${db})`)}`,
          `SELECT ${db}; BF.RESERVE filter 0.01 10000000`,
          `SELECT ${db}; ${evalOf(writeLoop(800))}`,
          `SELECT ${db}; MULTI; ${times(800, (i) => `SET k${i} ${value}`)}; EXEC`,
          `SELECT ${db}; MULTI; ${times(8, (i) => `SETRANGE k${i} 500000 v`)}; EXEC`,
        ]) {
          const send = await scene.open(0);
          assert.match((await send(pipeline)).at(-1)!, /^-(OOM|EXECABORT)/, pipeline.slice(0, 60));
          assert.deepEqual(await send(`SELECT ${db}; DBSIZE; SELECT 3; FLUSHDB; SELECT 4; FLUSHDB`), [
            "OK",
            "0",
            "OK",
            "OK",
            "OK",
            "OK",
          ]);
        }
    });

    test("a command that multiplies stored data is rolled back at the margin, and executed if its result fits", async () => {
      await using scene = await start(place, "1 2mb noeviction");
      const send = await scene.open(1);
      await send(
        `JSON.SET j $ [${Array(2_000).fill(0)}]; SET v1 ${value}; RPUSH l ${Array(2_000).fill(1).join(" ")}`,
      );
      const usedBytes = scene.usedBytes(1);
      assert.deepEqual(await send(`JSON.SET j $[*] "${value}"; SORT l BY nosort GET v* STORE d`), [
        "-OOM",
        "-OOM",
      ]);
      assert.equal(scene.usedBytes(1), usedBytes);
      const small = `JSON.SET j $[0:9] "${value}"; SORT l BY nosort LIMIT 0 9 GET v* STORE d; SETRANGE k ${mib} v`;
      assert.deepEqual(await send(small), ["OK", "9", `${mib + 1}`]);
    });

    test("a script is charged only for the entries that a capped stream keeps", async () => {
      await using scene = await start(place, "1 2mb noeviction");
      const send = await scene.open(1);
      const adding = (cap: string): string =>
        evalOf(
          `for i=1,1500 do redis.call('XADD','s','MAXLEN',${cap},'*','f',string.rep('v',4000)) end return 1`,
        );
      assert.deepEqual(await send(["10", "'~',10", "1000"].map(adding).join("; ")), ["1", "1", "-OOM"]);
    });

    test("a volatile policy gives a script no room for keys that have no TTL", async () => {
      await using scene = await start(place, "1 2mb volatile-lru");
      const send = await scene.open(1);
      await send(`SET kept ${"v".repeat(1_800_000)}; ${times(200, (i) => `SET k${i} v EX 1000`)}`);
      assert.deepEqual(await send(evalOf(writeLoop(400))), ["-OOM"]);
    });

    test("a write that replaces the data of a database fits", async () => {
      await using scene = await start(place, "1 2mb noeviction 2 2mb allkeys-lru");
      const [send, cache] = [await scene.open(1), await scene.open(2)];
      const large = "v".repeat(1.9 * mib);
      assert.deepEqual(await send(`SET k ${large}`), ["OK"]);
      assert.deepEqual(await send(`SET k ${large}`), ["OK"]);
      assert.deepEqual(await send(evalOf(`redis.call('FLUSHDB') ${writeLoop(400)} return 1`)), ["1"]);
      assert.deepEqual(await send(evalOf(`${writeLoop(400)} return 1`)), ["1"]);
      await fill(cache, "k", 600);
      assert.deepEqual(await cache(`SET k ${large}`), ["OK"]);
      await until(() => scene.usedBytes(2) <= 2 * mib);
    });

    for (const [name, command] of [
      [
        "scripts that write after a deletion",
        (i: number) => evalOf(`redis.call('DEL','none') ${writeLoop(5, `s${i}:`)}`),
      ],
      [
        "small scripts with allow-oom",
        (i: number) => `${evalOf("#!lua flags=allow-oom\nredis.call('SET',ARGV[1],ARGV[2])")} k${i} ${value}`,
      ],
      [
        "scripts of another database",
        (i: number) => `SELECT 0; ${evalOf(`redis.call('SELECT',1) ${writeLoop(5, `s${i}:`)}`)}`,
      ],
      ["moves", (i: number) => `SELECT 0; SET k${i} ${value}; MOVE k${i} 1`],
      ["copies", (i: number) => `SET source ${value}; COPY source k${i}`],
      ["sparse strings", (i: number) => `SETRANGE k${i} 50000 v`],
    ] as const)
      for (const policy of ["noeviction", "allkeys-random"])
        test(`concurrent ${name} stay within the margin under ${policy}`, async () => {
          await using scene = await start(place, `1 2mb ${policy}`);
          const replies = await Promise.all(
            [0, 1, 2, 3].map(async (client) =>
              (await scene.open(1))(times(250, (i) => command(1_000 * client + i))),
            ),
          );
          if (policy !== "noeviction") await until(() => scene.usedBytes(1) <= 2 * mib);
          else assert.ok(replies.flat().includes("-OOM"));
          if (policy !== "noeviction" && !name.includes("another"))
            assert.ok(!replies.flat().includes("-OOM"));
          assert.ok(
            scene.usedBytes(1) > 1.8 * mib && scene.usedBytes(1) < 2.7 * mib,
            `${scene.usedBytes(1)}`,
          );
        });

    test("a database far above a lowered limit can still be drained by scripts and consumers", async () => {
      await using scene = await start(place, "1 0 noeviction");
      const send = await scene.open(1);
      await send(`XGROUP CREATE jobs g 0 MKSTREAM; ${times(1_000, () => `XADD jobs * f ${value}`)}`);
      await send("CONFIG SET maxmemory-databases 1,1mb,noeviction");
      const claim = "return #redis.call('XREADGROUP','GROUP','g','c','STREAMS','jobs','>')[1][2]";
      const finish = "redis.call('XTRIM','jobs','MAXLEN',999) return redis.call('HSET','results','a',1)";
      const add = "return redis.call('XADD','jobs','*','f',1)";
      assert.deepEqual(await send([claim, finish, add, `#!lua\n${finish}`].map(evalOf).join("; ")), [
        "1000",
        "1",
        "-OOM",
        "-OOM",
      ]);
    });

    test("the search indexes of database 0 count toward its limit", async () => {
      await using scene = await start(place, "0 4mb noeviction");
      const send = await scene.open(0);
      await send("FT.CREATE i SCHEMA t TEXT");
      let count = 0;
      const words = (): string => Array.from({ length: 100 }, () => `w${count++}`).join(",");
      await until(async () => (await send(times(20, () => `HSET h${count} t ${words()}`))).includes("-OOM"));
      assert.ok(scene.server.replica.store.indexes.residentBytes > 2 * mib);
      assertNear(scene.usedBytes(0), 4 * mib, 0.1);
      assert.deepEqual(await send("FT.DROPINDEX i"), ["OK"]);
      await until(async () => (await send("SET k v"))[0] === "OK");
    });
  });

test("CONFIG SET reaches all members, and a follower evicts only from the caches of its leader", async () => {
  await using pair = await startPair();
  const { leader, follower, cluster } = pair;
  const [atLeader, atFollower] = [leader.connect(), follower.connect()];
  await sleep(cluster.time, 300);
  await atFollower("CONFIG SET maxmemory-databases 1,1mb,noeviction");
  assert.deepEqual(await atLeader("CONFIG GET maxmemory-databases"), [
    "maxmemory-databases,1 1048576 noeviction",
  ]);

  const entries = (...policies: string[]) => policies.map((policy, db) => ({ db, limitBytes: mib, policy }));
  for (const [{ server }, maxmemoryDatabases] of [
    [leader, entries("allkeys-lru", "noeviction")],
    [follower, entries("allkeys-lru", "allkeys-lru")],
  ] as const) {
    // As after a restart with a changed configuration file.
    Object.assign(server.settings.initial, { maxmemoryDatabases });
    Object.assign(server.parts, { nodeId: server === leader.server ? "a" : "b" });
  }
  await sleep(cluster.time, 3_000);
  assert.deepEqual(await fill(atFollower, "k", 500), { OK: 500 });
  await atFollower("SELECT 1");
  assert.deepEqual(Object.keys(await fill(atFollower, "k", 500)), ["OK", "-OOM"]);
  assert.equal(follower.server.replica.store.eviction.evictedKeys[1], 0);
});

test("SWAPDB between an LRU and an LFU database discards their statistics, and a new policy only its own", async () => {
  await using scene = await start("memory", "0 0 allkeys-lru 1 0 allkeys-lfu");
  const send = await scene.open(0);
  await send("SET a 1; SELECT 1; SET b 1; GET b; SELECT 0");
  await sleep(scene.time, 5_000);
  await send("GET a");
  await sleep(scene.time, 2_100);
  await send("CONFIG SET maxmemory-databases 0,0,allkeys-lru,1,0,allkeys-lfu,2,0,volatile-lru");
  assert.deepEqual(await send("OBJECT IDLETIME a; SELECT 1; OBJECT FREQ b"), ["2", "OK", "6"]);
  assert.deepEqual(await send("SWAPDB 0 1; OBJECT FREQ a"), ["OK", "5"]);
});

test("errors name the database, or the fault in the setting", async () => {
  await using live = await LiveServer.start();
  using client = await RawClient.connect(live.port);
  const set = async (text: string): Promise<string> =>
    String(await client.call("CONFIG", "SET", "maxmemory-databases", text));
  for (const [text, reason] of [
    ["1 1mb", "groups of DATABASE BYTES POLICY"],
    ["256 1mb noeviction", "a database must be a whole number from 0 to 255"],
    ["1 lots noeviction", "the limit of database 1 must be"],
    ["1 1mb lru", "the policy of database 1 must be one of volatile-lru"],
    ["1 1mb noeviction 1 0 allkeys-lru", "database 1 is listed twice"],
  ] as const)
    assert.ok((await set(text)).includes(reason), text);
  assert.equal(await set("7 1 NoEviction 0 0 allkeys-lru"), "OK");
  assert.match(
    String(await client.call("CONFIG", "GET", "maxmemory-databases")),
    /0 0 allkeys-lru 7 1 noeviction/,
  );
  await client.pipeline([
    ["SET", "k", "v"],
    ["SELECT", 7],
    ["SET", "first", "v"],
  ]);
  const replies = await client.pipeline([
    ["SET", "k", "v"],
    ["EVAL", "redis.call('SET', 'k', 'v')", 0],
    ["SELECT", 0],
    ["MOVE", "k", 7],
  ]);
  for (const reply of replies.toSpliced(2, 1))
    assert.match(String(reply), /^-OOM command not allowed because database 7 would exceed its limit/);
});
