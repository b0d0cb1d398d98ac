import { limits } from "../../../base/limits.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { stepsPerElement, stepsPerPatternStep } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import { Span } from "../../storage/trees/item.ts";
import type { Elements } from "../../structures/collections/elements.ts";
import { patternTooCostly } from "../keys/key-walk.ts";
import type { ScanOptions } from "./scan-options.ts";

/** What is asked of a collection here. `isTree` tells that its elements are in the order of hashes. */
export type Scanned = Pick<
  Elements,
  "isTree" | "seekHash" | "seekRank" | "isAtElement" | "hash" | "forward" | "pack"
>;

/**
 * Answers HSCAN, SSCAN or ZSCAN. A small collection is answered whole. A large one is in the order of hashes, and the cursor is the
 * hash of the element that comes next. Elements with the same hash are never parted, so that an element which stays is never
 * missed, whatever comes and goes meanwhile.
 *
 * `write` writes the present element as bulks, and returns how many they are.
 */
export function scanElements(
  x: Execution,
  elements: Scanned,
  cursor: number,
  { glob, count }: ScanOptions,
  write: (out: ReplyWriter) => number,
): void {
  const { out, scratch } = x;
  scratch.truncate(0);
  let bulks = 0;
  let passed = 0;
  let next = 0;
  let hash = -1;
  if (elements.isTree) elements.seekHash(cursor);
  else elements.seekRank(0);
  for (; elements.isAtElement; elements.forward()) {
    if (elements.isTree && elements.hash !== hash) {
      ({ hash } = elements);
      if (passed >= count || scratch.length >= limits.outputHighWaterBytes || isCostly()) {
        next = hash;
        break;
      }
    }
    passed++;
    const { pack } = elements;
    pack.readKey(pack.at, key);
    if (glob === undefined || glob.matches(key.bytes, key.from, key.to)) bulks += write(scratch);
  }
  x.work += passed * stepsPerElement + (glob?.steps ?? 0) * stepsPerPatternStep + scratch.length;
  if (glob?.gaveUp) {
    out.error(patternTooCostly);
    return;
  }
  out.array(2);
  out.bulkText(String(next));
  out.array(bulks);
  out.raw(scratch.buffer.subarray(0, scratch.length));
  scratch.truncate(0);

  function isCostly(): boolean {
    return glob !== undefined && glob.steps >= limits.globStepsMax;
  }
}

const key: Span = new Span();
