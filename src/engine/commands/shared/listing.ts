import type { Arguments } from "../../../protocol/arguments.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { stepsPerShortElement } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { runJob } from "../../executor/long/runner.ts";
import { Span } from "../../storage/trees/item.ts";
import type { Pack } from "../../storage/trees/pack.ts";
import { Elements } from "../../structures/collections/elements.ts";
import { tooLong } from "./element-reply.ts";

/** Describes which range of a large collection a command returns, and how to write the reply. */
export interface Listing {
  /** The reply holds the elements with ranks in [from, to). */
  readonly from: number;
  readonly to: number;
  readonly isReversed?: boolean;
  /** Hint appended to the "reply too long" error, such as "use HSCAN". */
  readonly advice: string;
  /** Writes the header of the reply. */
  readonly begin: (out: ReplyWriter) => void;
  /** Writes the element at the current position of `pack`. */
  readonly write: (out: ReplyWriter, pack: Pack) => void;
}

/**
 * Replies with a range of a large collection in time slices, between which other commands run. The reply
 * shows the collection as it was at the call. Use it when `runsRangeInSlices` returns true.
 */
export function listInSlices(x: Execution, { kind, handle }: Elements, listing: Listing): void {
  const cursor = new Elements(kind);
  cursor.openRecord(x.keyspace, handle);
  runJob(x, {
    isolation: "snapshot",
    elements: Number.POSITIVE_INFINITY,
    steps: (own, budget) => list(own, budget, cursor, listing),
  });
}

/** Writes the key of the current element of `pack`: a set member, a hash field or a list element. */
export function writeKey(out: ReplyWriter, pack: Pack): void {
  pack.readKey(pack.at, part);
  out.bulk(part.bytes, part.from, part.to, part.view);
}

/** Writes the value of the current hash field of `pack`. */
export function writeValue(out: ReplyWriter, pack: Pack): void {
  pack.readValue(pack.at, part);
  out.bulk(part.bytes, part.from, part.to, part.view);
}

const part = new Span();

/**
 * Returns how many elements a collection of `count` elements has between the start and stop indexes in
 * arguments 2 and 3, as for LRANGE. Returns 0 if the indexes are not numbers.
 */
export function countBetweenRanks([count = 0]: readonly number[], args: Arguments): number {
  const [from, to] = [2, 3].map((index) => {
    const rank = Number(args.text(index));
    return rank < 0 ? rank + count : rank;
  }) as [number, number];
  return Math.max(0, Math.min(count, to + 1) - Math.max(0, from)) || 0;
}

/**
 * Writes the reply in time slices. It is streamed to the client and cannot be retracted, so a reply that
 * might exceed the size limit is measured first.
 */
function* list(x: Execution, budget: Budget, cursor: Elements, listing: Listing): Steps {
  const { out } = x;
  const { from, to, isReversed, begin, write, advice } = listing;
  const count = to - from;
  let left = 0;

  function rewind(): void {
    left = count;
    cursor.seekRank(isReversed ? to - 1 : from);
  }

  /** Writes the elements of one slice. Returns true after the last element. */
  function writeSlice(target: ReplyWriter): boolean {
    while (left > 0 && cursor.isAtElement) {
      const before = target.length;
      write(target, cursor.pack);
      left--;
      if (!isReversed) cursor.forward();
      else if (left > 0) cursor.back();
      if (budget.spendUncounted(Math.max(stepsPerShortElement, 2 * (target.length - before)))) break;
    }
    return left === 0;
  }

  if (cursor.countWithin(from, count, x.state.limits.listingBytesMax - count * framingBytes) < count) {
    const measured = new ReplyWriter();
    measured.protocol = out.protocol;
    rewind();
    for (let bytes = 0; left > 0; yield) {
      writeSlice(measured);
      bytes += measured.length;
      measured.truncate(0);
      if (bytes > x.state.limits.listingBytesMax) {
        out.error(tooLong(x, advice));
        return;
      }
    }
  }
  begin(out);
  rewind();
  while (!writeSlice(out)) yield;
}

/** The maximum bytes that a reply adds per element: length prefixes, line endings and a sorted set score. */
const framingBytes = 64;
