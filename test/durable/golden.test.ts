import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { limits } from "../../src/base/limits.ts";
import { Engine } from "../../src/engine/engine.ts";
import { loadChunk } from "../../src/engine/snapshot/chunk.ts";
import { addHistoryRows } from "../../src/engine/snapshot/history-rows.ts";
import { SnapshotImage } from "../../src/engine/snapshot/image.ts";
import { Rows, Tables, tables as tableNumbers } from "../../src/engine/state/tables/tables.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { readSnapshotFile } from "../../src/log/snapshots/snapshot-file.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { dump } from "../support/engine/dump.ts";
import { DurableRun, MortalClock } from "../support/replica/durable-run.ts";
import { repeatWhile, until } from "../support/until.ts";

/**
 * Complete data directories as nodes left them, with the state that they held. They pin the meaning of logged
 * commands and the layout of records in a snapshot. Every later version must reach the same state. A folder
 * is named after the engine version of its node. To create one, run
 *
 *     KVORUM_WRITE_GOLDEN=node-6 npm test -- durable/golden
 *
 * Regenerate the newest one only while no release has its engine version. Never change the others.
 * A folder whose name ends in `-released` was written by the release itself, and also has `writeFragileEntries`.
 */
const root = join(import.meta.dirname, "../../../test/durable/golden");
const stateFile = "state.json";

/** An integer in Protocol Buffers encoding. */
function varint(value: number): number[] {
  return value < 128 ? [value] : [(value % 128) + 128, ...varint(Math.floor(value / 128))];
}

function numbered(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `element ${i}`);
}

/** Stores the number of subscribers that the `KVORUM SUBSCRIBERS` of its transaction has selected. */
function storeReceivers(key: string, ...counts: string[]): (string | Buffer)[] {
  const script = "redis.call('set', KEYS[1], redis.call('publish', 'news', ''))";
  return [
    ...["EXEC", "0"],
    ...["0", encodeRequest(["KVORUM", "SUBSCRIBERS", "1", ...counts])],
    ...["0", encodeRequest(["EVAL", script, "1", key])],
  ];
}

/** Records of every kind: [database, arguments]. */
const inSnapshot: readonly (readonly [number, readonly (string | Buffer)[]])[] = [
  [0, ["SET", "plain", "v"]],
  [0, ["SET", Buffer.from([0, 255, 10, 13]), Buffer.from([0, 1, 2, 254, 255])]],
  [0, ["SET", "empty", ""]],
  [0, ["SET", "mortal", "v", "PXAT", "4000000000000"]],
  [0, ["SET", "mortal with history", "1", "PXAT", "4000000000001"]],
  [0, ["INCR", "mortal with history"]],
  [0, ["APPEND", "edited", "abc"]],
  [0, ["SETRANGE", "edited", "5", "xyz"]],
  [15, ["MSET", "a", "1", "b", "2", "c", "3"]],
  [15, ["SET", "large", "x".repeat(2_000)]],
  [1, ["HSET", "small hash", "a", "1", "b", "2"]],
  [1, ["HSET", "large hash", ...numbered(600).flatMap((field) => [field, "v"])]],
  [1, ["RPUSH", "small list", "a", "b", "c"]],
  [1, ["RPUSH", "large list", ...numbered(600)]],
  [1, ["SADD", "small set", "a", "b"]],
  [1, ["SADD", "large set", ...numbered(600)]],
  [1, ["ZADD", "small sorted set", "1", "a", "-inf", "b"]],
  [1, ["ZADD", "large sorted set", ...numbered(600).flatMap((member, i) => [String(i / 2), member])]],
  [1, ["SETRANGE", "large bitmap", "500000000", "x".repeat(5_000)]],
  [1, ["SETBIT", "large bitmap", "7", "1"]],
  [0, ["KVORUM", "CONFIGURE", "n9", "40", ""]],
  [33, ["SET", "high database", "v"]],
  [0, storeReceivers("receivers", "0", "news", "2")],
  [0, ["ETCD", "KEEP", ""]],
  [0, ["ETCD", "LEASEGRANT", Buffer.from([8, ...varint(2_000_000_000), 16, 7])]],
  [0, ["ETCD", "LEASECOPY", Buffer.from([8, ...varint(2_000_000_000), 16, 8, 24, ...varint(1_000_000_000)])]],
  [0, ["ETCD", "PUT", Buffer.concat([Buffer.from("\n\x06leased\x12\x01v"), Buffer.from([24, 7])])]],
  [0, ["SET", "leased twice", "before"]],
  [0, ["SET", "leased twice", "behind"]],
  [
    0,
    [
      "JSON.SET",
      "document",
      "$",
      JSON.stringify({ n: 1, all: [0.5, true, false, null, "é\n"], long: numbered(30) }),
    ],
  ],
  [0, ["JSON.SET", "document", "$.text", JSON.stringify("x".repeat(1_300))]],
  [0, ["JSON.MSET", "document", "$.all[0]", "0.25", "document", "$.added", "[]"]],
  [0, "FT.CREATE documents ON JSON PREFIX 1 doc STOPWORDS 0 SCHEMA $.n AS n NUMERIC SORTABLE".split(" ")],
  [0, "FT.CREATE dropped PREFIX 1 indexed: SCHEMA n NUMERIC".split(" ")],
  [0, "FT.ALIASADD current dropped".split(" ")],
  [0, "FT.ALIASADD removed documents".split(" ")],
  [0, ["HSET", "indexed:valid", "n", "1"]],
  [0, ["HSET", "indexed:invalid", "n", "one"]],
  [0, ["BF.INSERT", "filter", "CAPACITY", "2", "EXPANSION", "2000", "ITEMS", "a", "b", "c"]],
  [0, ["KVORUM", "USER", "tenant", "on", "~*", "+@all", "db=4,5", "(resetdbs +ping)"]],
];
/** Commands from a client of another member that has not got its reply yet. */
const waiting: readonly (readonly string[])[] = [
  ["KVORUM", "WAIT", "n9", "0", "BLPOP", "awaited", "awaited, too", "0"],
  ["KVORUM", "WAIT", "n9", "4000000000000", "BZPOPMIN", "awaited", "1"],
];
const inLog: readonly (readonly [number, readonly (string | Buffer)[]])[] = [
  [0, ["GETDEL", "plain"]],
  [0, ["RENAME", "mortal", "renamed"]],
  [0, ["PERSIST", "mortal with history"]],
  [0, ["SETRANGE", "empty", "9", "z"]],
  [15, ["COPY", "a", "copied", "DB", "3"]],
  [15, ["DEL", "b"]],
  [1, ["HDEL", "large hash", "element 7", "element 8"]],
  [1, ["LPOP", "large list", "2"]],
  [1, ["SMOVE", "large set", "small set", "element 9"]],
  [1, ["ZINCRBY", "large sorted set", "1000", "element 1"]],
  [1, ["BITFIELD", "large bitmap", "INCRBY", "u8", "0", "2", "SET", "u8", "4294967288", "1"]],
  [0, ["JSON.NUMINCRBY", "document", "$.n", "9007199254740992"]],
  [0, ["JSON.DEL", "document", "$.long[?(@ =~ '2$')]"]],
  [0, ["BF.MADD", "filter", "c", "d"]],
  [0, ["BF.ADD", "small filter", "a"]],
  [0, "FT.ALIASUPDATE current documents".split(" ")],
  [0, "FT.ALIASDEL removed".split(" ")],
  [0, "FT.ALTER current SCHEMA ADD $.v VECTOR FLAT 6 TYPE FLOAT64 DIM 2 DISTANCE_METRIC L2".split(" ")],
  [0, ["FT.DROPINDEX", "dropped", "DD"]],
  [0, "FT.CREATE texts SCHEMA t TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2".split(" ")],
  [33, ["COPY", "high database", "copied", "DB", "16"]],
  [0, storeReceivers("receivers with a pattern", "1", "n*", "3")],
  [
    15,
    [
      "EXEC",
      "0",
      "15",
      "*2\r\n$4\r\nINCR\r\n$1\r\na\r\n",
      "15",
      "*3\r\n$6\r\nINCRBY\r\n$1\r\nc\r\n$2\r\n40\r\n",
    ],
  ],
  [
    15,
    [
      ...["EXEC", "0"],
      ...["15", "*5\r\n$2\r\nIF\r\n$1\r\na\r\n$6\r\nNUMBER\r\n$1\r\n>\r\n$1\r\n9\r\n"],
      ...["15", "*2\r\n$3\r\nDEL\r\n$1\r\na\r\n"],
      ...["15", "*1\r\n$4\r\nELSE\r\n", "15", "*3\r\n$3\r\nSET\r\n$6\r\nchosen\r\n$1\r\nv\r\n"],
    ],
  ],
  [4, ["KVORUM", "AS", "tenant", "EVAL", "redis.call('set', 'denial', redis.pcall('select', 0).err)", "0"]],
  [7, ["INCRBYFLOAT", "float", "0.1"]],
  [7, ["SET", "due", "v", "PX", "1"]],
];
/** Exceeds the work limit of a transaction. Since engine version 3 it changes nothing. */
const tooMuchWork: readonly string[] = [
  ...["EXEC", "0"],
  ...["15", "*3\r\n$3\r\nSET\r\n$6\r\nundone\r\n$1\r\nv\r\n"],
  ...Array.from({ length: 3 }, () => ["15", "*3\r\n$3\r\nLCS\r\n$5\r\nlarge\r\n$5\r\nlarge\r\n"]).flat(),
];

/**
 * Large collections are stored in trees of many records, so their elements are compared instead of their
 * bytes.
 */
const large: readonly (readonly string[])[] = [
  ["HGETALL", "large hash"],
  ["SMEMBERS", "large set"],
  ["LRANGE", "large list", "0", "-1"],
  ["ZRANGE", "large sorted set", "0", "-1", "WITHSCORES"],
];
const bitmapReads: readonly (readonly string[])[] = [
  ["STRLEN"],
  ["BITCOUNT"],
  ["BITPOS", "1", "1"],
  ["BITFIELD_RO", "GET", "u8", "0", "GET", "u16", "4000039992", "GET", "u8", "4294967288"],
];
const hasOwnOrder: ReadonlySet<string> = new Set(["LRANGE", "ZRANGE"]);

async function stateOf(run: DurableRun): Promise<string[]> {
  const state = dump(run.engine).filter(
    (line) => !/^(?:1 large|0 offered \w+ stream|0 once|0 (?:small )?filter) /.test(line),
  );
  const client = run.client();
  client.db = 1;
  for (const words of large) {
    const lines = (await client.call(...words)).split("\r\n");
    const elements = lines.filter((line) => !/^(?:[*$]\d+)?$/.test(line));
    if (elements.length > 0)
      state.push(`${words[1]} ${(hasOwnOrder.has(words[0]!) ? elements : elements.sort()).join(" ")}`);
  }
  if ((await client.call("EXISTS", "large bitmap")) === ":1\r\n")
    for (const [name, ...args] of bitmapReads)
      state.push(`large bitmap ${name} ${await client.call(name!, "large bitmap", ...args)}`);
  client.db = 0;
  if ((await client.call("EXISTS", "document")) === ":1\r\n")
    state.push(await client.call("JSON.GET", "document"));
  if ((await client.call("EXISTS", "filter")) === ":1\r\n")
    state.push(
      await client.call("BF.INFO", "filter"),
      await client.call("BF.MEXISTS", "filter", ..."abcde"),
      await client.call("DUMP", "small filter"),
    );
  for (const key of ["offered true stream", "offered false stream"])
    if ((await client.call("EXISTS", key)) === ":1\r\n")
      state.push(await client.call("XLEN", key), await client.call("XPENDING", key, "g"));
  if ((await client.call("EXISTS", "once")) === ":1\r\n") {
    const info = await client.call("XINFO", "STREAM", "once", "FULL");
    state.push(info.replace(/-tracked\r\n:\d+/g, ""), await client.call("MEMORY", "USAGE", "once"));
  }
  return [...state, ...rowsOf(run.engine)];
}

/** The rows of the engine's tables in hex, with the history as the rows of snapshot format 7. */
function rowsOf({ tables, history, pages, context, waiters }: Engine): string[] {
  waiters.flush();
  const historyRows = new Tables(pages, context);
  for (let db = 0; db < limits.databases; db++)
    Array.from(addHistoryRows(historyRows, db, history.of(db).journal));
  const tableOf = (line: string): number => Number.parseInt(line.slice(4, 6), 16);
  return [...linesOf(tables), ...linesOf(historyRows)].sort((a, b) => tableOf(a) - tableOf(b));
}

function linesOf(tables: Tables): string[] {
  const lines: string[] = [];
  const rows = new Rows(tables);
  for (let leaf = rows.firstLeaf(); leaf !== undefined; leaf = rows.nextLeaf())
    for (leaf.toSlot(0); leaf.slot < leaf.count;) {
      const { at } = leaf;
      leaf.forward();
      // The upgrade of an older directory adds this row.
      if (leaf.view.getInt32(at, true) === tableNumbers.etcdMarks) continue;
      lines.push(`row ${leaf.bytes.toString("hex", at, leaf.at)}`);
    }
  return lines;
}

/** Scripts that store the iteration order of tables, and the steps that they have taken (`os.clock`). */
const revealingScripts: readonly string[] = [
  "for i = 1, 200 do t['key' .. i] = i end",
  "for i = 1, 200 do t[string.rep('x', 40) .. i .. string.rep('y', 40)] = i end",
  "for i = 1, 200 do t[i * 1.5] = i t[-i] = i t[i * 2 ^ 33] = i t[1 - i] = nil end",
  "for i = 1, 200 do t[redis.call('hincrbyfloat', 'floats', i % 7, 0.1) .. i] = i end",
  "for i = 1, 50 do t['k' .. i] = i end t = cmsgpack.unpack(cmsgpack.pack(cjson.decode(cjson.encode(t))))",
].map(
  (fill, i) => `local t, order = {}, {} ${fill} for _, n in pairs(t) do order[#order + 1] = n end
    redis.call('set', 'script ${i}', table.concat(order, ' ') .. ' after ' .. os.clock())`,
);

/** Commands that block, each with the write that serves it. */
const served: readonly (readonly [string, string])[] = [
  ["BLPOP jobs 0", "RPUSH jobs a b"],
  ["BLMOVE source target LEFT RIGHT 0", "RPUSH source a b"],
  ["BLMPOP 0 1 batch RIGHT COUNT 2", "EVAL redis.call('rpush','batch',1,2,3) 0"],
  ["BZPOPMIN ranked 0", "ZADD ranked 1 a 2 b"],
  ["XREADGROUP GROUP group consumer BLOCK 0 STREAMS events >", "XADD events 1-1 field v"],
];

/** Logs commands whose results depend on how blocked clients are served, and on the internals of scripts. */
async function writeFragileEntries(run: DurableRun): Promise<void> {
  const client = run.client();
  await client.call("XGROUP", "CREATE", "events", "group", "$", "MKSTREAM");
  for (const [blocking, write] of served) {
    const waiters = run.engine.waiters.count;
    const reply = run.client().call(...blocking.split(" "));
    await repeatWhile(
      () => run.engine.waiters.count === waiters,
      () => client.call("DBSIZE"),
    );
    await client.call(...write.split(" "));
    assert.match(await reply, /^[*$]\d/);
  }
  for (const script of revealingScripts) assert.doesNotMatch(await client.call("EVAL", script, "0"), /^-/);
  // The binary search logs the longest loop that is within the step limit, and the shortest that is not.
  const loop = "for i = 1, ARGV[1] do redis.call('hincrbyfloat', 'loops', ARGV[1], 0.5) end";
  for (let count = 0, step = 16_384; step >= 1; step /= 2)
    if (!(await client.call("EVAL", loop, "0", String(count + step))).startsWith("-")) count += step;
}

/** Serves clients of another member, and confirms the first. Undoes a stream delivery that a later one follows. */
async function writeOffers(run: DurableRun, key: string): Promise<void> {
  const client = run.client();
  for (let i = 0; i < 2; i++) void run.client().call("KVORUM", "WAIT", "n9", "0", "BLPOP", key, "0");
  await client.call("RPUSH", key, "a", "b");
  const { id, state } = run.engine.waiters.all().at(-2)!;
  assert.ok(state.name !== "queued");
  await client.call("KVORUM", "CONFIRM", String(id), String(state.revision));
  assert.equal(await client.call("LLEN", key), ":0\r\n");

  const stream = `${key} stream`;
  await client.call("XGROUP", "CREATE", stream, "g", "0", "MKSTREAM");
  for (const entry of ["1", "2"]) {
    const consumer = run.client();
    void consumer.call(..."KVORUM WAIT n9 0 XREADGROUP GROUP g c BLOCK 0 STREAMS".split(" "), stream, ">");
    await client.call("XADD", stream, entry, "f", "v");
    consumer.isGone = true;
  }
  await client.call("KVORUM", "UNBLOCK", "GONE", String(run.engine.waiters.all().at(-2)!.id));
  assert.match(await client.call("XPENDING", stream, "g"), /kvorum:undelivered/);
}

/** Puts an element back. The first call gets a ticket, and the second needs that and the records of the key and its element. */
async function writeReturn(run: DurableRun, earlierTicket: string | undefined): Promise<string> {
  const client = run.client();
  const ticket = earlierTicket ?? (await client.call("KVORUM", "TRACK", "returning", "0")).slice(1, -2);
  const pop = earlierTicket === undefined ? "1" : "2";
  assert.equal(await client.call("KVORUM", "RETURN", "returning", ticket, "LEFT", `${pop}-0`, pop), ":1\r\n");
  if (earlierTicket === undefined) {
    await client.call("RENAME", "returning", "returned");
    await client.call("LREM", "returned", "0", "3");
  } else {
    assert.equal(await client.call("KVORUM", "RETURN", "returning", ticket, "LEFT", "3-0", "3"), ":0\r\n");
    await client.call("DEL", "returned");
    assert.equal(await client.call("KVORUM", "RETURN", "returning", ticket, "LEFT", "4-0", "4"), ":1\r\n");
  }
  // Records that are left would make the node log an entry as soon as it is opened.
  if (earlierTicket !== undefined) await client.call("KVORUM", "ADVANCE", String(2 * limits.returnRecordMs));
  return ticket;
}

/** Adds an entry, which the second call finds by its idempotent ID, and inserts an earlier one. */
async function writeIdempotentIds(run: DurableRun): Promise<void> {
  const client = run.client();
  for (const words of ["XADD once IDMP p i * f v", "XADD once IDMPAUTO p * f v", "XINSERT once 1-1 f v"])
    assert.doesNotMatch(await client.call(...words.split(" ")), /^-/);
  assert.equal(await client.call("XLEN", "once"), ":3\r\n");
}

/** Logs a script that is within its growth limit, and one that is not. */
async function writeLimitedScripts(run: DurableRun): Promise<void> {
  const grow = (softBytes: number): Promise<string> => {
    const scriptMemory = { isLimited: true, allowance: () => [softBytes, Number.POSITIVE_INFINITY] };
    const client = Object.assign(run.client(), { scriptMemory });
    return client.call("EVAL", "return redis.call('append', 'grown', string.rep('x', 5000))", "0");
  };
  assert.match(await grow(0), /^:/);
  assert.ok(run.engine.growthLimit.totalBytes > 0);
  assert.match(await grow(-1), /^-OOM /);
}

async function writeGolden(folder: string): Promise<void> {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk, { segmentBytes: 4_096 });
  run.engine.eviction.setPolicy("allkeys-lfu");
  const client = run.client();
  let ticket: string | undefined;
  for (const [commands, isSaved] of [
    [inSnapshot, true],
    [inLog, false],
  ] as const) {
    for (const [db, words] of commands) {
      client.db = db;
      assert.doesNotMatch(await client.call(...words), /^-/);
    }
    const waiters = run.engine.waiters.count;
    for (const words of waiting) void run.client().call(...words);
    await repeatWhile(
      () => run.engine.waiters.count < waiters + waiting.length,
      () => client.call("DBSIZE"),
    );
    await writeOffers(run, `offered ${isSaved}`);
    ticket = await writeReturn(run, ticket);
    await writeIdempotentIds(run);
    await writeLimitedScripts(run);
    if (isSaved) await run.durable.save(true);
  }
  await client.call("KVORUM", "SCRIPTTIME", "20");
  assert.match(await client.call(...tooMuchWork), /^-EXECABORT /);
  if (folder.endsWith("-released")) await writeFragileEntries(run);
  await until(async () => (await client.call("EXISTS", "due")) !== ":1\r\n", 0);
  const files = new Map(disk.snapshotFiles());
  files.set(`/data/${stateFile}`, Buffer.from(JSON.stringify(await stateOf(run), undefined, 1)));
  await run.close();
  for (const [path, bytes] of files) {
    if (["/data/wal/spare", "/data/wal/ballast"].includes(path)) continue;
    const target = path.replace("/data", join(root, folder));
    mkdirSync(dirname(target), { recursive: true });
    writeFileSync(target, bytes);
  }
}

function readGolden(folder: string): { files: Map<string, Buffer>; state: string[] } {
  const path = join(root, folder);
  const names = readdirSync(path, { recursive: true, withFileTypes: true }).filter((each) => each.isFile());
  const paths = names.map((each) => join(each.parentPath, each.name));
  const files = new Map(paths.map((each) => [each.replace(path, "/data"), readFileSync(each)]));
  const state = JSON.parse(files.get(`/data/${stateFile}`)!.toString()) as string[];
  files.delete(`/data/${stateFile}`);
  return { files, state };
}

const wanted = process.env.KVORUM_WRITE_GOLDEN ?? "";
if (wanted.startsWith("node-")) await writeGolden(wanted);

const folders = readdirSync(root);

test("there is a directory of the newest engine version", () => {
  assert.ok(folders.includes(`node-${engineVersionMax}`), folders.join(" "));
});

for (const folder of folders) {
  test(`the directory of ${folder} gives the state that its node held`, async () => {
    const { files, state } = readGolden(folder);
    assert.ok(state.length > 10);
    // Long before any deadline that is not due yet.
    const clock = new MortalClock();
    clock.jump(1_800_000_000_000 - Date.now());
    const run = await DurableRun.start(SimDisk.fromFiles(files), { clock });
    assert.deepEqual(await stateOf(run), state);
    await run.close();
  });
}

test("the layout of records in a snapshot is unchanged", async () => {
  const { files } = readGolden(`node-${engineVersionMax}`);
  const path = [...files.keys()].find((each) => each.endsWith(".snapshot"))!;
  const chunks: Buffer[] = [];
  const meta = await readSnapshotFile(
    SimDisk.fromFiles(files),
    path,
    (chunk) => void chunks.push(Buffer.from(chunk)),
  );
  const engine = new Engine(meta.hashKey);
  engine.beginLoading(meta.revision, meta.timeMs, meta.keys, meta.engineVersion);
  for (const chunk of chunks) loadChunk(engine, chunk);
  const [keyspace, key] = [engine.keyspaces[0]!, Buffer.from("leased twice")];
  const hash = keyspace.hashElement(key, 0, key.length);
  assert.equal(engine.accesses.frequency(keyspace, hash, engine.now), 6);
  const image = new SnapshotImage(engine);
  while (image.next(Number.POSITIVE_INFINITY));
  const again: Buffer[] = [];
  for (let chunk = image.take(); chunk !== undefined; chunk = image.take()) again.push(Buffer.concat(chunk));
  assert.deepEqual(Buffer.concat(again), Buffer.concat(chunks));
});
