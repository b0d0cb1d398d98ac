import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient, newestClient } from "../../../../test/support/engine/harness.ts";
import { hex, moduleDump, moduleValue } from "../../../../test/support/rdb/documents.ts";
import { length, payload, text } from "../../../../test/support/rdb/old-forms.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { Output } from "../../../rdb/output.ts";
import { valueTypes } from "../../../rdb/value.ts";
import { introducedIn } from "../../version.ts";

/** A megabyte of invalid data, compressed to 12 KB. */
function compressedGarbage(): Buffer {
  const out = new Output();
  out.text(Buffer.alloc(1e6, 0xfc), 0, 1e6);
  return out.take();
}

const corruptPayloads = {
  set: payload(valueTypes.setListpack, compressedGarbage(), 11),
  stream: payload(valueTypes.stream, Buffer.concat([length(1), text(Buffer.alloc(16)), compressedGarbage()])),
  document: moduleDump(moduleValue(4, [Buffer.alloc(1e6, 0xfc)])),
};

/** Restores a payload 50 times in a script that may take 50 ms, and returns the last reply. */
function restoreRepeatedly(client: EngineClient, value: Buffer): string {
  const script =
    "local r for i = 1, 50 do r = redis.pcall('restore', KEYS[1], 0, ARGV[1], 'replace') end return r";
  client.run("KVORUM", "SCRIPTTIME", 50);
  return client.run("EVAL", script, 1, "k", value);
}

test("decompressing a corrupt payload counts toward the time limit of a script", () => {
  for (const [name, value] of Object.entries(corruptPayloads)) {
    assert.match(newestClient().run("RESTORE", "k", 0, value), /^-ERR Bad data format/, name);
    assert.match(restoreRepeatedly(newestClient(), value), /^-.*(?:time|long)/, name);
  }
});

test("old log entries are not aborted for decompressing", () => {
  const old = new EngineClient();
  old.engine.raiseVersion(introducedIn.countedDecoding - 1);
  assert.match(restoreRepeatedly(old, corruptPayloads.set), /^-ERR Bad data format/);
});

test("a valid payload takes no more counted time than in release 0.2.0, except in entries of 0.3.0", () => {
  const value = Buffer.alloc(1e5);
  for (const words of [
    ["SET", "k", value],
    ["RPUSH", "k", value, value],
    ["XADD", "k", "1", "f", value],
  ]) {
    const source = newestClient();
    source.run(...words);
    const dumped = source.reply("DUMP", "k") as Buffer;
    const [before, counted, prepaid] = [
      introducedIn.countedDecoding - 1,
      introducedIn.countedDecoding,
      introducedIn.prepaidDecoding,
    ].map((version) => {
      const client = new EngineClient();
      client.engine.raiseVersion(version);
      const script = "while true do redis.call('restore', 'k', 0, ARGV[1], 'replace') redis.log(3, '') end";
      let count = 0;
      client.engine.onScriptLog = () => count++;
      client.run("KVORUM", "SCRIPTTIME", 10);
      assert.match(client.run("EVAL", script, 0, dumped), /^-TOO_LARGE the script takes longer/);
      return count;
    });
    assert.ok(counted! < before! && prepaid! >= before!, `${words[0]}: ${[before, counted, prepaid]}`);
  }
});

test("the deleted entries of a stream count toward the time and size limits", () => {
  const fields = Array(100).fill(1);
  const deletedEntry = [3, 0, 0, ...fields, 0];
  const integers = [0, 100, fields.length, ...fields, 0, ...Array(100).fill(deletedEntry).flat()];
  const listpack = Buffer.from([0, 0, 0, 0, 0xff, 0xff, ...integers.flatMap((each) => [each, 1]), 0xff]);
  listpack.writeUInt32LE(listpack.length);
  const node = [text(Buffer.alloc(16)), text(listpack)];
  const value = payload(valueTypes.stream, Buffer.concat([length(2), ...node, ...node, Buffer.alloc(4)]));
  assert.equal(newestClient().run("RESTORE", "k", 0, value), "OK");
  assert.match(restoreRepeatedly(newestClient(), value), /^-.*(?:time|long)/);
  using _limits = lowerLimits({ dumpElementsMax: 10_000 });
  assert.match(newestClient().run("RESTORE", "k", 0, value), /^-TOO_LARGE RESTORE takes streams/);
});

test("converting the numbers of a binary document has the time limit of a command", () => {
  const halfFloats = (count: number): Buffer => {
    const head = hex(`d854 5a ${(2 * count).toString(16).padStart(8, "0")}`);
    return moduleDump(moduleValue(4, [Buffer.concat([head, Buffer.alloc(2 * count, hex("0038"))])]));
  };
  const client = newestClient();
  using _limits = lowerLimits({ atOnceWorkMax: 1e7 });
  assert.equal(client.run("RESTORE", "k", 0, halfFloats(1_000)), "OK");
  assert.match(client.run("RESTORE", "k", 0, halfFloats(10_000), "REPLACE"), /^-TOO_LARGE converting/);
  assert.equal(client.run("JSON.ARRLEN", "k"), "1000");
});
