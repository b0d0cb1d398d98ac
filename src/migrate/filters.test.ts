import assert from "node:assert/strict";
import { test } from "node:test";
import { newestClient, type Word } from "../../test/support/engine/harness.ts";
import { limits } from "../base/limits.ts";
import type { SendCommand } from "./cluster-keys.ts";
import { readFilterInChunks } from "./filters.ts";
import { Fingerprint } from "./fingerprint.ts";
import { Sequence } from "./redis/sequence.ts";

test("a filter that is too large, unexpected or replaced while it is read is reported", async (t) => {
  const c = newestClient();
  const key = Buffer.from("k");
  c.run("BF.RESERVE", key, 0.01, 1_000);
  const ask: SendCommand = async (words) => c.reply(...(words as Word[]));
  await assert.rejects(readFilterInChunks(ask, key, new Sequence("list", () => {})), /another type/);

  const header = await ask(["BF.SCANDUMP", key, 0]);
  c.run("DEL", key);
  c.run("BF.ADD", key, "a");
  const replaced: SendCommand = async (words) => (words[2] === 0 ? header : ask(words));
  await assert.rejects(
    readFilterInChunks(replaced, key, new Fingerprint()),
    /replaced while it was being read/,
  );

  const usual = { ...limits };
  t.after(() => Object.assign(limits, usual));
  Object.assign(limits, { filterBytesMax: 1_000 });
  const fingerprint = new Fingerprint();
  await readFilterInChunks(replaced, key, fingerprint);
  assert.match(fingerprint.unknownKind, /^a Bloom filter of more than 1000 bytes/);
});
