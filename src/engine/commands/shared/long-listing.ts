import { limits } from "../../../base/limits.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/row.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { Execution } from "../../executor/execution.ts";
import type { State } from "../../state/state.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import type { Hold } from "../../storage/trees/held-nodes.ts";
import { Span } from "../../storage/trees/item.ts";
import type { Pack } from "../../storage/trees/pack.ts";
import { Elements } from "../../structures/collections/elements.ts";
import { tooLong } from "./element-reply.ts";
import { isLongRange } from "./pace.ts";

/** What a command answers of a large collection. */
export interface Listing {
  /** The elements with these ranks: from the first one up to, and without, the last one. */
  readonly from: number;
  readonly to: number;
  readonly isReversed?: boolean;
  /** What a client can do instead if the reply would be too long. */
  readonly advice: string;
  /** Writes what stands in front of the elements. */
  readonly begin: (out: ReplyWriter) => void;
  /** Writes the present element of a pack. */
  readonly write: (out: ReplyWriter, pack: Pack) => void;
}

/** Whether a command should answer `count` elements, from a rank on, by `answerInSlices`. */
export function isLongListing(x: Execution, elements: Elements, count: number, from: number = 0): boolean {
  return elements.isTree && x.maySlice && isLongRange(elements, from, count);
}

/**
 * Answers many elements in slices, between which all other commands run. The reply shows the collection as it is now: writes that come
 * meanwhile leave the nodes of its tree as they are, and make new ones (collections/nodes.ts).
 */
export function answerInSlices(x: Execution, elements: Elements, listing: Listing): void {
  const slices = new ListingInSlices(x, elements, listing);
  x.slice = (isGone = false) => slices.next(isGone);
}

/** Writes a member, a field or an element of a list. */
export function writeKey(out: ReplyWriter, pack: Pack): void {
  pack.readKey(pack.at, part);
  out.bulk(part.bytes, part.from, part.to, part.view);
}

/** Writes the value of a field. */
export function writeValue(out: ReplyWriter, pack: Pack): void {
  pack.readValue(pack.at, part);
  out.bulk(part.bytes, part.from, part.to, part.view);
}

const part = new Span();

/** How many elements a command names by two ranks, as LRANGE does, of a collection with `count`; 0 if they are no numbers. */
export function countBetweenRanks([count = 0]: readonly number[], args: Arguments): number {
  const [from, to] = [2, 3].map((index) => {
    const rank = Number(args.text(index));
    return rank < 0 ? rank + count : rank;
  }) as [number, number];
  return Math.max(0, Math.min(count, to + 1) - Math.max(0, from)) || 0;
}

class ListingInSlices {
  readonly #state: State;
  readonly #keyspace: Keyspace;
  readonly #command: Command;
  readonly #out: ReplyWriter;
  readonly #elements: Elements;
  readonly #listing: Listing;
  readonly #hold: Hold;
  /** Takes the reply, and drops it again, where only its length is wanted. */
  readonly #measure = new ReplyWriter();
  #measuredBytes = 0;
  #isMeasured: boolean;
  /** Elements that are still to come. */
  #left = 0;

  constructor({ state, keyspace, command, out }: Execution, { kind, handle }: Elements, listing: Listing) {
    this.#state = state;
    this.#keyspace = keyspace;
    this.#command = command;
    this.#out = out;
    this.#listing = listing;
    this.#measure.protocol = out.protocol;
    // The handlers' own object opens other collections between two slices.
    this.#elements = new Elements(kind);
    this.#elements.openRecord(keyspace, handle);
    const count = listing.to - listing.from;
    const room = limits.listingBytesMax - count * bytesBeside;
    this.#isMeasured = this.#elements.countWithin(listing.from, count, room) === count;
    if (this.#isMeasured) listing.begin(out);
    this.#rewind();
    this.#hold = keyspace.nodes.beginRead(state.revision);
  }

  #rewind(): void {
    const { from, to, isReversed } = this.#listing;
    this.#left = to - from;
    this.#elements.seekRank(isReversed ? to - 1 : from);
  }

  /** Does one slice; nothing if the client is gone. Returns true when that was the last one. */
  next(isGone: boolean): boolean {
    if (!isGone && !(this.#isMeasured ? this.#write(this.#out) : this.#measureOn())) return false;
    this.#keyspace.nodes.endRead(this.#hold);
    this.#state.databases.retireUnused(this.#keyspace);
    return true;
  }

  /** Measures the next elements, and begins the reply behind the last one. Returns true when the reply is refused as too long. */
  #measureOn(): boolean {
    const { begin, advice } = this.#listing;
    const isOver = this.#write(this.#measure);
    this.#measuredBytes += this.#measure.length;
    this.#measure.truncate(0);
    if (this.#measuredBytes > limits.listingBytesMax) {
      this.#out.error(tooLong(this.#command.name, advice));
      return true;
    }
    if (isOver) {
      this.#isMeasured = true;
      begin(this.#out);
      this.#rewind();
    }
    return false;
  }

  /** Writes the next elements. Returns true behind the last one. */
  #write(out: ReplyWriter): boolean {
    const elements = this.#elements;
    const { isReversed, write } = this.#listing;
    const stop = Math.max(0, this.#left - limits.elementsPerSlice);
    const full = out.length + sliceBytesMax;
    while (this.#left > stop && elements.isAtElement && out.length < full) {
      write(out, elements.pack);
      this.#left--;
      if (!isReversed) elements.forward();
      else if (this.#left > 0) elements.back();
    }
    return this.#left === 0;
  }
}

/** What stands around an element in a reply, at most: lengths, line ends, and the score of a member. */
const bytesBeside = 64;

/** Bytes that one slice writes, but for a long last element: they are copied in a fraction of a millisecond. */
const sliceBytesMax = 262_144;
