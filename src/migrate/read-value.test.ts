import assert from "node:assert/strict";
import { test } from "node:test";
import { hex, moduleDump, moduleValue } from "../../test/support/rdb/documents.ts";
import { LiveServer } from "../../test/support/server/live-server.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import { dumpFooterBytes } from "../rdb/dump.ts";
import { ClusterKeys, type SendCommand } from "./cluster-keys.ts";
import { Fingerprint } from "./fingerprint.ts";
import { readValue, tooLarge } from "./read-value.ts";

test("a value whose payload is too large or too new is read by commands", async () => {
  await using server = await LiveServer.start();
  const address = { host: "127.0.0.1", port: server.port };
  const cluster = new ClusterKeys({ addresses: [address], username: undefined, password: undefined, db: 0 });
  const ask: SendCommand = (words) => cluster.ask(0, words);
  const numbers = Array.from({ length: 3_000 }, (_, i) => i);
  await ask(["SET", "string", "text"]);
  await ask(["RPUSH", "list", ...numbers]);
  await ask(["SADD", "set", ...numbers]);
  await ask(["HSET", "hash", ...numbers.slice(0, 2_000)]);
  await ask(["HPEXPIREAT", "hash", 4_102_444_800_000, "FIELDS", 1, "0"]);
  await ask(["ZADD", "zset", ...numbers.flatMap((i) => [i / 7, `m${i}`]), "-inf", "least"]);
  for (const name of ["string", "list", "set", "hash", "zset"]) {
    const key = Buffer.from(name);
    const dump = (await ask(["DUMP", key])) as Buffer;
    const newer = Buffer.from(dump);
    newer.writeUInt16LE(99, newer.length - dumpFooterBytes);
    const found = [];
    for (const payload of [dump, newer, tooLarge]) {
      const value = new Fingerprint();
      await readValue(payload, ask, key, value);
      found.push(value.text);
    }
    assert.deepEqual(found, Array(3).fill(found[0]), name);
  }
  // An error reply for a later page must not be treated as the end of the value.
  for (const key of ["list", "set", "hash", "zset"]) {
    const replace = async (): Promise<void> => void (await ask(["SET", key, "text"]));
    await assert.rejects(readValue(tooLarge, ask, Buffer.from(key), new Fingerprint(), replace), /WRONGTYPE/);
  }
  await cluster.close();
});

test("a document without a readable payload is read with JSON.GET", async () => {
  await using server = await LiveServer.start();
  const address = { host: "127.0.0.1", port: server.port };
  const cluster = new ClusterKeys({ addresses: [address], username: undefined, password: undefined, db: 0 });
  const ask: SendCommand = (words) => cluster.ask(0, words);
  const key = Buffer.from("document");
  const fingerprintOf = async (dump: Reply): Promise<string> => {
    const value = new Fingerprint();
    await readValue(dump, ask, key, value);
    return value.unknownKind || value.text;
  };
  await ask(["JSON.SET", key, "$", "[1,2.0]"]);
  const expected = await fingerprintOf(moduleDump(moduleValue(4, [hex("82 01 f94000")])));
  assert.match(expected, /^document /);
  const laterVersion = moduleDump(moduleValue(5, []));
  const unknownTag = moduleDump(moduleValue(4, [hex("c1 00")]));
  const refusal = new ReplyError("ERR this type has no serialization");
  for (const dump of [laterVersion, unknownTag, refusal, tooLarge])
    assert.equal(await fingerprintOf(dump), expected);

  await ask(["SET", key, "text"]);
  await assert.rejects(fingerprintOf(refusal), /no serialization/);
  assert.equal(
    await fingerprintOf(moduleDump(moduleValue(1, [], "TSDB-TYPE"))),
    "a value of the module TSDB-TYPE",
  );
  await cluster.close();
});
