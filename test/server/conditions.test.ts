import assert from "node:assert/strict";
import { after, before, beforeEach, test } from "node:test";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

/** IF and ELSE between MULTI and EXEC. */
let live: LiveServer;
let client: RawClient;

before(async () => {
  live = await LiveServer.start();
  client = await RawClient.connect(live.port);
});

after(async () => {
  client[Symbol.dispose]();
  await live[Symbol.asyncDispose]();
});

beforeEach(() => client.call("FLUSHALL"));

/** Executes the lines as one transaction. Each must be queued. */
async function together(...lines: readonly string[]): Promise<unknown> {
  await client.call("MULTI");
  for (const line of lines) assert.equal(await client.call(...line.split(" ")), "QUEUED", line);
  return client.call("EXEC");
}

async function holds(condition: string): Promise<boolean> {
  const [answer] = (await together(`IF ${condition}`)) as unknown[];
  return answer === 1;
}

test("one of two branches is executed, and the other one is answered with null", async () => {
  await client.call("SET", "stock", "1");
  const sale = [
    "INCR asked",
    "IF stock NUMBER > 0 AND closed VERSION = 0",
    "DECR stock",
    "INCR sold",
    "ELSE",
    "INCR missed",
  ];
  assert.deepEqual(await together(...sale), [1, 1, 0, 1, 0, null]);
  assert.deepEqual(await together(...sale), [2, 0, null, null, 1, 1]);
  assert.deepEqual(await client.call("MGET", "stock", "sold", "missed"), ["0", "1", "1"]);
  assert.deepEqual(await together("IF stock NUMBER > 0", "DECR stock"), [0, null]);
  assert.deepEqual(await together("SET a 1"), ["OK"], "the next transaction knows nothing of it");
});

test("a condition sees what the transaction has done before it", async () => {
  assert.deepEqual(await together("SET a 1", "IF a VALUE = 1", "SET b 1"), ["OK", 1, "OK"]);
});

test("values are compared as bytes, or as numbers", async () => {
  await client.call("MSET", "n", "9", "large", "9223372036854775807", "text", "ten", "half", "0.5");
  await client.call("RPUSH", "list", "9");
  const expected: Readonly<Record<string, boolean>> = {
    "n VALUE = 9": true,
    "n VALUE != 9": false,
    "n VALUE > 10": true,
    "n NUMBER > 10": false,
    "n NUMBER < 10": true,
    "n NUMBER <= 9.0": true,
    "n NUMBER >= 9.1": false,
    "half NUMBER < 1": true,
    "large NUMBER > 9223372036854775806": true,
    "large NUMBER = 9223372036854775806": false,
    "text NUMBER < 10": false,
    "text NUMBER >= 10": false,
    "n NUMBER != ten": false,
    "absent VALUE != 9": false,
    "absent NUMBER < 9": true,
    "list NUMBER < 9": false,
    "list VALUE != 9": false,
  };
  for (const [condition, isTrue] of Object.entries(expected))
    assert.equal(await holds(condition), isTrue, condition);
});

test("versions, revisions and leases are compared, and an absent key has 0 of each", async () => {
  await client.call("SET", "a", "1");
  const [, created] = (await client.call("GETREV", "a")) as [string, number];
  await client.call("SET", "a", "2");
  const [, revision] = (await client.call("GETREV", "a")) as [string, number];
  const lease = await client.call("LEASE", "GRANT", "60000");
  await client.call("LEASE", "SET", String(lease), "leased", "v");
  for (const condition of [
    "a VERSION = 2",
    `a CREATED = ${created}`,
    `a REVISION = ${revision}`,
    `a REVISION > ${created}`,
    "a LEASE = 0",
    `leased LEASE = ${lease}`,
    "leased LEASE != 0",
    "absent VERSION = 0 AND absent CREATED = 0 AND absent REVISION = 0 AND absent LEASE = 0",
  ])
    assert.ok(await holds(condition), condition);
  assert.ok(!(await holds(`a VERSION = 2 AND a REVISION = ${created}`)));
});

test("an invalid condition is rejected when it is queued, and nothing is executed", async () => {
  const refused: readonly (readonly [line: string, error: RegExp])[] = [
    ["IF a VALUE", /wrong number of arguments for 'if'/],
    ["IF a VALUE = 1 AND", /^-ERR syntax error: a condition is/],
    ["IF a VALUE = 1 OR b VALUE = 1", /^-ERR syntax error: a condition is/],
    ["IF a SIZE = 1", /^-ERR syntax error: IF compares VALUE.*not 'SIZE'/],
    ["IF a VALUE == 1", /^-ERR syntax error: IF compares with = .*not '=='/],
    ["IF a VERSION = one", /^-ERR value is not an integer/],
    ["ELSE", /^-ERR ELSE without IF/],
    ["IF a VALUE = 1;IF b VALUE = 1", /^-ERR a transaction has one IF/],
    ["IF a VALUE = 1;ELSE;ELSE", /^-ERR a transaction has one ELSE/],
    ["IF a VALUE = 1;SELECT 1", /^-ERR SELECT cannot depend on IF/],
  ];
  for (const [lines, error] of refused) {
    await client.call("MULTI");
    await client.call("SET", "a", "1");
    let last: unknown;
    for (const line of lines.split(";")) last = await client.call(...line.split(" "));
    assert.match(String(last), error, lines);
    assert.match(String(await client.call("EXEC")), /^-EXECABORT /);
  }
  assert.equal(await client.call("DBSIZE"), 0);
  assert.equal(await client.call("IF", "a", "VALUE", "=", "1"), "-ERR IF without MULTI");
  assert.equal(await client.call("ELSE"), "-ERR ELSE without MULTI");
});

test("SESSION ID executes such a transaction once, and its keys are known", async () => {
  const session = String(await client.call("SESSION", "OPEN", "10000"));
  for (let i = 0; i < 2; i++) {
    for (const words of [["MULTI"], ["IF", "a", "VERSION", "=", "0"], ["INCR", "a"], ["ELSE"], ["INCR", "b"]])
      await client.call(...words);
    assert.deepEqual(await client.call("SESSION", "ID", session, "1", "1", "EXEC"), [1, 1, 0, null]);
  }
  assert.equal(await client.call("EXISTS", "b"), 0);
  const keys = await client.call("COMMAND", "GETKEYS", ..."IF a VALUE = 1 AND b VALUE = 1".split(" "));
  assert.deepEqual(keys, ["a", "b"]);
});
