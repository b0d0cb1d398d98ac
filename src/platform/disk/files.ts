import { isUtf8 } from "node:buffer";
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
  /** Reads a text file in UTF-8 or UTF-16, as editors save it. Throws KvorumError for other encodings. */
  readSavedText(path: string, bytesMax: number): string;
  /** Like `readSavedText`, but lines that start with # may be in a legacy encoding such as Latin-1. */
  readCommentedText(path: string, bytesMax: number): string;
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
  readCommentedText(path, bytesMax) {
    return readBounded(path, bytesMax, (bytes) => {
      // UTF-16 has zero bytes, and its lines cannot be found before it is decoded.
      if (isUtf8(bytes) || bytes.includes(0)) return decodeText(bytes);
      return decodeText(Buffer.from(bytes.toString("latin1").replace(/^[ \t]*#.*/gm, ""), "latin1"));
    });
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

/**
 * Decodes UTF-8, or UTF-16 as PowerShell and Notepad write it. UTF-16 is detected by its byte order mark, or
 * by a zero byte in the first character, which is always ASCII in these files. Other encodings are rejected,
 * because misreading them would silently change a password.
 */
function decodeText(bytes: Buffer): string {
  const [first, second, third, fourth] = bytes;
  const isUtf32 = (first === 0 && second === 0) || (third === 0 && fourth === 0);
  if (isUtf32) throw new Error("it is UTF-32 or binary data: save it as UTF-8");
  const isLittle = (first === 0xff && second === 0xfe) || (first !== 0 && second === 0);
  const isBig = (first === 0xfe && second === 0xff) || (first === 0 && second !== 0);
  const encoding = isLittle ? "utf-16le" : isBig ? "utf-16be" : "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new Error(`it is not valid ${encoding.toUpperCase()}: save it as UTF-8`);
  }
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
};
