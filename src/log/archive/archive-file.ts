import { basename } from "node:path";
import { KvorumError, newerReleaseError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { crc32 } from "../../platform/crc32.ts";
import type { FileSource, ReadableFile } from "../../platform/disk/disk.ts";
import type { Entry, EntryKind } from "../../raft/types.ts";
import { isSkippedCommand, type SkippedCommand } from "../directory/skipped-commands.ts";
import { entryKinds } from "../entry.ts";
import { withFile } from "../file-helpers.ts";
import { type ArchiveName, archiveName, parseArchiveName } from "./archive-name.ts";

export interface ArchiveHeader extends ArchiveName {
  readonly previousTerm: number;
  readonly lastTerm: number;
  /** All commands that the member excludes because of `kvorum skip`, including those in other files. */
  readonly skipped: readonly SkippedCommand[];
}

/** Consecutive committed log entries. ../README.md describes the file format. */
export interface ArchiveFile {
  readonly header: ArchiveHeader;
  readonly entries: readonly Entry[];
}

const magic = "kvorumla";
const format = 1;
const prefixBytes = 16;
const entryHeadBytes = 11;
const crcBytes = 4;
/** The header is dominated by the skipped commands, which fit into a small file. */
const headerBytesMax = 2 * limits.smallFileBytesMax;
const fileBytesMax = headerBytesMax + limits.archiveFileBytes + limits.logPayloadBytesMax;
const knownKinds: readonly number[] = Object.values(entryKinds).filter((kind) => kind !== entryKinds.base);

/** Returns the size of an entry in an archive file. */
export function archivedBytes({ payload }: Entry): number {
  return entryHeadBytes + payload.length;
}

export function encodeArchive({ header, entries }: ArchiveFile): Buffer {
  const json = Buffer.from(JSON.stringify(header));
  const entryBytes = entries.reduce((sum, entry) => sum + archivedBytes(entry), 0);
  const bytes = Buffer.allocUnsafe(prefixBytes + json.length + entryBytes + 2 * crcBytes);
  let at = bytes.write(magic, "latin1");
  at = bytes.writeUInt32LE(format, at);
  at = bytes.writeUInt32LE(json.length, at);
  at += json.copy(bytes, at);
  const headerCrc = crc32(bytes, 0, at);
  const entriesAt = bytes.writeUInt32LE(headerCrc, at);
  at = entriesAt;
  for (const { term, kind, payload } of entries) {
    at = bytes.writeUInt32LE(payload.length, at);
    at = bytes.writeUIntLE(term, at, 6);
    at = bytes.writeUInt8(kind, at);
    at += payload.copy(bytes, at);
  }
  bytes.writeUInt32LE(crc32(bytes, entriesAt, at, headerCrc), at);
  return bytes;
}

/** Reads and validates a whole archive file. Rejects with KvorumError if it is damaged. */
export function readArchive(source: FileSource, path: string): Promise<ArchiveFile> {
  return withFile(source, path, { mode: "read" }, async (file) =>
    decodeArchive(path, await readStart(file, fileBytesMax)),
  );
}

/** Reads and validates only the header of an archive file. */
export function readArchiveHeader(source: FileSource, path: string): Promise<ArchiveHeader> {
  return withFile(
    source,
    path,
    { mode: "read" },
    async (file) => decodeHeader(path, await readStart(file, headerBytesMax)).header,
  );
}

/** Decodes the content of the archive file `path`. The payloads are views of `bytes`. */
export function decodeArchive(path: string, bytes: Buffer): ArchiveFile {
  const { header, crc, entriesAt } = decodeHeader(path, bytes);
  const end = bytes.length - crcBytes;
  if (end < entriesAt || crc32(bytes, entriesAt, end, crc) !== bytes.readUInt32LE(end))
    throw damaged(path, "it is truncated, or the checksum of its entries is wrong");
  const entries: Entry[] = [];
  let at = entriesAt;
  let lastTerm = header.previousTerm;
  for (let index = header.previousIndex + 1; index <= header.lastIndex; index++) {
    const payloadAt = at + entryHeadBytes;
    if (payloadAt > end) throw damaged(path, `entry ${index} is missing`);
    const term = bytes.readUIntLE(at + 4, 6);
    const kind = bytes[at + 10] as EntryKind;
    if (term < lastTerm || !knownKinds.includes(kind)) throw damaged(path, `entry ${index} is invalid`);
    at = payloadAt + bytes.readUInt32LE(at);
    entries.push({ term, index, kind, payload: bytes.subarray(payloadAt, at) });
    lastTerm = term;
  }
  if (at !== end || lastTerm !== header.lastTerm) throw damaged(path, "its entries do not match its header");
  return { header, entries };
}

function decodeHeader(
  path: string,
  bytes: Buffer,
): { header: ArchiveHeader; crc: number; entriesAt: number } {
  if (bytes.length < prefixBytes || bytes.toString("latin1", 0, magic.length) !== magic)
    throw damaged(path, "it does not begin with a header");
  const end = prefixBytes + bytes.readUInt32LE(12);
  if (end + crcBytes > Math.min(bytes.length, headerBytesMax)) throw damaged(path, "its header is truncated");
  const crc = crc32(bytes, 0, end);
  if (crc !== bytes.readUInt32LE(end)) throw damaged(path, "the checksum of its header is wrong");
  if (bytes.readUInt32LE(8) > format) throw newerReleaseError(path, "use that release");
  const header = parseHeader(bytes.toString("utf8", prefixBytes, end));
  if (header === undefined) throw damaged(path, "its header is invalid");
  const name = archiveName(header);
  // Recovery selects files by the fields in their names.
  if (basename(path) !== name && parseArchiveName(basename(path)) !== undefined)
    throw damaged(path, `it has the content of ${name}`);
  return { header, crc, entriesAt: end + crcBytes };
}

function parseHeader(json: string): ArchiveHeader | undefined {
  try {
    const header = JSON.parse(json) as ArchiveHeader;
    const { group, previousIndex, previousTerm, lastIndex, lastTerm, coveredWallMs } = header;
    const isValid =
      [group, previousIndex, previousTerm, lastIndex, lastTerm, coveredWallMs].every(Number.isSafeInteger) &&
      parseArchiveName(archiveName(header)) !== undefined &&
      lastIndex >= previousIndex &&
      lastIndex - previousIndex <= limits.archiveFileEntriesMax &&
      header.skipped.every(isSkippedCommand);
    return isValid ? header : undefined;
  } catch {
    return undefined;
  }
}

/** Reads a file, but at most its first `bytesMax` bytes. */
async function readStart(file: ReadableFile, bytesMax: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(Math.min(await file.size(), bytesMax));
  for (let at = 0; at < bytes.length;) {
    const read = await file.read(bytes, at, bytes.length - at, at);
    if (read === 0) return bytes.subarray(0, at);
    at += read;
  }
  return bytes;
}

function damaged(path: string, reason: string): KvorumError {
  return new KvorumError("ERR", `the archive file ${path} is damaged: ${reason}`, { kind: "damaged" });
}
