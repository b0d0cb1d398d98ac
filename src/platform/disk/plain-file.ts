import { createReadStream, createWriteStream, rmSync } from "node:fs";
import { mkdtemp, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import type { Readable, Transform } from "node:stream";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { KvorumError, UsageError } from "../../base/errors.ts";

/** A private temporary file that holds the uncompressed contents of an input. */
export interface PlainCopy {
  readonly path: string;
  /** Whether the input was a pipe or standard input, and so cannot be read again. */
  readonly isConsumed: boolean;
  remove(): void;
}

/**
 * Copies standard input ("-"), a pipe or a gzip file to a temporary file, which can be read repeatedly and at any
 * offset. Resolves with undefined for any other path. Rejects with `KvorumError` if the copy fails.
 */
export async function plainCopyOf(name: string, signal: AbortSignal): Promise<PlainCopy | undefined> {
  const stats = await stat(name).catch(() => undefined);
  const isStdin = name === "-" || (name === "/dev/stdin" && stats?.isFile() !== true);
  if (isStdin && process.stdin.isTTY)
    throw new UsageError("standard input is a terminal: pipe a file into the command, or name one");
  const isConsumed = isStdin || stats?.isFIFO() === true;
  if (!isConsumed && !(await isGzipFile(name))) return undefined;
  const fail = (error: NodeJS.ErrnoException): never => {
    const problem = error.code?.startsWith("Z_")
      ? `the gzip data is corrupt or truncated (${error.message})`
      : `cannot copy it to ${tmpdir()} (${error.message}); TMPDIR selects another directory`;
    throw new KvorumError("ERR", `${isStdin ? "standard input" : name}: ${problem}`, { cause: error });
  };
  const directory = await mkdtemp(join(tmpdir(), "kvorum-")).catch(fail);
  const remove = (): void => {
    process.off("exit", remove);
    rmSync(directory, { recursive: true, force: true });
  };
  process.on("exit", remove);
  // The copy keeps the file's name, which shows whether it is a part of an AOF.
  const copyName = isStdin ? "stdin" : basename(name).replace(/(?<=\w)\.gz$/, "");
  const save = async (source: Readable, ...transforms: Transform[]): Promise<string> => {
    const path = join(await mkdtemp(join(directory, "copy-")), copyName);
    await pipeline(source, ...transforms, createWriteStream(path, { mode: 0o600 }), { signal });
    return path;
  };
  try {
    let path = isConsumed ? await save(isStdin ? process.stdin : createReadStream(name)) : name;
    if (await isGzipFile(path)) path = await save(createReadStream(path), createGunzip());
    return { path, isConsumed, remove };
  } catch (error) {
    remove();
    return fail(error as Error);
  }
}

/** Resolves with false for an unreadable path, which the caller reports when it opens it. */
function isGzipFile(path: string): Promise<boolean> {
  return buffer(createReadStream(path, { start: 0, end: 2 })).then(isGzip, () => false);
}

/** Whether the first bytes of a file are those of gzip. */
export function isGzip(head: Buffer): boolean {
  return head.toString("hex", 0, 3) === "1f8b08";
}
