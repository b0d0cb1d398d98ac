import { createHash, randomBytes } from "node:crypto";
import { finishDump } from "../../src/rdb/dump.ts";
import { Output } from "../../src/rdb/output.ts";
import { ValueWriter } from "../../src/rdb/write-value.ts";
import type { GrpcStep, Load, LoadStep } from "./container.ts";
import { message } from "./etcd.ts";
import { searchLoads } from "./search-loads.ts";
import { single, stepOf, type Words } from "./step.ts";
import { times } from "./values.ts";

const MiB = 2 ** 20;

/**
 * Loads that make a member allocate as much as it allows. `scale` is the memory limit in units of 512 MiB.
 * Sizes grow step by step, because the worst input is the largest one that is still accepted.
 */
export const memoryLoads: Readonly<Record<string, (scale: number) => Load>> = {
  "lua-values": () => ({
    steps: [
      "t[i] = {}",
      "t[i] = i + 0.5",
      "t['k' .. i] = i",
      "t[i] = (s .. i):upper()",
      "t[i] = s:rep(3000):upper()",
      "t[i] = function() return i end",
      "t[i] = coroutine.wrap(function() coroutine.yield() end) t[i]()",
      "s = s .. i",
      "s = s .. s:sub(1, 9) t[i] = s",
      "t[i] = loadstring('return ' .. i)",
    ].map(endless),
  }),
  "lua-garbage": () => ({
    steps: [
      loop(50_000, "t[i % 2000] = (s .. i):upper()"),
      loop(4e6, "t[i % 100000] = {i}"),
      loop(100, "t = redis.call('SELECT', 9) and redis.call('GET', 5)"),
      multi(times(15, () => ["EVAL", "return #('x'):rep(2e7):upper()", "0"])),
    ],
  }),
  "lua-libraries": () => ({
    steps: [
      "s = s .. s cjson.encode({s, s})",
      "s = s .. s cmsgpack.unpack(cmsgpack.pack(s, s))",
      "cjson.decode('[' .. ('{},'):rep(2 ^ i) .. '1]')",
      "t = {t, t, s} cjson.encode(t)",
      "s = s:gsub('.', '%0%0')",
      "s = s .. s s:reverse() redis.sha1hex(s)",
      "loadstring(('a=a+a '):rep(2 ^ i))",
      "for j = 1, 2 ^ i do t[j] = s end redis.call('EXISTS', unpack(t))",
      "local function f(...) return 1 + f(...) end f(s:byte(1, 7000))",
    ].map(endless),
  }),
  "script-writes": () => ({
    setup: [single("CONFIG", "SET", "notify-keyspace-events", "KEA"), open(single("PSUBSCRIBE", "*"))],
    steps: [
      "redis.call('RPUSH', 'list', s)",
      "redis.call('SET', i, i, 'EX', 1000)",
      "redis.call('SETRANGE', i, 6e7, 'x')",
      "redis.call('ZADD', 'zset', i, i)",
      "redis.call('PUBLISH', 'channel', i)",
      "redis.call('PFADD', i, i) redis.call('PFDEBUG', 'TODENSE', i)",
      "redis.call('XADD', 'stream', '*', 'field', s) t[i] = (s .. i):upper()",
    ].map(endless),
  }),
  notifications: (scale) => ({
    setup: [
      single("CONFIG", "SET", "notify-keyspace-events", "KEA"),
      single("ETCD", "KEEP", ""),
      open(single("PSUBSCRIBE", "*")),
    ],
    steps: growing(1e5 * scale, 1e6 * scale, (count) => [
      loop(count, "redis.call('SET', 'k', i, 'EX', 100)"),
    ]),
  }),
  "deleted-keys": (scale) => ({
    setup: [
      ...batches(2e6, `redis.call('SET', 'key:' .. i, s:sub(1, ${85 * scale - 55}))`),
      single("CONFIG", "SET", "notify-keyspace-events", "Ex"),
      open(single("PSUBSCRIBE", "*")),
      open(
        pipeline([
          ["HELLO", "3"],
          ["CLIENT", "TRACKING", "ON", "BCAST"],
        ]),
      ),
    ],
    steps: [succeeds(loop(2e6, "redis.call('DEL', 'key:' .. i)"))],
  }),
  "deleted-watched-keys": (scale) => ({
    setup: [
      ...batches(400_000 * scale, "redis.call('SET', 'key:' .. i, s:sub(1, 250))"),
      single("ETCD", "KEEP", ""),
    ],
    steps: [succeeds(loop(400_000 * scale, "redis.call('DEL', 'key:' .. i)"))],
  }),
  "deleted-watched-values": (scale) => ({
    setup: [
      ...batches(160_000 * scale, "redis.call('SET', 'key:' .. i, s:sub(1, 1024))"),
      single("ETCD", "KEEP", ""),
    ],
    steps: [succeeds(loop(160_000 * scale, "redis.call('DEL', 'key:' .. i)"))],
  }),
  "deleted-fields": (scale) => ({
    setup: batches(500_000, `redis.call('HSET', 'a', i, s:sub(1, ${200 * scale}))`),
    steps: [
      loop(250_000, "redis.call('HDEL', 'a', 2 * i)"),
      multi(times(250_000, (i) => ["HDEL", "a", `${2 * i + 1}`])),
    ].map(succeeds),
  }),
  "deleted-members": () => ({
    setup: batches(2e6, "redis.call('ZADD', 'a', i, i)"),
    steps: [
      stepOf(["ZREM", "a", ...times(1e6, (i) => `${2 * i}`)]),
      script("return redis.call('ZREMRANGEBYRANK', 'a', 1, -2)"),
      stepOf(["DEL", ...times(2e6, String)]),
    ].map(succeeds),
  }),
  "growing-scripts": (scale) => ({
    // The first calls make the member expect that the script stores little.
    steps: [1, 1, 17_000 * scale].map((count) =>
      pipeline([
        ["SET", "count", `${count}`],
        ...times(5, () => [
          "EVAL",
          "local s = ('x'):rep(1e4) for i = 1, redis.call('GET', 'count') do redis.call('RPUSH', 'a', s) end",
          "0",
        ]),
      ]),
    ),
  }),
  "writes-when-full": (scale) => ({
    steps: [
      single("SETRANGE", "a", 12e6, "x"),
      pipeline(
        times(30 * scale, (i) => [
          "EVAL",
          "redis.call('DEL', 'k') redis.call('SETRANGE', KEYS[1], 2e7, 'x')",
          "1",
          `${i}`,
        ]),
      ),
    ],
  }),
  "groups-when-full": (scale) => ({
    setup: groups(100 * scale),
    steps: times(100 * scale, (i) => stepOf(readGroup(i))),
  }),
  "cached-scripts": () => ({
    steps: growing(5_000, 700_000, (count) =>
      times(8, (i) => script(`local a = ${i} ${"a=a+a ".repeat(count)}`)),
    ),
  }),
  // The scripts are loaded while the store is empty, and do not fit into the cache together.
  "recompiled-scripts": (scale) => {
    const sources = times(8, (i) => `local a = ${i} ${"a=a+a ".repeat(87_000 * Math.min(scale, 2))}`);
    return {
      setup: sources.map((source) => single("SCRIPT", "LOAD", source)),
      steps: sources.map((source) => single("EVALSHA", createHash("sha1").update(source).digest("hex"), 0)),
    };
  },
  "sparse-scripts": () => ({
    steps: growing(200_000, 4e6, (bytes) =>
      ["\\n", "\xff"].map((text) => script(`return #'${text.repeat(bytes / text.length)}'`)),
    ),
  }),
  "loaded-scripts": () => ({
    steps: [
      pipeline(times(5_000, (i) => ["SCRIPT", "LOAD", `return ${i}`])),
      single("SCRIPT", "FLUSH"),
      pipeline(times(400, (i) => ["SCRIPT", "LOAD", `return '${"x".repeat(200_000)}${i}'`])),
    ],
  }),
  strings: () => ({
    setup: [single("SETRANGE", "a", 60 * MiB, "x"), single("SETRANGE", "short", 11_000, "x")],
    steps: [
      ...["COPY a b", "BITOP NOT b a", "APPEND a x", "EXPIRE a 1000", "DUMP a", "GETRANGE a 1 -1"],
      ...["LCS short short", "MGET a a a a a a a a", "GETSET a x"],
    ].flatMap(aloneAndNested),
  }),
  bitmaps: (scale) => ({
    setup: [
      single("SETBIT", "sparse", 2 ** 32 - 1, 1),
      single("SETBIT", "short", 60 * MiB * 8, 1),
      pipeline(times(30_000 * scale, (i) => ["SETBIT", "dense", `${i * 32_000}`, "1"])),
    ],
    steps: [
      ...[
        ...["GET sparse", "GET short", "DUMP sparse", "DUMP dense", "BITCOUNT dense", "COPY dense b"],
        ...["BITOP NOT b sparse", "BITOP NOT b short", "BITOP OR b sparse dense", "LCS sparse absent"],
        "RANGE PREFIX s",
      ].flatMap(aloneAndNested),
      multi(times(20, () => ["GET", "short"])),
      endless("redis.call('SETBIT', 'dense', i * 32000, 0)"),
      single("DEL", "b"),
      stepOf(["BITFIELD", "sparse", ...times(130_000, (i) => ["SET", "u1", `${i * 33_000}`, "1"]).flat()]),
      pipeline(times(20, (i) => ["BITOP", "NOT", `b${i}`, "short"])),
      single("DEL", "dense"),
      pipeline(times(130_000, (i) => ["SETBIT", "sparse", `${i * 33_000}`, "1"])),
    ],
  }),
  "bloom-filters": (scale) => ({
    steps: [
      ...growing(1_000_000, 1_000_000_000, (items) => [
        ...aloneAndNested(`BF.RESERVE a 0.01 ${items}`),
        stepOf(["BF.MADD", "a", ...times(100_000 * scale, String)]),
        ...["DUMP a", "COPY a b"].flatMap(aloneAndNested),
        single("DEL", "a", "b"),
      ]),
      multi(times(100, (i) => ["BF.RESERVE", `m${i}`, "0.01", "20000000"])),
      // The second item of each filter asks for 50 KB, and a later one for 2 GB.
      pipeline(
        times(10_000 * scale, (i) => [
          "BF.INSERT",
          `${i}`,
          "CAPACITY",
          "1",
          "EXPANSION",
          "32768",
          "ITEMS",
          "a",
          "b",
        ]),
      ),
      { ...pipeline(times(100, (i) => ["BF.RESERVE", `p${i}`, "0.01", "20000000"])), clients: 10 },
    ],
  }),
  "watched-bitmaps": () => ({
    steps: [
      { clients: 1, createRequest: () => ({ key: btoa("s"), range_end: btoa("t") }) },
      multi(times(128, (i) => ["SETBIT", `s${i}`, `${5 * MiB * 8}`, "1"])),
      stepOf(["MGET", ...times(128, (i) => `s${i}`)]),
      single(
        "ETCD",
        "RANGE",
        message([
          [1, "s"],
          [2, "t"],
        ]),
      ),
      // Puts with ignore_value.
      single(
        "ETCD",
        "TXN",
        message(
          times(128, (i) => [
            2,
            message([
              [
                2,
                message([
                  [1, `s${i}`],
                  [5, 1],
                ]),
              ],
            ]),
          ]),
        ),
      ),
      stepOf(["RPUSH", "list", ...times(2_000, () => "0")]),
      ...aloneAndNested("SORT list GET s*"),
      pipeline(times(128, (i) => ["GETSET", `s${i}`, "x"])),
    ],
  }),
  restores: (scale) => ({
    steps: restores(scale),
  }),
  "json-documents": (scale) => ({
    steps: growing(2 * MiB, Math.min(32 * scale, 64) * MiB, (bytes) =>
      [
        `[${"0,".repeat(bytes / 2)}0]`,
        `{${times(bytes >> 4, (i) => `"${i}":[]`)}}`,
        `["${"\\u0000".repeat(bytes / 6)}"]`,
      ].flatMap((text) => [
        single("JSON.SET", "a", "$", text),
        ...["JSON.GET a $ $.* $..*", "JSON.RESP a", "DUMP a", "COPY a b"].flatMap(aloneAndNested),
        single("JSON.MERGE", "a", "$", text),
        single("JSON.SET", "a", "$.*", "1"),
        single("DEL", "a"),
      ]),
    ),
  }),
  "json-paths": (scale) => ({
    setup: [single("JSON.SET", "a", "$", `${"[".repeat(120)}${times(2_000, () => '"a"')}${"]".repeat(120)}`)],
    steps: [
      ...["GET a $..*..*", "TYPE a $..*..*..*", "STRLEN a $..*..*..*..*", "RESP a $..*..*"].flatMap((line) =>
        aloneAndNested(`JSON.${line}`),
      ),
      ...growing(100, 10_000 * scale, (count) => [
        { ...single("JSON.GET", "a", "INDENT", "-".repeat(count / 10)), clients: 10 },
        single("JSON.GET", "a", `$${"[0,0]".repeat(count / 10)}`),
        single("JSON.GET", "a", `$[?(${times(count, () => "@.a==1").join("||")})]`),
        single("JSON.GET", "a", `$..[?(${times(count / 10, (i) => `@=~"b{60000}${i}"`).join("||")})]`),
        single("COPY", "a", "b"),
        single("JSON.STRAPPEND", "b", "$..*", `"${"x".repeat(5 * count)}"`),
        single("DEL", "b"),
      ]),
    ],
  }),
  "json-when-full": (scale) => ({
    setup: times(100 * scale, (i) => single("JSON.SET", i, "$", `[${times(1_000, () => "[]")}]`)),
    // Each short command asks for 10 MB.
    steps: [
      pipeline(times(100 * scale, (i) => ["JSON.ARRAPPEND", `${i}`, "$.*", `"${"x".repeat(10_000)}"`])),
    ],
  }),
  "long-members": (scale) => collections(4_000 * scale, "s .. i"),
  "short-members": (scale) => collections(600_000 * scale, "i"),
  replies: (scale) => ({
    setup: [
      single("SESSION", "OPEN", 600_000),
      single("SETRANGE", "a", 100_000, "x"),
      single("RPUSH", "list", ...times(100, () => "a")),
    ],
    steps: growing(200 * scale, 4_000 * scale, (count) => [
      multi(times(count, () => ["GET", "a"])),
      script(repeatedValue(count)),
      single("SESSION", "ID", 2, count, count, "EVAL", repeatedValue(count), 0),
      ...aloneAndNested(`SORT list BY nosort${" GET *".repeat(count / 100)}`),
      { ...open(single("MGET", ...times(count, () => "a"))), clients: 20 },
    ]),
  }),
  "many-readers": (scale) => ({
    setup: times(scale, (i) => loop(1_500, `redis.call('SADD', 'a', s .. i .. '-${i}')`)),
    steps: ["SMEMBERS a", "SUNION a a", "SORT_RO a ALPHA", "DUMP a", "SRANDMEMBER a -1500"].map((line) => ({
      ...stepOf(line.split(" ")),
      clients: 40,
    })),
  }),
  "long-requests": (scale) => ({
    steps: growing(8 * MiB, 64 * MiB, (bytes) => {
      const value = "v".repeat(bytes);
      return [
        { ...single("SET", "b", value), clients: 4 * scale },
        single("RPUSH", "b", ...times(scale, () => value)),
        single("EVAL", "return ARGV", 0, value),
        single("PUBLISH", "channel", value),
        single("ECHO", value),
      ].flatMap((step) => [step, single("DEL", "b")]);
    }),
  }),
  // Each command family has scratch objects, which could keep a request or a deleted value alive.
  "long-elements": (scale) => {
    const value = "v".repeat(Math.min(30 * scale, 60) * MiB);
    const lines = [
      "RPUSH b V; LINDEX b 0; LPOS b V; LSET b 0 V; LREM b 0 V",
      "HSET b f V; HGET b f; HSETNX b f V; HGETALL b; HDEL b V",
      "SADD b V; SISMEMBER b V; SMEMBERS b; SREM b V",
      "ZADD b 1 V; ZSCORE b V; ZRANK b V; ZRANGE b 0 0; ZREM b V",
      "XADD b * f V; XRANGE b - +",
      "APPEND b V; GETRANGE b 0 -1; GETDEL b; PFADD b V",
      "GEOADD b 1 1 V; GEOPOS b V",
    ];
    const commands = lines.flatMap((line) => [...line.split("; "), "DEL b"]);
    return {
      steps: commands.map((line) => stepOf(line.split(" ").map((word) => (word === "V" ? value : word)))),
    };
  },
  "many-arguments": (scale) => ({
    steps: growing(125_000, 1_500_000 * Math.min(scale, 2), (count) => {
      const words = times(count - (count % 2), String);
      const heads = ["MSET", "ZADD b", "DEL", "WATCH", "SUBSCRIBE", "EVAL return 0", "SUNION"];
      return [
        ...heads.map((head) => stepOf([...head.split(" "), ...words])),
        multi(words.map(() => ["INCR", "b"])),
      ].flatMap((step) => [step, single("FLUSHDB")]);
    }),
  }),
  "pipelined-groups": (scale) => ({
    setup: groups(100 * scale),
    steps: [pipeline(times(100 * scale, readGroup))],
  }),
  "blocked-groups": (scale) => ({
    setup: [loop(200, "redis.call('XGROUP', 'CREATE', 'stream', i, 0, 'MKSTREAM')")],
    steps: [
      ...times(200, (i) => ({ ...stepOf(readGroup(i, "BLOCK", "0")), staysOpen: true })),
      loop(30_000 * scale, "redis.call('XADD', 'stream', '*', 'f', i)"),
      ...times(100, () => single("PING")),
    ],
  }),
  "blocked-readers": (scale) => ({
    steps: [
      { ...single("XREAD", "BLOCK", 0, "STREAMS", "stream", "$"), clients: 200, staysOpen: true },
      loop(500 * scale, "redis.call('XADD', 'stream', '*', 'f', s)"),
      // Each step writes a log entry, so the readers are all served before the load ends.
      ...times(300, () => single("PING")),
    ],
  }),
  "batched-replies": (scale) => ({
    setup: [single("SETRANGE", "a", 5 * MiB * scale, "x"), single("XADD", "s", 1, "f", "v".repeat(5 * MiB))],
    steps: ["GET a", "GETEX a EX 999", "XRANGE s - +", "XREAD BLOCK 0 STREAMS s 0"].map((line) => ({
      ...stepOf(line.split(" ")),
      clients: 200,
    })),
  }),
  "relayed-messages": (scale) => ({
    steps: [1e4, 3e7].flatMap((bytes) => {
      const words = ["PUBLISH", "channel", "m".repeat(bytes)];
      const step = pipeline(times((36e7 * Math.min(scale, 2)) / bytes, () => words));
      return [step, { ...step, freezesMember: true }];
    }),
  }),
  "session-replies": () => ({
    setup: [single("SETRANGE", "a", 900_000, "x"), pipeline(times(200, () => ["SESSION", "OPEN", "600000"]))],
    steps: [
      pipeline(times(600, (i) => `SESSION ID ${2 + Math.floor(i / 3)} ${1 + (i % 3)} 1 GETEX a`.split(" "))),
      endless("t[i] = {}"),
    ],
  }),
  "grpc-calls": (scale) => {
    const all = { key: Buffer.of(0), range_end: Buffer.of(0) };
    const put = { key: Buffer.from("k"), value: Buffer.alloc(1e6) };
    const ranges = (clients: number, calls: number, limit: number): GrpcStep => ({
      name: `${clients} clients with ${calls} ranges of ${limit} keys`,
      clients,
      run: (client) =>
        Promise.all(
          times(calls, () =>
            client.call("KV/Range", ["RangeRequest", { ...all, limit: BigInt(limit) }], "RangeResponse"),
          ),
        ),
    });
    const puts = (clients: number, calls: number): GrpcStep => ({
      name: `${clients} clients with ${calls} puts`,
      clients,
      run: (client) =>
        Promise.all(times(calls, () => client.call("KV/Put", ["PutRequest", put], "PutResponse"))),
    });
    const watches: GrpcStep = {
      name: "watches that are not read",
      clients: 40,
      run: (client) => {
        const call = client.open("Watch/Watch", "WatchRequest", "WatchResponse");
        for (let i = 0; i < 20; i++) call.send({ create_request: all });
        return call.next();
      },
    };
    return {
      setup: etcdKeys(12 * scale),
      steps: [
        ranges(1, 500, 90),
        ranges(40, 10, 90),
        ranges(40, 1, 2_000 * scale),
        ranges(4, 2, 12_000 * scale),
        puts(40, 8),
        watches,
        puts(1, 1),
        puts(1, 20),
      ],
    };
  },
  "gateway-watches": (scale) => {
    const key = btoa("k");
    const put = single(
      "ETCD",
      "PUT",
      message([
        [1, "k"],
        [2, "v".repeat(1e6)],
      ]),
    );
    return {
      steps: [
        { clients: 200 * scale, createRequest: () => ({ key }) },
        {
          clients: 200 * scale,
          createRequest: (i) => ({ key, range_end: btoa(`l${i}`), watch_id: i, prev_kv: true }),
        },
        ...times(5, () => put),
        // These catch up from the history.
        {
          clients: 100 * scale,
          createRequest: (i, revision) => ({ key, range_end: btoa(`l${i}`), start_revision: revision - 3 }),
        },
      ],
    };
  },
  "script-during-grpc": (scale) => {
    const load = memoryLoads["grpc-calls"]!(scale);
    return { ...load, steps: [...load.steps, endless("t[i] = {}")] };
  },
  "etcd-ranges": (scale) => {
    const all = (...more: [number, number][]): string => message([[1, "\0"], [2, "\0"], ...more]);
    return {
      setup: etcdKeys(15 * scale),
      steps: [
        single("ETCD", "RANGE", all()),
        single("ETCD", "RANGE", all([5, 1], [6, 4])),
        { ...single("ETCD", "RANGE", all([3, 2_000 * scale])), clients: 40 },
        single("ETCD", "TXN", message(times(128, () => [2, message([[1, all()]])]))),
        single("ETCD", "DELETERANGE", all([3, 1])),
        single("ETCD", "DELETERANGE", all()),
      ],
    };
  },
  ...searchLoads,
};

/** Restores the largest lists and strings that are accepted, with and without compression. */
function* restores(scale: number): Iterable<LoadStep> {
  for (const [kind, count, element] of [
    ["string", 1, Buffer.alloc(64 * MiB)],
    ["string", 1, randomBytes(48 * MiB)],
    ["list", 1e6 * scale, Buffer.alloc(32)],
    ["list", 330 * scale, randomBytes(1e5)],
    ["list", 480 * scale, randomBytes(1e5)],
    ["list", 950 * scale, Buffer.alloc(1e5)],
    ["list", 1_750 * scale, Buffer.alloc(1e5)],
    ["list", 4.2e6 * scale, Buffer.alloc(1)],
    ["list", 7.5e6 * scale, Buffer.alloc(1)],
  ] as const) {
    const out = new Output();
    const writer = new ValueWriter(out, 9);
    writer.begin(kind, count, false);
    for (let i = 0; i < count; i++) writer.item(element, 0, element.length);
    writer.end();
    yield single("RESTORE", "b", 0, finishDump(out, 9).toString("latin1"));
    yield single("DUMP", "b");
    yield single("DEL", "b");
  }
}

function etcdKeys(thousands: number): LoadStep[] {
  return [
    single("ETCD", "KEEP", ""),
    ...times(thousands, (i) => loop(1_000, `redis.call('SET', i .. '-${i}', s)`)),
  ];
}

function groups(count: number): LoadStep[] {
  return [
    loop(50_000, "redis.call('XADD', 'stream', '*', 'f', i)"),
    loop(count, "redis.call('XGROUP', 'CREATE', 'stream', i, 0)"),
  ];
}

function readGroup(index: number, ...options: string[]): Words {
  return ["XREADGROUP", "GROUP", `${index + 1}`, "c", ...options, "STREAMS", "stream", ">"];
}

/** Copies, combines and lists a sorted set of `2 * count` members, and again whenever it has been halved. */
function collections(count: number, member: string): Load {
  const batch = count / 10;
  const lines = [
    ...["COPY a b", "ZUNIONSTORE b 2 a a", "ZRANGESTORE b a 0 -1", "SORT a ALPHA STORE b", "ZUNION 1 a"],
    ...["ZRANGE a 0 -1 WITHSCORES", "DUMP a", "ZRANDMEMBER a -5000000", "ZSCAN a 0 COUNT 100000000"],
  ];
  return {
    setup: times(20, (i) => loop(batch, `local i = i + ${i * batch} redis.call('ZADD', 'a', i, ${member})`)),
    steps: times(3, (round) => [
      ...lines.flatMap(aloneAndNested),
      script("return redis.call('RESTORE', 'b', 0, redis.call('DUMP', 'a'))"),
      single("DEL", "b"),
      single("ZREMRANGEBYRANK", "a", count >> round, -1),
    ]).flat(),
  };
}

/** Executes a command alone and in a script, and deletes the key `b` after each. */
function aloneAndNested(line: string): LoadStep[] {
  const words = line.split(" ");
  const nested = single("EVAL", "return redis.call(unpack(ARGV))", 0, ...words);
  return [stepOf(words), single("DEL", "b"), nested, single("DEL", "b")];
}

function* growing(from: number, to: number, stepsOf: (size: number) => LoadStep[]): Iterable<LoadStep> {
  for (let size = from; size <= to; size = Math.ceil(size * 1.8)) yield* stepsOf(size);
}

function repeatedValue(count: number): string {
  return `local s, t = redis.call('GET', 'a'), {} for i = 1, ${count} do t[i] = s end return t`;
}

function script(source: string): LoadStep {
  return single("EVAL", source, 0);
}

/** A script that repeats `body`, in which `t` is a table and `s` is a string of 10 KB. */
function loop(count: number, body: string): LoadStep {
  return script(`local t, s = {}, ('x'):rep(1e4) for i = 1, ${count} do ${body} end`);
}

/** Like `loop`, in 20 scripts. */
function batches(count: number, body: string): LoadStep[] {
  return times(20, (i) => succeeds(loop(count / 20, `local i = i + ${(i * count) / 20} ${body}`)));
}

function succeeds(step: LoadStep): LoadStep {
  return { ...step, mustSucceed: true };
}

/** An endless script. Setting the time limit ends the reduction that follows an aborted script. */
function endless(body: string): LoadStep {
  return pipeline([["CONFIG", "SET", "busy-reply-threshold", "5000"], ...loop(1e9, body).commands]);
}

function pipeline(commands: readonly Words[]): LoadStep {
  return { commands, isMulti: false };
}

function multi(commands: readonly Words[]): LoadStep {
  return { commands, isMulti: true };
}

function open(step: LoadStep): LoadStep {
  return { ...step, staysOpen: true };
}
