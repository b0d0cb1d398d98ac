import { createReadStream, createWriteStream, rmSync } from "node:fs";
import { mkdtemp, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { addAbortSignal, type Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { KvorumError, UsageError } from "../../base/errors.ts";

const gzipMagic = Buffer.from([0x1f, 0x8b]);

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
  const path = join(directory, isStdin ? "stdin" : basename(name).replace(/(?<=\w)\.gz$/, ""));
  try {
    await writeUncompressed(isStdin ? process.stdin : createReadStream(name), path, signal);
    return { path, isConsumed, remove };
  } catch (error) {
    remove();
    return fail(error as Error);
  }
}

/** Resolves with false for an unreadable path, which the caller reports when it opens it. */
function isGzipFile(path: string): Promise<boolean> {
  const head = buffer(createReadStream(path, { start: 0, end: gzipMagic.length - 1 }));
  return head.then(isGzip, () => false);
}

function isGzip(head: Buffer): boolean {
  return gzipMagic.equals(head.subarray(0, gzipMagic.length));
}

async function writeUncompressed(input: Readable, path: string, signal: AbortSignal): Promise<void> {
  const chunks: AsyncIterableIterator<Buffer> = addAbortSignal(signal, input)[Symbol.asyncIterator]();
  try {
    let head = Buffer.alloc(0);
    while (head.length < gzipMagic.length) {
      const { done, value } = await chunks.next();
      if (done) break;
      head = Buffer.concat([head, value]);
    }
    const whole = async function* (): AsyncGenerator<Buffer> {
      yield head;
      yield* chunks;
    };
    const output = createWriteStream(path, { flags: "wx", mode: 0o600 });
    await (isGzip(head) ? pipeline(whole, createGunzip(), output, { signal }) : pipeline(whole, output));
  } finally {
    input.destroy();
  }
}
