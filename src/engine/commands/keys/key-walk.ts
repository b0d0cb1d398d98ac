import { Glob, patternTooLong } from "../../../base/glob.ts";
import { limits } from "../../../base/limits.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { stepsPerPatternStep, stepsPerWalkedKey } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { bytesOf, keyLength, keyStart } from "../../storage/memory/record.ts";
import { kindOf } from "../../storage/trees/head.ts";

/**
 * Iterates over the keys of a database in bounded batches, and collects the matching ones as bulk strings.
 * Other commands may run between two batches.
 */
export class KeyWalk {
  /** The scan cursor of the next batch, or 0 when the iteration is complete. */
  cursor: number;
  /** The number of collected keys. `bytes` is their size as RESP bulk strings. */
  count = 0;
  bytes = 0;
  /**
   * If set, only keys of this value type are collected: 0 for strings, or a collection type from
   * storage/trees/head.ts.
   */
  kind: number | undefined;

  readonly #keyspace: Keyspace;
  readonly #glob: Glob | undefined;
  readonly #writer: ReplyWriter;
  readonly #chunks: Buffer[] = [];
  #keysPassed = 0;

  /**
   * If `glob` is undefined, every key matches. Keys are buffered in `writer`, which nothing else may use
   * until the iteration ends.
   */
  constructor(keyspace: Keyspace, cursor: number, glob: Glob | undefined, writer: ReplyWriter) {
    this.#keyspace = keyspace;
    this.cursor = cursor;
    this.#glob = glob;
    this.#writer = writer;
    writer.truncate(0);
  }

  /**
   * Visits about `keys` keys. Stops early after limits.globStepsMax pattern matching steps, or after
   * collecting limits.outputHighWaterBytes bytes. Returns true when the iteration is complete.
   */
  advance(keys: number): boolean {
    const stepsMax = this.#steps + limits.globStepsMax;
    const bytesMax = this.bytes + limits.outputHighWaterBytes;
    const visit = (handle: number): void => this.#visit(handle);
    let left = keys;
    do {
      this.cursor = this.#keyspace.scan(this.cursor, Math.min(left, keysPerCheck), visit);
      left -= keysPerCheck;
      this.#keysPassed += keysPerCheck;
    } while (this.cursor !== 0 && left > 0 && this.bytes < bytesMax && this.#steps < stepsMax);
    return this.cursor === 0;
  }

  /** The CPU cost of the iteration so far, in the steps defined in costs.ts. */
  get work(): number {
    return this.#keysPassed * stepsPerWalkedKey + this.#steps * stepsPerPatternStep;
  }

  get #steps(): number {
    return this.#glob?.steps ?? 0;
  }

  /**
   * Writes the collected keys to `out`, about `bytesMax` bytes per call. Returns true when all are written.
   */
  writeTo(out: ReplyWriter, bytesMax: number): boolean {
    const writer = this.#writer;
    for (let written = 0; this.#chunks.length > 0; ) {
      if (written >= bytesMax) return false;
      const chunk = this.#chunks.shift()!;
      out.raw(chunk);
      written += chunk.length;
    }
    out.raw(writer.buffer.subarray(0, writer.length));
    writer.truncate(0);
    return true;
  }

  #visit(handle: number): void {
    const { arena } = this.#keyspace;
    if (this.kind !== undefined && kindOf(arena, handle) !== this.kind) return;
    const start = keyStart(arena, handle);
    const end = start + keyLength(arena, handle);
    const bytes = bytesOf(arena, handle);
    if (this.#glob !== undefined && (this.#glob.gaveUp || !this.#glob.matches(bytes, start, end))) return;
    const before = this.#writer.length;
    this.#writer.bulk(bytes, start, end);
    this.count++;
    this.bytes += this.#writer.length - before;
    if (this.#writer.length >= limits.outputHighWaterBytes) this.#endChunk();
  }

  #endChunk(): void {
    this.#writer.flush((bytes) => {
      this.#chunks.push(bytes);
      return false;
    });
  }
}

/**
 * Parses argument `index` as a glob pattern, copying its bytes. Replies with an error and returns undefined
 * if it is too long.
 */
export function readPattern(x: Execution, index: number): Glob | undefined {
  if (x.args.lengthOf(index) <= limits.patternBytesMax) return new Glob(x.args.copyOf(index));
  x.out.error(patternTooLong);
  return undefined;
}

export const patternTooCostly: string = `TOO_LARGE the pattern takes more than ${limits.globStepsMax} steps on one key`;

/**
 * The number of keys visited between two checks of the limits. They take under 10 ms even with a worst-case
 * pattern and keys.
 */
const keysPerCheck = 4;
