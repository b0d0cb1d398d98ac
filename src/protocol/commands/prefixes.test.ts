import assert from "node:assert/strict";
import { test } from "node:test";
import { Arguments } from "../arguments.ts";
import { encodeRequest } from "../request-encoder.ts";
import { readWholeCommand } from "../whole-command.ts";
import type { Command } from "./definition.ts";
import { commandNamed, commandOf, routed } from "./table.ts";

const args = new Arguments();

function resolve(line: string): Command {
  readWholeCommand(encodeRequest(line.split(" ")), 0, args);
  return commandOf(args);
}

function summaryOf({ inner, innerAt, numbered, sessionAt }: Command): unknown[] {
  return [inner.fullName, innerAt, numbered?.fullName, sessionAt];
}

test("a command describes what its prefixes contain", () => {
  for (const [line, ...expected] of [
    ["SET k v", "set", 0, undefined, 0],
    ["session id 7 2 1 SET k v", "set", 5, "set", 2],
    ["SESSION ID 7 2 1 LEASE RENEW 3", "lease|renew", 5, "lease|renew", 2],
    ["KVORUM FULL joe EVALSHA abc 0", "evalsha", 3, undefined, 0],
    ["SESSION ID 7 2 1 KVORUM AS joe FCALL f 0", "fcall", 8, "kvorum|as", 2],
    ["KVORUM WAIT n1 0 BLPOP k 0", "blpop", 4, undefined, 0],
    ["KVORUM WAIT n1 0 SEEN 9 1 BLPOP k 0", "blpop", 7, undefined, 0],
    ["KVORUM WAIT n1 0 SEEN 9 1 SESSION ID 7 2 1 BLPOP k 0", "blpop", 12, undefined, 9],
    ["KVORUM JOIN a 11 SESSION ID 7 2 1 KVORUM NOLEASE joe EVAL s 0 x", "eval", 12, undefined, 6],
  ] as const)
    assert.deepEqual(summaryOf(resolve(line)), expected, line);
});

test("a prefix without a valid command after it wraps nothing", () => {
  // Leaves the offsets of a command behind the end of the next request.
  resolve("SESSION ID 7 2 1 SET k v");
  for (const [line, name] of [
    ["SESSION ID 7 2 1", "session|id"],
    ["SESSION ID 7 2 1 NOTHING", "session|id"],
    ["SESSION ID 7 2 1 LEASE NOTHING", "session|id"],
    ["KVORUM JOIN a", "kvorum|join"],
    ["KVORUM AS joe SET k v", "kvorum|as"],
  ] as const)
    assert.equal(resolve(line), commandNamed(name), line);
});

test("a repeated or misplaced prefix is not parsed further", () => {
  const repeated = resolve(`${"SESSION ID 7 2 1 ".repeat(1_000)}SET k v`);
  assert.deepEqual(summaryOf(repeated), ["session|id", 5, "session|id", 2]);
  assert.equal(resolve("SESSION ID 7 2 1 KVORUM WAIT n1 0 BLPOP k 0").inner, commandNamed("kvorum|wait"));
});

test("requests of the same form share their command, which has the ID of the outer one", () => {
  const first = resolve("SESSION ID 7 2 1 SET k v");
  assert.equal(resolve("SESSION ID 8 9 9 set other value NX"), first);
  assert.equal(first.id, commandNamed("session|id")!.id);
});

test("a routed command keeps its inner command", () => {
  assert.deepEqual(summaryOf(routed(resolve("KVORUM AS joe EVAL s 0"), "read")), ["eval", 3, undefined, 0]);
  assert.equal(routed(resolve("EVAL s 0"), "read").inner.route, "read");
});
