import { Glob } from "../../../base/glob.ts";
import { limits } from "../../../base/limits.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { stepsPerPatternStep, stepsPerWalkedKey } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Steps } from "../../executor/long/budget.ts";
import { runJob } from "../../executor/long/runner.ts";
import type { ShardState } from "../../state/shard/shard-state.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { bytesOf, keyLength, keyStart, viewOfPage } from "../../storage/memory/record.ts";
import { typeOf } from "../../storage/trees/head.ts";
import { reject } from "../shared/errors.ts";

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
  readonly #shard: ShardState;
  readonly #glob: Glob | undefined;
  readonly #writer: ReplyWriter;
  readonly #chunks: Buffer[] = [];
  /** The number of keys visited so far, rounded up. */
  keysPassed = 0;

  /**
   * If `glob` is undefined, every key matches. Keys are buffered in `writer`, which nothing else may use
   * until the iteration ends.
   */
  constructor({ keyspace, state }: Execution, cursor: number, glob: Glob | undefined, writer: ReplyWriter) {
    this.#keyspace = keyspace;
    this.#shard = state.shard;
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
      this.keysPassed += keysPerCheck;
    } while (this.cursor !== 0 && left > 0 && this.bytes < bytesMax && this.#steps < stepsMax);
    return this.cursor === 0;
  }

  /** The CPU cost of the iteration so far, in the steps defined in costs.ts. */
  get work(): number {
    return this.keysPassed * stepsPerWalkedKey + this.#steps * stepsPerPatternStep;
  }

  get #steps(): number {
    return this.#glob?.steps ?? 0;
  }

  /** Writes the collected keys to `out` as an array. */
  *writeTo(out: ReplyWriter): Steps {
    const writer = this.#writer;
    out.array(this.count);
    for (let written = 0; this.#chunks.length > 0;) {
      if (written >= writtenBytesMax) {
        yield;
        written = 0;
      }
      const chunk = this.#chunks.shift()!;
      out.raw(chunk);
      written += chunk.length;
    }
    out.raw(writer.buffer.subarray(0, writer.length));
    writer.truncate(0);
  }

  #visit(handle: number): void {
    const { arena } = this.#keyspace;
    if (this.#shard.isForeign(this.#keyspace, handle)) return;
    if (this.kind !== undefined && typeOf(arena, handle) !== this.kind) return;
    const start = keyStart(arena, handle);
    const end = start + keyLength(arena, handle);
    const bytes = bytesOf(arena, handle);
    if (this.#glob !== undefined && (this.#glob.gaveUp || !this.#glob.matches(bytes, start, end))) return;
    const before = this.#writer.length;
    this.#writer.bulk(bytes, start, end, viewOfPage(arena, handle));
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
  const { keyPatternBytesMax, spareGlobSteps } = x.state.limits;
  // Matching one key cannot be interrupted, so limit it to the CPU budget that the script or transaction has
  // left.
  const spareSteps = Math.min(spareGlobSteps, x.workLeft / stepsPerPatternStep);
  if (x.args.lengthOf(index) <= keyPatternBytesMax) return new Glob(x.args.copyOf(index), spareSteps);
  return reject(x, `TOO_LARGE a pattern may have ${keyPatternBytesMax} bytes`);
}

export const patternTooCostly: string = `TOO_LARGE the pattern takes more than ${limits.globStepsMax} steps on one key`;

/**
 * Runs `steps`, which advances `walk` and writes the reply. Most calls end within their first batch. The
 * others continue in time slices, and see the changes that other commands make in between.
 */
export function runWalk(x: Execution, walk: KeyWalk, steps: Steps): void {
  let counted = 0;
  const isDone = (own: Execution): boolean => {
    const { done } = steps.next();
    const work = walk.work + (own.state.rules.generalLimits ? walk.bytes : 0);
    own.work += work - counted;
    counted = work;
    return done === true;
  };
  if (isDone(x)) return;
  if (!x.maySlice && !x.state.rules.generalLimits) {
    x.out.error(
      `ERR KEYS over more than ${limits.keysPerSlice} keys is not allowed in a transaction, use SCAN`,
    );
    return;
  }
  runJob(x, {
    isolation: "none",
    elements: Number.POSITIVE_INFINITY,
    *steps(own) {
      while (!isDone(own)) yield;
    },
  });
}

/**
 * Maximum bytes copied into the reply per time slice. This takes about 2 ms, and is more than one batch
 * collects.
 */
const writtenBytesMax = 4 * limits.outputHighWaterBytes;

/** The number of keys visited between two checks of the limits. */
const keysPerCheck = 4;
