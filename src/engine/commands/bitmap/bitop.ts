import { combineBits, combinedBits, countOccurrences } from "../../../base/bits.ts";
import { windowBytes } from "../../../base/kernels/bitmap.ts";
import { limits } from "../../../base/limits.ts";
import { allocateBuffer } from "../../../base/memory/allocations.ts";
import { copyBytes, viewOf } from "../../../base/words.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { bitsPerStep, stepsPerCombinedChunk, stepsPerNewChunk } from "../../costs.ts";
import { refusesMemory, refusesWork } from "../../executor/command-work.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { runJob } from "../../executor/long/runner.ts";
import { markRaw, valueLength } from "../../storage/memory/record.ts";
import { isChunked, stringLength } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { ChunkWriter } from "../../structures/strings/chunk-writer.ts";
import { chunkBytes, openString } from "../../structures/strings/string-reader.ts";
import { treeBytesOf } from "../../types/size.ts";
import { reject, syntaxError } from "../shared/errors.ts";
import { findKey, readStringInParts } from "../shared/lookup.ts";
import { peekKey } from "../shared/peek.ts";
import { putBytes, removeRecord } from "../shared/values.ts";

export const bitopCommands: EngineCommands = {
  bitop: {
    run: bitop,
    since: 4,
    newArguments: { since: 8, areIn: (args) => newOperatorOf(args) !== undefined },
    allocates: "value",
    event: ["string", "set"],
  },
};

/** Index of the first source key in BITOP operation destination key [key ...]. */
const firstSource = 3;

/**
 * A BITOP operator, as a truth table. The source values are combined into the result one after the other. Two
 * 0 bits always give 0.
 */
interface Operation {
  /** The initial value of every byte of the result. */
  readonly before: number;
  /** Mask for the result of combining a 1 bit with a 0 bit: -1 (all ones) if it is 1, otherwise 0. */
  readonly differing: number;
  /** Mask for the result of combining two 1 bits: -1 (all ones) if it is 1, otherwise 0. */
  readonly common: number;
}

const and: Operation = { before: 0xff, differing: 0, common: -1 };
const or: Operation = { before: 0, differing: -1, common: -1 };
const xor: Operation = { before: 0, differing: -1, common: 0 };
const not: Operation = { before: 0xff, differing: -1, common: 0 };

/**
 * The operators of Redis 8.2 that combine the first source X with the union U of the others. DIFF is X and
 * not U, DIFF1 is U and not X, and ANDOR is X and U. Each is computed by starting with U and applying the
 * listed operations with X in turn.
 */
const withUnion = { diff: [and, xor], diff1: [or, xor], andor: [and] } as const;

/** An operator of Redis 8.2. ONE keeps the bits that are set in exactly one source. */
type NewOperator = keyof typeof withUnion | "one";

function newOperatorOf(args: Arguments): NewOperator | undefined {
  return (["diff", "diff1", "andor", "one"] as const).find((name) => args.count > 1 && args.is(1, name));
}

/** Combines the bits of several values. Absent keys and shorter values are padded with zeros. */
function bitop(x: Execution): void {
  const operation = readOperation(x);
  if (operation === undefined) return;
  const sources = findSources(x);
  if (sources === undefined) return;
  const { arena } = x.keyspace;
  let size = 0;
  for (const handle of sources) size = Math.max(size, stringLength(arena, handle));
  if (sources.some((handle) => isChunked(arena, handle))) {
    storeChunked(x, operation, sources, size);
    return;
  }
  if (refusesWork(x, (sources.length * size * 8) / bitsPerStep)) return;
  if (size === 0) {
    const old = findKey(x, 2);
    if (old !== 0) removeRecord(x, old);
  } else {
    const result = resultBuffer(size);
    for (let at = 0; at < size; at += windowBytes) {
      const length = Math.min(windowBytes, size - at);
      copyBytes(combine(x, operation, sources, at, length), 0, length, result, at);
    }
    markRaw(arena, putBytes(x, 2, result, 0, size, 0));
  }
  x.out.integer(size);
}

/** Returns an uninitialized buffer of at least `size` bytes. Allocating one would take longer than filling it. */
function resultBuffer(size: number): Buffer {
  if (size <= spare.bytes.length) return spare.bytes;
  const bytes = allocateBuffer(size);
  if (size <= limits.spareBitopBytesMax) spare.set(bytes, 0, size);
  return bytes;
}

/** Holds the buffer of an earlier result. `releaseScratch` drops a large one. */
const spare = new Span();

export function spareBitopBytes(): number {
  return spare.bytes.length;
}

/** Stores a result of `size` bytes in chunks, in time slices if it is large. */
function storeChunked(
  x: Execution,
  operation: Operation | NewOperator,
  sources: readonly number[],
  size: number,
): void {
  const { keyspace } = x;
  let storedBytes = 0;
  for (const handle of sources)
    if (handle !== 0) storedBytes += valueLength(keyspace.arena, handle) + treeBytesOf(keyspace, handle);
  // Only NOT fills the gaps that all sources have.
  const resultBytes = operation === not ? size : Math.min(size, storedBytes);
  if (refusesMemory(x, resultBytes)) return;
  const chunks = Math.ceil(resultBytes / chunkBytes);
  const lookups = sources.length * chunks;
  runJob(x, {
    isolation: "write",
    elements: lookups,
    bytes: Math.max(storedBytes, resultBytes),
    work: lookups * stepsPerCombinedChunk + chunks * stepsPerNewChunk + (storedBytes * 8) / bitsPerStep,
    steps: (own, budget) => combineChunks(own, budget, operation, size),
  });
}

function* combineChunks(
  x: Execution,
  budget: Budget,
  operation: Operation | NewOperator,
  size: number,
): Steps {
  const writer = new ChunkWriter().open(x);
  let sources = peekSources(x);
  for (let at = 0; ; at += chunkBytes) {
    if (operation !== not) at = nextStored(x, sources, at, size);
    if (at >= size) break;
    writer.write(at, combine(x, operation, sources, at, chunkBytes), 0, Math.min(chunkBytes, size - at));
    if (!budget.spend(sources.length * stepsPerCombinedChunk)) continue;
    yield;
    // Records may move between slices.
    sources = peekSources(x);
  }
  writer.put(2, size);
  x.out.integer(size);
}

function peekSources(x: Execution): number[] {
  return Array.from({ length: x.args.count - firstSource }, (_, i) => peekKey(x, firstSource + i));
}

/** Returns the first offset in [from, to) that is not a gap in all sources, or else `to`. */
function nextStored(x: Execution, sources: readonly number[], from: number, to: number): number {
  let next = to;
  for (const handle of sources) {
    const string = openString(x.keyspace, handle);
    if (string.seek(from, next)) return from;
    next = string.end;
  }
  return next;
}

/**
 * Computes `size` bytes of the result from offset `at` on, and returns a shared buffer that starts with them. The range
 * must not be longer than `windowBytes`, or cross a chunk boundary in any of the records `sources`.
 */
function combine(
  x: Execution,
  operation: Operation | NewOperator,
  sources: readonly number[],
  at: number,
  size: number,
): Buffer {
  const joined = combinedBits().fill(typeof operation === "object" ? operation.before : 0, 0, size);
  if (typeof operation === "object") for (const handle of sources) join(x, handle, at, operation, size);
  else if (operation === "one") keepUnique(x, sources, at, size);
  else {
    for (const handle of sources.slice(1)) join(x, handle, at, or, size);
    for (const step of withUnion[operation]) join(x, sources[0]!, at, step, size);
  }
  return joined;
}

function keepUnique(x: Execution, sources: readonly number[], at: number, size: number): void {
  const [once, repeated] = [viewOf(combinedBits()), viewOf(Buffer.alloc(size))];
  for (const handle of sources) {
    const { view, from, length } = segmentOf(x, handle, at, size);
    x.work += 2 * Math.ceil((length * 8) / bitsPerStep);
    countOccurrences(once, repeated, view, from, length);
  }
}

/** Combines `size` bytes of the value of record `handle` into the result. Handle 0 stands for an empty value. */
function join(
  x: Execution,
  handle: number,
  at: number,
  { differing, common }: Operation,
  size: number,
): void {
  const { bytes, from, length } = segmentOf(x, handle, at, size);
  x.work += Math.ceil((length * 8) / bitsPerStep);
  combineBits(size, bytes, from, length, differing, common);
}

/** Returns up to `length` stored bytes of a string from offset `at` on; none in a gap. */
function segmentOf(x: Execution, handle: number, at: number, length: number): Span {
  const string = openString(x.keyspace, handle);
  return string.seek(at, at + length) ? string.segment : noBytes;
}

const noBytes = new Span();

function readOperation(x: Execution): Operation | NewOperator | undefined {
  const { args } = x;
  const name = x.state.rules.redis8Arguments ? newOperatorOf(args) : undefined;
  if (name !== undefined) {
    if (name === "one" || args.count > firstSource + 1) return name;
    return reject(x, `ERR BITOP ${name.toUpperCase()} must be called with at least two source keys.`);
  }
  if (args.is(1, "and")) return and;
  if (args.is(1, "or")) return or;
  if (args.is(1, "xor")) return xor;
  if (!args.is(1, "not")) x.out.error(syntaxError);
  else if (args.count === firstSource + 1) return not;
  else x.out.error("ERR BITOP NOT must be called with a single source key.");
  return undefined;
}

/**
 * Returns the record handles of the source keys, with 0 for missing keys. Replies with an error and returns
 * undefined if one is not a string or they are too long in total.
 */
function findSources(x: Execution): number[] | undefined {
  const { arena } = x.keyspace;
  const sources: number[] = [];
  let bytes = 0;
  for (let i = firstSource; i < x.args.count; i++) {
    const handle = readStringInParts(x, i);
    if (handle === undefined) return undefined;
    bytes += stringLength(arena, handle);
    sources.push(handle);
  }
  if (bytes <= x.state.limits.bitopBytesMax) return sources;
  return reject(x, `TOO_LARGE BITOP would join ${bytes} bytes, it may join ${x.state.limits.bitopBytesMax}`);
}
