import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { stepsPerElement, stepsPerPatternStep, stepsPerScannedItem } from "../../costs.ts";
import { isBatchFull } from "../../executor/command-work.ts";
import type { Execution } from "../../executor/execution.ts";
import { Span } from "../../storage/trees/item.ts";
import type { Elements } from "../../structures/collections/elements.ts";
import { patternTooCostly } from "../keys/key-walk.ts";
import type { ScanOptions } from "./scan-options.ts";

/**
 * The part of a collection cursor that `scanElements` uses. If `isTree` is true, the elements are in hash
 * order.
 */
export type Scanned = Pick<
  Elements,
  "isTree" | "seekHash" | "seekRank" | "isAtElement" | "hash" | "forward" | "pack"
>;

/**
 * Writes the reply of HSCAN, SSCAN or ZSCAN. A small collection is returned whole. A large one is in hash
 * order, and the cursor is the hash of the next element. Elements with the same hash are never split across
 * replies, so an element that exists throughout the scan is never missed.
 *
 * `write` writes the current element as bulk strings, and returns their number.
 */
export function scanElements(
  x: Execution,
  elements: Scanned,
  cursor: number,
  { glob, count }: ScanOptions,
  write: (out: ReplyWriter) => number,
): void {
  const { out, scratch } = x;
  const { scanBytesMax, scanStepsMax } = x.state.limits;
  const workBefore = x.work;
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
      if (passed >= count || isFull()) {
        next = hash;
        break;
      }
    }
    passed++;
    const { pack } = elements;
    pack.readKey(pack.at, key);
    if (glob === undefined || glob.matches(key.bytes, key.from, key.to)) bulks += write(scratch);
  }
  countWork();
  x.extraWork += bulks * stepsPerScannedItem;
  if (glob?.gaveUp) {
    scratch.truncate(0);
    out.error(patternTooCostly);
    return;
  }
  out.array(2);
  out.bulkText(String(next));
  out.array(bulks);
  out.raw(scratch.buffer.subarray(0, scratch.length));
  scratch.truncate(0);

  function countWork(): void {
    x.work =
      workBefore + passed * stepsPerElement + (glob?.steps ?? 0) * stepsPerPatternStep + scratch.length;
  }

  function isFull(): boolean {
    if (!x.state.rules.generalLimits)
      return scratch.length >= scanBytesMax || (glob?.steps ?? 0) >= scanStepsMax;
    countWork();
    return glob?.gaveUp === true || isBatchFull(x, scratch.length);
  }
}

const key: Span = new Span();
