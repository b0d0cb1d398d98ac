import assert from "node:assert/strict";
import { test } from "node:test";
import { Arguments } from "../arguments.ts";
import { encodeRequest } from "../request-encoder.ts";
import { readWholeCommand } from "../whole-command.ts";
import type { Command } from "./definition.ts";
import { family } from "./family.ts";
import { keyPositions, keySpecsOf } from "./keys.ts";
import { commandNamed, commandOf, commands } from "./table.ts";

test("no two commands have the same name", () => {
  assert.equal(new Set(commands.map((command) => command.fullName)).size, commands.length);
});

test("exactly the commands that go to the engine as writes have the write flag", () => {
  // A script's effects are not known in advance, so Redis gives script commands neither flag. LOLWUT reads no
  // key, but has a flag. CLUSTER COUNTKEYSINSLOT and GETKEYSINSLOT read keys, but have none.
  // MIGRATE runs in the server, and submits its own writes.
  const others = (c: Command) => c.group !== "scripting" && !/^lolwut$|^migrate$|keysinslot$/.test(c.name);
  assert.deepEqual(
    namesOf((c) => others(c) && c.route === "write"),
    namesOf((c) => others(c) && c.flags.includes("write")),
  );
  assert.deepEqual(
    namesOf((c) => others(c) && c.route === "read"),
    namesOf((c) => others(c) && c.flags.includes("readonly")),
  );
});

test("only writes are refused when memory is short", () => {
  assert.deepEqual(
    namesOf((c) => c.denyOom && !c.isWrite),
    [],
  );
});

test("every container command has HELP, and its subcommands are in its group", () => {
  for (const command of commands.filter((c) => c.children.length > 0)) {
    assert.notEqual(commandNamed(`${command.name}|help`), undefined, command.name);
    for (const child of command.children) assert.equal(child.group, command.group, child.fullName);
  }
});

test("every command definition says in one sentence what the command does and what it costs", () => {
  assert.deepEqual(
    namesOf((c) => !/^[A-Z].*[^.\s]$/.test(c.summary) || !/^(O\(|Depends on )/.test(c.complexity)),
    [],
  );
});

test("the keys of a command are found from its definition", () => {
  assert.deepEqual(keysOf("get k"), ["1 RO access"]);
  assert.deepEqual(keysOf("mset k 1 l 2"), ["1 OW update", "3 OW update"]);
  assert.deepEqual(keysOf("del k l m"), ["1 RM delete", "2 RM delete", "3 RM delete"]);
  assert.deepEqual(keysOf("rename k l"), ["1 RW access delete", "2 OW update"]);
  assert.deepEqual(keysOf("copy k l db 1"), ["1 RO access", "2 OW update"]);
  assert.deepEqual(keysOf("lcs k l idx len"), ["1 RO access", "2 RO access"]);
  assert.deepEqual(keysOf("expire k 1"), ["1 RW update"]);
  assert.deepEqual(keysOf("memory usage k"), ["2 RO"]);
  assert.deepEqual(keysOf("ping k"), []);
  assert.deepEqual(keysOf("sinterstore k l m"), ["1 OW update", "2 RO access", "3 RO access"]);
  assert.deepEqual(keysOf("lmpop 2 k l left"), ["2 RW access delete", "3 RW access delete"]);
  assert.deepEqual(keysOf("georadius k 1 1 1 km asc storedist l"), ["1 RO access", "8 OW update"]);
  for (const wrong of ["0", "-1", "4", "x", "9223372036854775807"])
    assert.deepEqual(keysOf(`lmpop ${wrong} k l left`), ["unknown"], wrong);
});

test("a command has one access mode for all its keys, or one for each key", () => {
  for (const { fullName, keyUse, firstKey, lastKey, keyCount } of commands) {
    if (keyUse === undefined || keyUse.length === 1) continue;
    const named = lastKey < 0 ? keyUse.length : lastKey - firstKey + 1;
    assert.equal(keyUse.length, named + (keyCount === undefined ? 0 : 1), fullName);
  }
});

function namesOf(wanted: (command: Command) => boolean): string[] {
  return commands.filter(wanted).map((command) => command.fullName);
}

/** Key positions, each with its access mode. */
function keysOf(said: string): string[] {
  const args = new Arguments();
  readWholeCommand(encodeRequest(said.split(" ")), 0, args);
  return keySpecsOf(commandOf(args)).flatMap(
    (spec) => keyPositions(spec, args, 0)?.map((at) => `${at} ${spec.use}`) ?? "unknown",
  );
}

test("a write states its cost class, and the compiler rejects one that does not", () => {
  for (const { fullName, isWrite, cost } of commands) assert.equal(cost !== undefined, isWrite, fullName);
  const common = { name: "shout", arity: 2, since: "kvorum", summary: "", complexity: "" };
  family("string", [
    // @ts-expect-error: no cost class
    { ...common, flags: ["write"] },
    // @ts-expect-error: no cost class
    { ...common, flags: [], route: "write" },
    // @ts-expect-error: no growth
    { ...common, flags: ["write"], cost: "data" },
  ]);
});
