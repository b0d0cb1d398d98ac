import type { Glob } from "../../../base/glob.ts";
import { limits } from "../../../base/limits.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { stepsPerRandomKey, stepsPerWalkedKey } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Steps } from "../../executor/long/budget.ts";
import { bytesOf, keyLength, keyStart, viewOfPage } from "../../storage/memory/record.ts";
import { findKey } from "../shared/lookup.ts";
import { draw, mix } from "../shared/random.ts";
import { KeyWalk, patternTooCostly, readPattern, runWalk } from "./key-walk.ts";

/** KEYS and RANDOMKEY. */
export const keyListingCommands: EngineCommands = {
  keys: { run: keys, since: 1, allocates: "none", event: "none", isLong: true },
  randomkey: { run: randomkey, since: 1, allocates: "none", event: "none" },
};

function keys(x: Execution): void {
  const glob = readPattern(x, 1);
  if (glob === undefined) return;
  if (glob.isPlain) {
    const handle = findKey(x, 1);
    const found = handle !== 0 && !x.state.shard.isForeign(x.keyspace, handle);
    x.out.array(found ? 1 : 0);
    if (found) x.out.bulk(x.args.bytes, x.args.start[1]!, x.args.end[1]!);
    return;
  }
  const walk = new KeyWalk(x, 0, glob, new ReplyWriter());
  runWalk(x, walk, listKeys(walk, glob, x.out, x.state.limits.outputBytesMax));
}

/**
 * Writes the reply of KEYS. All keys are collected before any is written, since the reply begins with the
 * array length.
 */
function* listKeys(walk: KeyWalk, glob: Glob, out: ReplyWriter, bytesMax: number): Steps {
  for (;;) {
    const isFinished = walk.advance(limits.keysPerSlice);
    if (glob.gaveUp || walk.bytes + headerBytes > bytesMax) {
      out.error(glob.gaveUp ? patternTooCostly : tooLarge(bytesMax));
      return;
    }
    if (isFinished) break;
    yield;
  }
  yield* walk.writeTo(out);
}

const headerBytes = 32;
function tooLarge(bytesMax: number): string {
  return `TOO_LARGE KEYS would answer more than ${bytesMax} bytes, use SCAN`;
}

function randomkey(x: Execution): void {
  const handle = randomRecord(x);
  if (handle === 0) {
    x.out.null();
    return;
  }
  const { arena } = x.keyspace;
  const start = keyStart(arena, handle);
  x.out.bulk(bytesOf(arena, handle), start, start + keyLength(arena, handle), viewOfPage(arena, handle));
}

/**
 * Returns the handle of a random record, or 0 if none is found. It picks among several records that follow a
 * random hash, because always taking the first would favour keys after a wide gap in the hashes.
 */
function randomRecord(x: Execution): number {
  const { keyspace } = x;
  const random = draw(x);
  x.work += stepsPerRandomKey;
  const found: number[] = [];
  const isOwn = (handle: number): boolean => !x.state.shard.isForeign(keyspace, handle);
  const take = (handle: number): void => {
    if (isOwn(handle) && !found.includes(handle)) found.push(handle);
  };
  const next = keyspace.scan(random >>> 1, sampleKeys, take);
  if (next === 0) keyspace.scan(0, sampleKeys, take);
  // All sampled keys may have expired, so scan more.
  if (found.length === 0) {
    x.work += Math.min(keyspace.records, limits.keysPerSlice) * stepsPerWalkedKey;
    keyspace.scan(0, limits.keysPerSlice, (handle) => isOwn(handle) && found.push(handle));
  }
  return found.length === 0 ? 0 : found[mix(random) % found.length]!;
}

const sampleKeys = 16;
