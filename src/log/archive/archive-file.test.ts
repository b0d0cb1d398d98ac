import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Chance } from "../../../test/support/chance.ts";
import { archiveSample as sample } from "../../../test/support/log/archive-sample.ts";
import { testSize } from "../../../test/support/test-size.ts";
import { KvorumError } from "../../base/errors.ts";
import { crc32 } from "../../platform/crc32.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { decodeArchive, encodeArchive, readArchive } from "./archive-file.ts";
import { archiveName, parseArchiveName } from "./archive-name.ts";

const name = archiveName(sample.header);
const encoded = encodeArchive(sample);

/** Returns the sample with one byte replaced, and with correct checksums. */
function forged(at: number, value: number): Buffer {
  const bytes = Buffer.from(encoded).fill(value, at, at + 1);
  const headerEnd = 16 + encoded.readUInt32LE(12);
  const crc = crc32(bytes, 0, headerEnd);
  bytes.writeUInt32LE(crc, headerEnd);
  bytes.writeUInt32LE(crc32(bytes, headerEnd + 4, bytes.length - 4, crc), bytes.length - 4);
  return bytes;
}

test("the golden file is read and written unchanged", async () => {
  const path = join(import.meta.dirname, "../../../../test/backup/golden/archive-1", name);
  assert.deepEqual(await readArchive(systemDisk, path), sample);
  assert.deepEqual(encoded, readFileSync(path));
  assert.equal(archiveName(parseArchiveName(name)!), name);
});

test("a changed byte, a truncation, appended data and a wrong name are detected", () => {
  for (let at = 0; at < encoded.length; at++) {
    const changed = Buffer.from(encoded).fill(encoded[at]! ^ (1 << (at % 8)), at, at + 1);
    for (const bytes of [changed, encoded.subarray(0, at), Buffer.concat([encoded, encoded.subarray(at)])])
      assert.throws(() => decodeArchive(name, bytes), { kind: "damaged" });
  }
  assert.throws(() => decodeArchive(archiveName({ ...sample.header, group: 4 }), encoded), /content of/);
});

test("a newer format is reported as such", () => {
  assert.throws(() => decodeArchive(name, forged(8, 2)), /a newer kvorum wrote/);
});

test("random changes with correct checksums give a consistent file or a clear error", () => {
  const chance = new Chance(1);
  for (let left = testSize(2000, 200_000); left > 0; left--) {
    try {
      const { header, entries } = decodeArchive(
        "file",
        forged(chance.below(encoded.length), chance.below(256)),
      );
      assert.deepEqual([entries.at(-1)!.index, entries.at(-1)!.term], [header.lastIndex, header.lastTerm]);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
    }
  }
});
