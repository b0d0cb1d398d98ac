import { join } from "node:path";
import { assert } from "../../base/assert.ts";
import { KvorumError, newerReleaseError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import { crc32 } from "../../platform/crc32.ts";
import type { Disk, DiskError, DiskFile } from "../../platform/disk/disk.ts";
import { isCode, isOutOfSpace, removeIfExists, syncFile, withFile, writeTo } from "../file-helpers.ts";
import { replaceFile } from "../replace-file.ts";

/**
 * Contents of a small, checksummed JSON file. `format` lets a release detect files written by newer releases.
 */
export interface SmallFile {
  readonly format: number;
  readonly [field: string]: unknown;
}

/** Captures the JSON text before the checksum field, and the checksum, which is the last field. */
const layout = /^(\{\n.*),\n {2}"crc32": "([0-9a-f]{8})"\n\}\n$/s;

/**
 * Reads a file written by `replaceSmallFile`; undefined if it does not exist. Throws KvorumError if it is
 * corrupt or its format is newer than `format`. Syncs the directory first, because a previous process may
 * have crashed before doing so.
 */
export async function readSmallFile(
  disk: Disk,
  directory: string,
  name: string,
  format: number,
): Promise<SmallFile | undefined> {
  const path = join(directory, name);
  await disk.syncDirectory(directory);
  const text = await readText(disk, path);
  if (text === undefined) return undefined;
  const fields = fieldsOf(currentText(text));
  if (fields === undefined) {
    reached("small-file-damaged");
    throw new KvorumError("ERR", `${path} is damaged: its checksum is wrong; restore a backup`);
  }
  const value = JSON.parse(`${fields}}`) as SmallFile;
  if (value.format > format) {
    const versions = `format ${value.format}, and this one knows ${format}`;
    throw newerReleaseError(`${path} (${versions})`);
  }
  return value;
}

/**
 * Replaces a file atomically; durable when this resolves. If the volume has no space for a new file, the
 * existing one is overwritten in place.
 */
export async function replaceSmallFile(
  disk: Disk,
  directory: string,
  name: string,
  value: SmallFile,
): Promise<void> {
  const path = join(directory, name);
  const bytes = encode(value);
  assert(bytes.length <= limits.smallFileBytesMax, "the file must not exceed smallFileBytesMax");
  const temporary = `${path}.new`;
  try {
    await removeIfExists(disk, temporary);
    await replaceFile(disk, path, { temporary, fill: (out) => writeTo(out, [bytes], 0) });
  } catch (error) {
    if (!isOutOfSpace(error) || error.call === "syncDirectory") throw error;
    await overwriteInPlace(disk, path, bytes, error);
  }
}

/**
 * Candidate offsets for the temporary copy during an in-place overwrite. The first offset past both the old
 * and the new content is used, so that both fit in the file's existing 1 KiB or 4 KiB block.
 */
const secondCopyOffsets = [512, 2_048] as const;

/**
 * Overwrites a file in place, without allocating a block, inode or directory entry. A crash at any step
 * leaves one valid copy:
 *
 *     [old]  ──►  [old][new]  ──►  [new][new]  ──►  [new]
 *
 * Rejects with `shortage` if the file does not exist yet or the content is too long.
 */
async function overwriteInPlace(disk: Disk, path: string, bytes: Buffer, shortage: DiskError): Promise<void> {
  try {
    await withFile(disk, path, { mode: "write" }, async (file) => {
      await finishOverwrite(file);
      const longest = Math.max(bytes.length, await file.size());
      const offset = secondCopyOffsets.find((at) => at >= longest);
      if (offset === undefined) throw shortage;
      await writeTo(file, [bytes], offset);
      await syncFile(file);
      await finishOverwrite(file);
    });
    reached("small-file-overwritten");
  } catch (error) {
    throw isCode(error, "ENOENT") ? shortage : error;
  }
}

/** Completes a partial in-place overwrite, so that the file contains only the valid copy. */
async function finishOverwrite(file: DiskFile): Promise<void> {
  const text = await textOf(file);
  const validText = currentText(text);
  if (validText === text) return;
  const bytes = Buffer.from(validText, "latin1");
  await writeTo(file, [bytes], 0);
  await syncFile(file);
  await file.truncate(bytes.length);
  await syncFile(file);
}

/**
 * Extracts the current content from a file that may be partly overwritten: the whole text if it is valid,
 * otherwise the second copy, otherwise the first. Returns the whole text if none is valid.
 */
function currentText(text: string): string {
  const seconds = secondCopyOffsets.map((place) => text.slice(place));
  const firsts = secondCopyOffsets.map((place) => text.slice(0, place).replace(/\0+$/, ""));
  return [text, ...seconds, ...firsts].find((one) => fieldsOf(one) !== undefined) ?? text;
}

/**
 * Returns the JSON text before the checksum field (without a closing brace), or undefined if the checksum is
 * wrong.
 */
function fieldsOf(text: string): string | undefined {
  const [, fields, checksum] = layout.exec(text) ?? [];
  return fields !== undefined && checksum === checksumOf(fields) ? fields : undefined;
}

async function readText(disk: Disk, path: string): Promise<string | undefined> {
  try {
    return await withFile(disk, path, { mode: "read" }, textOf);
  } catch (error) {
    if (isCode(error, "ENOENT")) return undefined;
    throw error;
  }
}

/** Reads a file as Latin-1, because UTF-8 decoding could map different bytes to the same text. */
async function textOf(file: DiskFile): Promise<string> {
  const bytes = Buffer.alloc(limits.smallFileBytesMax);
  return bytes.toString("latin1", 0, await file.read(bytes, 0, bytes.length, 0));
}

/** Serializes a value as human-readable ASCII JSON with a checksum as its last field. */
function encode(value: SmallFile): Buffer {
  const json = JSON.stringify(value, undefined, 2).replace(/[^\x20-\x7e\n]/g, asEscape);
  const fields = json.slice(0, json.lastIndexOf("\n}"));
  return Buffer.from(`${fields},\n  "crc32": "${checksumOf(fields)}"\n}\n`, "latin1");
}

function asEscape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

function checksumOf(text: string): string {
  const bytes = Buffer.from(text, "latin1");
  return crc32(bytes, 0, bytes.length).toString(16).padStart(8, "0");
}
