import { appendFileSync, closeSync, existsSync, openSync, readdirSync, readSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { TextDecoder } from "node:util";
import { KvorumError } from "../../base/errors.ts";

/**
 * Reads small text files: configuration, users and the shell's history. Use log/replace-file.ts to write one, and
 * disk.ts for the data directory.
 */
export interface Files {
  /** Reads a UTF-8 text file. Throws KvorumError if it is unreadable or larger than `bytesMax`. */
  readText(path: string, bytesMax: number): string;
  /** Reads a text file in UTF-8, or in UTF-16 with a byte order mark. Throws KvorumError for other encodings. */
  readSavedText(path: string, bytesMax: number): string;
  /** Appends to a file. If the file is missing, it is created with owner-only permissions. */
  appendPrivate(path: string, text: string): void;
  exists(path: string): boolean;
  /** Returns the names in a directory, or none if the path is not a directory. Throws KvorumError if it is unreadable. */
  list(path: string): string[];
}

/**
 * Normalizes a path from a setting. Expands a leading `~`, since no shell does that for configuration files
 * and most environment definitions, and trims stray whitespace such as a carriage return. A path that exists
 * as written is left unchanged.
 */
export function expandPath(written: string): string {
  if (existsSync(written)) return written;
  const path = written.trim();
  return /^~(?:$|[/\\])/.test(path) ? join(homedir(), path.slice(1)) : path;
}

const ownerOnly = 0o600;

export const systemFiles: Files = {
  readText(path, bytesMax) {
    return readBounded(path, bytesMax, (bytes) => bytes.toString());
  },
  readSavedText(path, bytesMax) {
    return readBounded(path, bytesMax, decodeText);
  },
  exists: existsSync,
  list(path) {
    try {
      return statSync(path).isDirectory() ? readdirSync(path) : [];
    } catch (error) {
      throw fileError(`cannot read ${path}`, error);
    }
  },
  appendPrivate(path, text) {
    try {
      appendFileSync(path, text, { mode: ownerOnly });
    } catch (error) {
      throw fileError(`cannot write ${path}`, error);
    }
  },
};

function readBounded(path: string, bytesMax: number, decode: (bytes: Buffer) => string): string {
  try {
    return decode(readBytes(path, bytesMax));
  } catch (error) {
    throw fileError(`cannot read ${path}`, error);
  }
}

/** Reads until end of file instead of querying the size, since a pipe or device has none. */
function readBytes(path: string, bytesMax: number): Buffer {
  const file = openSync(path, "r");
  try {
    const bytes = Buffer.alloc(bytesMax + 1);
    let length = 0;
    for (let got = -1; got !== 0 && length < bytes.length; length += got) {
      got = readSync(file, bytes, length, bytes.length - length, null);
    }
    if (length > bytesMax) throw new Error(`it has more than ${bytesMax} bytes`);
    return bytes.subarray(0, length);
  } finally {
    closeSync(file);
  }
}

const encodingsByMark: Readonly<Record<string, string>> = { fffe: "utf-16le", feff: "utf-16be" };

/** Rejects invalid text, because misreading it would silently change a password. */
function decodeText(bytes: Buffer): string {
  const encoding = encodingsByMark[bytes.toString("hex", 0, 2)] ?? "utf-8";
  const text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  if (text.includes("\0"))
    throw new Error("it contains NUL characters, as UTF-16 without a byte order mark does: save it as UTF-8");
  return text;
}

/** Describes a failed file operation, such as "cannot write PATH", with its reason. */
export function fileError(what: string, error: unknown): KvorumError {
  const { code, message } = error as NodeJS.ErrnoException;
  return new KvorumError("ERR", `${what}: ${reasons[code ?? ""] ?? message}`, { cause: error });
}

const reasons: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file",
  EACCES: "permission denied",
  EPERM: "permission denied",
  EISDIR: "it is a directory",
  ENOTDIR: "there is no such file",
  EROFS: "the file system is read-only",
  EBUSY: "it is a mount point; mount its directory instead",
  ENOSPC: "the disk is full",
  ERR_ENCODING_INVALID_ENCODED_DATA: "it is not valid UTF-8 or UTF-16: save it as UTF-8",
};
