import assert from "node:assert/strict";
import { test } from "node:test";
import { keySpecsOf } from "../../src/protocol/commands/keys.ts";
import { parseSyntax, type SyntaxArgument } from "../../src/protocol/commands/syntax.ts";
import { arityFits, commands } from "../../src/protocol/commands/table.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { redis8, startRedis8 } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

/** Stands for a key in a generated command, until each key gets a name of its own. */
const anyKey = "\0";
const keyNames = ["k0", "k1", "k2"];

/** The ways to write an argument: absent if it is optional, and with each of its alternatives. */
function formsOf({ type, token, optional, multiple, parts }: SyntaxArgument): string[][] {
  let forms = [type === "pure-token" ? [] : [type === "key" ? anyKey : "1"]];
  if (type === "oneof") forms = parts.flatMap(formsOf);
  if (type === "block") forms = combinations(parts);
  const written = forms.map((words) => (token === undefined ? words : [token, ...words]));
  const repeated =
    multiple && type === "oneof" ? written.flatMap((a) => written.map((b) => [...a, ...b])) : [];
  return [...(optional ? [[]] : []), ...written, ...repeated];
}

/** Every form of every argument, once with the shortest and once with the last form of the other arguments. */
function combinations(args: readonly SyntaxArgument[]): string[][] {
  const forms = args.map(formsOf);
  const all = [0, -1].flatMap((base) =>
    forms.flatMap((own, i) =>
      own.map((form) => forms.flatMap((other, j) => (i === j ? form : other.at(base)!))),
    ),
  );
  return [...new Map(all.map((words) => [words.join(" "), words])).values()];
}

function samples(): string[][] {
  return commands
    .filter((command) => command.since !== "kvorum" && keySpecsOf(command).length > 0)
    .flatMap((command) =>
      combinations(parseSyntax(command.syntax))
        .map((words) => {
          let keys = 0;
          return [
            ...command.fullName.split("|"),
            ...words.map((word) => (word === anyKey ? `k${keys++}` : word)),
          ];
        })
        .filter((words) => arityFits(command, words.length)),
    );
}

/** Commands that the syntax does not generate: several keys, and values that look like options. */
const handWritten = [
  ...[
    "set k0 get",
    "set k0 1 get get",
    "set k0 1 ex get",
    "bitfield k0 get u8 set",
    "bitfield k0 get set 0",
    "bitfield k0 get u8",
    "bitfield k0 x",
    "bitfield k0 overflow set get u8 0",
  ],
  ...[
    "mset k0 1 k1 1",
    "msetex 2 k0 k2 k1 1 ex 1",
    "xreadgroup group g c claim 0 streams k0 k1 > >",
    "del k0 k1",
    "lmpop 2 k0 k1 left",
    "zunionstore k0 2 k1 k2",
    "bitop and k0 k1 k2",
    "pfmerge k0 k1 k2",
    "pfcount k0 k1",
  ],
  ...["xread streams k0 k1 0 0", "xreadgroup group g c streams k0 k1 0 0", "eval x 2 k0 k1", "blpop k0 k1 0"],
].map((line) => line.split(" "));

/** Key rules of users: the same access to all keys, and limited access to one key with full access to the others. */
const users: string[][] = [
  ["%R~*"],
  ["%W~*"],
  ["%R~*", "%W~*"],
  ...keyNames.flatMap((key) => {
    const others = keyNames.filter((other) => other !== key).map((other) => `~${other}`);
    return [others, [...others, `%R~${key}`], [...others, `%W~${key}`]];
  }),
];

/** For each command, its keys with their flags and the users who may run it; undefined if the server does not know it. */
async function verdicts(port: number, lines: readonly string[][]): Promise<(string | undefined)[]> {
  await using client = await RawClient.connect(port);
  for (const [i, rules] of users.entries())
    assert.equal(await client.call("ACL", "SETUSER", `u${i}`, "+@all", "&*", ...rules), "OK");
  const found: (string | undefined)[] = [];
  for (const words of lines) {
    const dryRuns = users.map((_, i) => ["ACL", "DRYRUN", `u${i}`, ...words]);
    client.send(
      Buffer.concat([["COMMAND", "GETKEYSANDFLAGS", ...words], ...dryRuns].map((one) => encodeRequest(one))),
    );
    const [flags, ...replies] = await client.replies(1 + users.length);
    const allowed = replies.map((reply) => (reply === "OK" ? "y" : "n")).join("");
    found.push(String(replies[0]).startsWith("-ERR") ? undefined : `${allowed} ${flags}`);
  }
  return found;
}

/** `otherFlags` matches the commands of which only the permissions are compared. */
async function differences(otherFlags: RegExp): Promise<string[]> {
  await using reference = await startRedis8();
  await using server = await LiveServer.start();
  // Redis finds no key in PFMERGE without a source, and so allows it to everyone.
  const lines = [...samples(), ...handWritten].filter(
    (words) => words.length > 1 && words.join(" ") !== "pfmerge k0",
  );
  const [expected, actual] = await Promise.all([
    verdicts(reference.port, lines),
    verdicts(server.port, lines),
  ]);
  assert.ok(expected.filter((verdict) => verdict !== undefined).length > 500);
  return lines.flatMap((words, i) => {
    const line = words.join(" ");
    const end = otherFlags.test(line) ? users.length : undefined;
    const isSame = expected[i] === undefined || expected[i].slice(0, end) === actual[i]?.slice(0, end);
    return isSame ? [] : [`${line}: ${actual[i]}, Redis ${expected[i]}`];
  });
}

test("key permissions match Redis 8.8 for every command and option", redis8, async () => {
  // IFREV is kvorum's own option.
  assert.deepEqual(await differences(/IFREV/), []);
});

test("key permissions in transactions and scripts match Redis", redis8, async () => {
  await using reference = await startRedis8();
  await using server = await LiveServer.start();
  const lines = [
    "set k 1",
    "set k 1 nx",
    "set k 1 get",
    "bitfield k get u8 0",
    "bitfield k get u8 0 set u8 0 1",
  ];
  const outcomes = async (port: number): Promise<string[]> => {
    await using client = await RawClient.connect(port);
    const found: string[] = [];
    for (const pattern of ["%W~*", "%R~*"]) {
      await client.call("ACL", "SETUSER", "limited", "reset", "on", ">secret", "+@all", pattern);
      await client.call("AUTH", "limited", "secret");
      for (const words of lines.map((line) => line.split(" "))) {
        await client.call("MULTI");
        const replies = [await client.call(...words), await client.call("EXEC")];
        for (const name of ["pcall", "acl_check_cmd"])
          replies.push(await client.call("EVAL", `return redis.${name}(unpack(ARGV))`, 0, ...words));
        found.push(`${pattern} ${words}: ${replies.map((reply) => String(reply).split(" ")[0])}`);
      }
    }
    return found;
  };
  assert.deepEqual(await outcomes(server.port), await outcomes(reference.port));
});
