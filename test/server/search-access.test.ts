import assert from "node:assert/strict";
import { test } from "node:test";
import type { Reply } from "../../src/protocol/reply.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { startPair } from "../support/server/virtual-pair.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** The permissions that the search commands need. */

const create = (name: string, ...prefixes: string[]): string =>
  `FT.CREATE ${name}${prefixes.length > 0 ? ` PREFIX ${prefixes.length} ${prefixes.join(" ")}` : ""} SCHEMA t TAG`;
const denied = "-NOPERM No permissions to access a key";

/** Starts a node with the user joe. `admin` and `joe` send pipelines, whose commands are separated by semicolons. */
async function start(rules: string) {
  const node = await LiveServer.start();
  const [admin, joe] = (await Promise.all([0, 1].map(() => RawClient.connect(node.port)))).map(
    (client) => (lines: string) => client.pipeline(lines.split("; ").map((line) => line.split(" "))),
  );
  await admin!(`ACL SETUSER joe on nopass ${rules}; HSET a:1 t x; HSET b:1 t x`);
  await joe!("AUTH joe x");
  return { node, admin: admin!, joe: joe!, [Symbol.asyncDispose]: () => node[Symbol.asyncDispose]() };
}

test("each command needs its access to all prefixes, however it is sent", async () => {
  const commands = {
    read: ["FT.SEARCH i *", "FT.AGGREGATE i *", "FT.INFO i", "FT.TAGVALS i t", "FT.ALIASLIST i"],
    write: ["FT.DROPINDEX i", "FT.DROPINDEX i DD"],
  };
  for (const [rules, prefixes, access] of [
    ["~a:*", "a:", "read write create"],
    ["~a:*", "a:b a:c", "read write create"],
    ["~a:* ~b:*", "a: b:", "read write create"],
    ["~*", "", "read write create"],
    ["~a:*", "a: b:", ""],
    ["~a:*", "b: a:", ""],
    ["~a:*", "a", ""],
    ["~a:*", "", ""],
    ["~a: ~a:1", "a:", ""],
    ["%R~a:*", "a:", "read"],
    ["%R~*", "", "read"],
    ["%W~a:*", "a:", "write"],
    ["~a:* %R~b:*", "a: b:", "read"],
    // One selector must allow the command and all prefixes.
    ["~a:* (~b:* +@all)", "a: b:", ""],
    ["~b:* (~a:* +get)", "a:", ""],
    ["~b:* (~a:* +@search +eval)", "a:", "read write create"],
  ] as const) {
    await using run = await start(`+@all ${rules}`);
    const definition = create("i", ...prefixes.split(" ").filter(Boolean));
    let sequence = 0;
    const [session] = await run.joe("SESSION OPEN 600000");
    for (const [need, lines] of Object.entries({ ...commands, create: [definition] }))
      for (const line of lines) {
        const ways = [line];
        const numbered = (): string => `SESSION ID ${session} ${++sequence} 1`;
        if (need !== "read")
          ways.push(
            `MULTI; ${line}; EXEC`,
            `${numbered()} ${line}`,
            `MULTI; ${line}; ${numbered()} EXEC`,
            `EVAL return(redis.call(unpack(ARGV))) 0 ${line}`,
          );
        const isAllowed = access.includes(need);
        const what = `${rules} on "${prefixes}": ${line}`;
        for (const way of ways) {
          await run.admin(`FT.DROPINDEX i; HSET a:1 t x${need === "create" ? "" : `; ${definition}`}`);
          const [dryRun] = await run.admin(`ACL DRYRUN joe ${line}`);
          assert.match(String(dryRun), isAllowed ? /^OK$/ : /access the 'i' key$/, what);
          const [checked] = await run.joe(`EVAL return(redis.acl_check_cmd(unpack(ARGV))) 0 ${line}`);
          assert.equal(checked, isAllowed ? 1 : null, what);
          assert.equal(/No permissions to access a key/.test(String(await run.joe(way))), !isAllowed, what);
          const exists = need === "create" ? isAllowed : need === "read" || !isAllowed;
          const [list, hasKey] = await run.admin("FT._LIST; EXISTS a:1");
          assert.deepEqual(list, exists ? ["i"] : [], `${what}: ${way}`);
          assert.ok(hasKey === 1 || (isAllowed && line.endsWith("DD")), what);
        }
      }
  }
});

test("an alias needs access to the prefixes of its old and its new index, however the command is sent", async () => {
  await using run = await start("+@all ~a:* %R~b:*");
  const setup = [create("own", "a:"), create("read", "b:"), create("hidden", "c:")].join("; ");
  for (const [line, isAllowed] of [
    ["FT.ALTER toOwn SCHEMA ADD n TAG", true],
    ["FT.ALTER read SCHEMA ADD n TAG", false],
    ["FT.ALTER toRead SCHEMA ADD n TAG", false],
    ["FT.ALIASADD new own", true],
    ["FT.ALIASADD new read", false],
    ["FT.ALIASUPDATE toOwn own", true],
    ["FT.ALIASUPDATE toOwn read", false],
    ["FT.ALIASUPDATE toRead own", false],
    ["FT.ALIASDEL toOwn", true],
    ["FT.ALIASDEL toRead", false],
    ["FT.DROPINDEX toRead DD", false],
  ] as const)
    for (const way of [line, `MULTI; ${line}; EXEC`, `EVAL return(redis.call(unpack(ARGV))) 0 ${line}`]) {
      await run.admin(`FLUSHALL; ${setup}; FT.ALIASADD toOwn own; FT.ALIASADD toRead read`);
      assert.match(
        String((await run.joe(way)).at(-1)),
        isAllowed ? /^OK$/ : /No permissions to access a key/,
        way,
      );
    }
  await run.admin("FT.ALIASUPDATE toOwn hidden");
  assert.deepEqual(await run.joe("FT.SEARCH toRead *; FT.SEARCH toOwn *; FT.INFO toOwn"), [
    [0],
    denied,
    denied,
  ]);
});

test("ACL LOG records each denial with the name of the index", async () => {
  await using run = await start("+@all ~a:*");
  await run.admin(create("theirs", "b:"));
  const [session] = await run.joe("SESSION OPEN 600000");
  for (const [lines, context] of [
    ["FT.SEARCH theirs *", "toplevel"],
    [create("theirs", "b:"), "toplevel"],
    ["FT.DROPINDEX theirs", "toplevel"],
    [`SESSION ID ${session} 1 1 FT.DROPINDEX theirs`, "toplevel"],
    ["MULTI; FT.DROPINDEX theirs; EXEC", "multi"],
    ["EVAL return(redis.call('FT.DROPINDEX','theirs')) 0", "lua"],
    [`SESSION ID ${session} 2 1 EVAL return(redis.call('FT.DROPINDEX','theirs')) 0`, "lua"],
  ]) {
    await run.joe(lines!);
    const [log] = await run.admin("ACL LOG; ACL LOG RESET");
    assert.deepEqual(
      (log as Reply[][]).map((entry) => entry.slice(0, 10).join(" ")),
      [`count 1 reason key context ${context} object theirs username joe`],
      lines,
    );
  }
});

test("an invalid definition gets its own error, and a missing index too", async () => {
  await using run = await start("+@all ~a:*");
  const lines = "FT.CREATE i PREFIX 1 a: SCHEMA t NOTYPE; FT.SEARCH i *; FT.DROPINDEX i; FT._LIST";
  assert.deepEqual(await run.joe(lines), await run.admin(lines));
});

test("clients cannot name another user", async () => {
  await using run = await start("+@all ~a:*");
  await run.admin(create("i", "b:"));
  for (const reply of await run.joe(
    "KVORUM FOR default FT.DROPINDEX i; EVAL return(redis.call('KVORUM','FOR','default','FT.DROPINDEX','i')) 0",
  ))
    assert.match(String(reply), /^-ERR (unknown subcommand|This Redis command is not allowed)/);
});

test("DD of a restricted user runs in slices, beyond the limit of a transaction", async () => {
  using _ = lowerLimits({ elementsAtOnce: 4 });
  await using run = await start("+@all ~a:*");
  const writes = Array.from({ length: 20_000 }, (_, i) => `HSET a:${i} t x`);
  await run.admin([...writes, create("i", "a:"), "CONFIG SET busy-reply-threshold 1"].join("; "));
  assert.match(String(await run.joe("MULTI; FT.DROPINDEX i DD; EXEC")), /TOO_LARGE/);
  assert.deepEqual(await run.joe("FT.DROPINDEX i DD; DBSIZE; FT._LIST"), ["OK", 1, []]);
});

for (const line of [
  "FT.SEARCH i *",
  "FT.AGGREGATE i *",
  "FT.INFO i",
  "FT.DROPINDEX i DD",
  "MULTI; FT.DROPINDEX i DD; EXEC",
])
  test(`a lagging follower checks the index that is current at execution: ${line}`, async () => {
    await using pair = await startPair();
    const [admin, joe] = [pair.leader.connect(), pair.follower.connect()];
    await admin("ACL SETUSER joe on nopass +@all ~a:*; HSET b:1 t x");
    await pair.cluster.settled();
    await joe("AUTH joe x");
    for (const [before, after] of [
      [undefined, "b:"],
      ["a:", "b:"],
      ["b:", "a:"],
    ]) {
      await admin(`FT.DROPINDEX i${before ? `; ${create("i", before)}` : ""}`);
      await pair.lagDuring(() => admin(`FT.DROPINDEX i; ${create("i", after!)}`));
      const isDenied = !/^(OK|0|index_name)/.test((await joe(line)).at(-1)!);
      assert.equal(isDenied, after === "b:", `${before} is replaced by ${after}`);
    }
    await pair.cluster.settled();
    for (const node of [pair.leader, pair.follower])
      assert.deepEqual(await node.connect()("READONLY; EXISTS b:1"), ["OK", "1"]);
  });

test("a query behind the client's own write sees an index that another client has replaced meanwhile", async () => {
  await using pair = await startPair();
  const [admin, joe] = [pair.leader.connect(), pair.leader.connect()];
  await admin(`ACL SETUSER joe on nopass +@all ~a:*; HSET b:1 t x; ${create("i", "a:")}`);
  await joe("AUTH joe x");
  const replaced = admin(`FT.DROPINDEX i; ${create("j", "b:")}`);
  assert.deepEqual(await joe("SET a:k v; FT.SEARCH j *; FT.DROPINDEX j DD"), ["OK", "-NOPERM", "-NOPERM"]);
  await replaced;
});

test("rules that were stored for Redis' search take effect, and no user loses the root role", async () => {
  for (const [rules, allowed, isRoot] of [
    ["+@all", "search info _list create dropindex", true],
    ["+@all -@search", "", true],
    ["+@all -ft.search", "info _list create dropindex", true],
    ["+@fast +@slow +@json", "", true],
    ["+@all -@slow", "search info _list create dropindex", false],
    ["+@all -@write", "search info _list", false],
    ["+@read", "search info _list", false],
    ["+@search", "search info _list create dropindex", false],
    ["+ft.search|i +ft.info|other", "search", false],
  ] as const) {
    await using run = await start(`~* &* ${rules}`);
    const lines = ["ft.search i *", "ft.info i", "ft._list", create("i"), "ft.dropindex i"];
    const verdicts = await run.admin(lines.map((line) => `ACL DRYRUN joe ${line}`).join("; "));
    const names = lines.filter((_, i) => verdicts[i] === "OK").map((line) => /\.(\w+)/.exec(line)![1]);
    assert.equal(names.join(" ").toLowerCase(), allowed, rules);
    assert.equal(run.node.server.access.users.get("joe")!.isRoot, isRoot, rules);
  }
});

test("a user without access cannot learn from a query which documents match", async () => {
  await using run = await start("+@all ~a:*");
  await run.admin(create("i", "a:", "b:"));
  assert.deepEqual(await run.joe("FT.SEARCH i @t:{x} LIMIT 0 0; FT.SEARCH i @t:{; FT._LIST"), [
    denied,
    denied,
    ["i"],
  ]);
});
