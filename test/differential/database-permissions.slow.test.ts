import assert from "node:assert/strict";
import { test } from "node:test";
import { keySpecsOf } from "../../src/protocol/commands/keys.ts";
import { commands } from "../../src/protocol/commands/table.ts";
import { startRedisFrom, valkey9 } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { testBesideRedis } from "../support/server-harness.ts";
import { until } from "../support/until.ts";

const asShop = (rules: string): string[] => [
  "flushall",
  `acl setuser shop reset on nopass ~* &* +@all ${rules}`,
  "auth shop any",
];
const commandLines = [
  ...[
    "get k",
    "set k v",
    "del k",
    "keys x*",
    "scan 0 match x*",
    "dbsize",
    "flushdb",
    "randomkey",
    "flushall",
  ],
  ...[
    "watch k",
    "unwatch",
    "ping",
    "echo x",
    "publish c m",
    "spublish c m",
    'eval "return 1" 0',
    "function list",
  ],
  ...["swapdb 1 2", "swapdb 0 1", "swapdb 1 3", "select 99", "select x"],
  ...["select -1", "select 03", "select 3"],
];
/**
 * Commands for an allowed database 1. Valkey 9.1.0 does not check the source of MOVE and COPY, which later releases
 * do, as kvorum does. It also reports an invalid database before a forbidden one.
 */
const transfers = [
  ...["move k 0", "move k 2", "move k 99", "swapdb 1 99", "swapdb 1 x"],
  ...["copy k l", "copy k l db 0", "copy k l db 2", "copy k l db 99"],
];
const allDatabases = `db=${[...Array(16).keys()]}`;

testBesideRedis(
  {
    "invalid rules": [
      ...[
        "",
        ",",
        "1,",
        ",1",
        "1,,2",
        "x",
        "1x",
        "1.0",
        "0x1",
        "-1",
        "2147483648",
        "-1,x",
        "x,-1",
        "-1,",
      ].flatMap((list) => [`acl setuser u db=${list}`, `acl setuser u "(db=${list})"`]),
      ...["db", "alldbs=1", `db=${"9".repeat(30)}`].map((rule) => `acl setuser u ${rule}`),
      "acl getuser u",
    ],
    ...Object.fromEntries(
      [
        "db=1,2",
        "db=1 alldbs",
        allDatabases,
        'db=1 "(db=3,4 ~k +get +select)"',
        '-@all "(db=1 ~* +@all)"',
      ].map((rules) => [
        `commands with ${rules}`,
        [...asShop(rules), ...commandLines, "select 1", ...transfers, ...commandLines],
      ]),
    ),
    "commands with resetdbs": [...asShop("resetdbs"), ...commandLines],
    "SELECT in a transaction": [
      ...asShop("db=1,2"),
      ...["multi", "select 1", "set k 1", "select 2", "get k", "exec", "dbsize"],
      ...["multi", "select 0", "get k", "exec", "multi", "select 99", "set k 2", "exec"],
      ...["reset", "auth shop any", "multi", "get k", "select 1", "exec", "get k"],
      ...["multi", "select 1", "discard", "get k"],
    ],
    "scripts and functions": [
      `function load replace "#!lua name=l\nredis.register_function('f', function(_, a) return redis.pcall(unpack(a)) end)"`,
      ...asShop("db=1,2"),
      ...["fcall f 0 ping", "select 1"],
      ...["select 0", "select 2", "move k 0", "copy k l db 3", "swapdb 0 1", "flushall", "flushdb"].flatMap(
        (line) => [
          `eval "return redis.acl_check_cmd(unpack(ARGV))" 0 ${line}`,
          `eval "return redis.pcall(unpack(ARGV)).err" 0 ${line}`,
          `fcall f 0 ${line}`,
        ],
      ),
    ],
    "ACL DRYRUN": [
      "acl setuser shop reset ~* &* +@all db=1,2",
      ...["GET k", "select 0", "select 1", "swapdb 1 3", "move k 3", "flushall", "ping"].flatMap((line) =>
        [0, 1].flatMap((db) => [`select ${db}`, `acl dryrun shop ${line}`]),
      ),
    ],
  },
  valkey9,
);

/** Asserts that `observe` gets the same results from Valkey and kvorum. */
async function compare(observe: (admin: RawClient, port: number) => Promise<unknown>): Promise<void> {
  await using theirs = await startRedisFrom(valkey9.path);
  await using ours = await LiveServer.start();
  const [expected, actual] = await Promise.all(
    [theirs, ours].map(async ({ port }) => {
      using admin = await RawClient.connect(port);
      return await observe(admin, port);
    }),
  );
  assert.deepEqual(actual, expected);
}

test("ACL GETUSER and ACL LIST show the rules as Valkey does", valkey9, () =>
  compare(async (admin) => {
    const shown: string[] = [];
    for (const rules of [
      "db=3,1,3",
      "DB=+2,007,-0,2147483647",
      "ResetDbs",
      "db=4|(db=5 +get)|(~k)",
      "alldbs",
      "reset|db=1",
    ]) {
      assert.equal(await admin.call("ACL", "SETUSER", "u", ...rules.split("|")), "OK");
      const text = JSON.stringify([await admin.call("ACL", "GETUSER", "u"), await admin.call("ACL", "LIST")]);
      // Only Valkey 9.1.0 lists these defaults.
      shown.push(text.replace(/,?"sanitize-payload"| sanitize-payload| alldbs/g, ""));
    }
    return shown;
  }),
);

test("ACL LOG and INFO record the denials as Valkey does", valkey9, () =>
  compare(async (admin) => {
    const lines = [
      ...asShop("db=1"),
      "get k",
      "select 2",
      "multi",
      "swapdb 1 3",
      "discard",
      "select 1",
      "flushall",
    ];
    await admin.pipeline([...lines, "eval redis.call('select',4) 0"].map((line) => line.split(" ")));
    const entries = (await admin.call("ACL", "LOG")) as unknown[][];
    const info = String(await admin.call("INFO", "everything"));
    return [entries.map((entry) => entry.slice(0, 10)), /acl_access_denied_db:\d+/.exec(info)![0]];
  }),
);

test("a change of the rules applies to connected and blocked clients as in Valkey", valkey9, () =>
  compare(async (admin, port) => {
    using idle = await RawClient.connect(port);
    using blocked = await RawClient.connect(port);
    await admin.call("ACL", "SETUSER", "shop", "on", "nopass", "~*", "+@all", "db=1");
    for (const client of [idle, blocked])
      await client.pipeline([
        ["AUTH", "shop", "any"],
        ["SELECT", 1],
      ]);
    const popped = blocked.call("BLPOP", "jobs", 0);
    await until(async () => String(await admin.call("CLIENT", "LIST")).includes("flags=b"));
    await admin.pipeline([
      ["ACL", "SETUSER", "shop", "db=2"],
      ["SELECT", 1],
      ["RPUSH", "jobs", "secret"],
    ]);
    return [
      await popped,
      await admin.call("LLEN", "jobs"),
      await idle.pipeline([
        ["GET", "k"],
        ["SELECT", 2],
        ["GET", "k"],
      ]),
    ];
  }),
);

test(
  "each command of Valkey needs the same databases, except those that would reveal other keys",
  valkey9,
  async () => {
    const denied = async (port: number): Promise<Map<string, boolean>> => {
      using admin = await RawClient.connect(port);
      await admin.call("ACL", "SETUSER", "shop", "~*", "&*", "+@all", "db=1");
      const verdicts = new Map<string, boolean>();
      for (const command of commands.filter(({ children }) => children.length === 0)) {
        const name = command.fullName.split("|");
        const word = keySpecsOf(command).length > 0 && command.namesDatabase ? "k" : "1";
        const args = Array(Math.abs(command.arity) - name.length).fill(word);
        const reply = String(await admin.call("ACL", "DRYRUN", "shop", ...name, ...args));
        if (!reply.startsWith("-ERR")) verdicts.set(command.fullName, reply !== "OK");
      }
      return verdicts;
    };
    await using theirs = await startRedisFrom(valkey9.path);
    await using ours = await LiveServer.start();
    const [expected, actual] = await Promise.all([denied(theirs.port), denied(ours.port)]);
    const compared = [...expected.keys()].filter(
      (name) => actual.has(name) && !["move", "copy"].includes(name),
    );
    assert.ok(compared.length > 300);
    const different = compared.filter((name) => expected.get(name) !== actual.get(name));
    assert.deepEqual(
      different.map((name) => `${name} ${actual.get(name) ? "denied" : "allowed"}`).sort(),
      [
        "cluster|countkeysinslot",
        "cluster|getkeysinslot",
        "commandlog|get",
        "debug|digest",
        "debug|digest-value",
        "debug|object",
        "monitor",
        "psync",
        "slowlog|get",
        "sync",
      ]
        .map((name) => `${name} denied`)
        .sort(),
    );
  },
);
