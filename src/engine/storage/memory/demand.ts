import { limits } from "../../../base/limits.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { isFieldExpiry } from "../../../protocol/commands/families/types/hash.ts";
import { type PagePool, pageBytes } from "./pages.ts";
import { classes } from "./size-classes.ts";

/**
 * The kind of memory allocation that a command may make. The executor uses it to compute how many free pages
 * the command needs.
 *
 *     none      nothing: the command only reads or deletes
 *     request   values from its arguments, one per key
 *     elements  collection elements: those in its arguments, or the neighbours of those that it removes
 *     value     a copy of a stored value of any size, possibly modified
 *     result    a new collection built from others, or changes throughout one: SUNIONSTORE, LREM
 *     script    as much as a whole transaction
 */
export type Allocation = "none" | "request" | "elements" | "value" | "result" | "script";

/**
 * An upper bound for the number of pages that a group of commands may add to one keyspace. It depends only on
 * the commands, not on the stored data, so a member can check it against the free pages before proposing
 * them.
 *
 * Derivation: a page is allocated only if all pages of its size class are full. If a class has p pages and
 * the commands use n of its slots, it ends up with at most p + 1 + n / (slots per page) pages, and at most p
 * + n. A page holds at least three slots, so at least three quarters of it are usable. A slot is also
 * at most 1.125 × its record + 8 bytes. Summed over all size classes, including records with a page of their
 * own, the bounds in pages are:
 *
 *     puts      records whose bytes all come from the command, except for a header and a number:
 *               classes + (6 × command bytes + 320 × puts) / page bytes, and at most puts
 *     elements  elements of large collections: classes + (6 × command bytes + 32 KiB × elements) / page bytes.
 *               While a snapshot or transaction needs the old nodes, each element may copy and split every
 *               node on its path. A node has up to 1152 bytes, and 35 children after a split, so 6 levels
 *               hold 2^32 elements. A sorted set has two trees: 2 × 6 × 2 nodes. A large element has a node
 *               of its own, which changes to other elements do not copy.
 *     copies    records with bytes from elsewhere, of any size: 1 page each
 *     results   a collection of up to limits.listingBytesMax, whose nodes are at least half full:
 *               classes + twice those bytes. The first large result ends a transaction, so it counts once.
 *               Bitmap commands and SETRANGE count as results, because they can store a string in chunks.
 *
 * Nodes are larger when sorted set members have equal scores and a common prefix of 200 bytes or more. The
 * reserve (`pagesReserved`) covers that excess.
 *
 * These bounds are far too high for long transactions, which copy a shared node only once, and a script's
 * writes are not known in advance. Both are bounded by `pagesDemandedMax` instead, and scripts also by
 * `scriptPagesMaxOf`.
 */
export class Demand {
  /** Whether any of the commands has the `denyoom` flag or sets field TTLs, and so is rejected when memory is short. */
  grows = false;
  #puts = 0;
  #putBytes = 0;
  #elements = 0;
  #elementBytes = 0;
  #copies = 0;
  #hasResult = false;
  #hasScript = false;
  readonly #scriptPagesMax: number;

  /** `scriptPagesMax` is the limit under which scripts will run. See `scriptPagesMaxOf`. */
  constructor(scriptPagesMax: number = Number.POSITIVE_INFINITY) {
    this.#scriptPagesMax = scriptPagesMax;
  }

  add(allocates: Allocation, command: Command, args: Arguments): void {
    if (allocates === "none") return;
    if (command.denyOom || isFieldExpiry(command)) this.grows = true;
    const bytes = args.to - args.from;
    if (allocates === "script") {
      this.#hasScript = true;
      return;
    }
    if (allocates === "request") {
      // MSET and MSETNX write one record per two arguments; other commands write one record.
      this.#puts += command.keyStep === 2 ? args.count >>> 1 : 1;
      this.#putBytes += bytes;
    } else if (allocates === "elements") {
      this.#elements += args.count;
      this.#elementBytes += bytes;
    } else if (command.growth === "filter") {
      // The layers that a write adds and those that it copies during a snapshot are together no larger than a filter.
      this.#copies += pagesForResult;
    } else {
      // JSON.MSET has three arguments for each key. A document that shrinks may be copied twice.
      this.#copies +=
        command.group === "json" ? 2 * (command.keyStep === 3 ? Math.ceil(args.count / 3) : 1) : 1;
      // The expiry option of JSON.SET or JSON.MERGE may copy the document again.
      if (command.group === "json" && args.count > 5) this.#copies++;
      if (allocates === "result" || command.group === "bitmap" || command.name === "setrange")
        this.#hasResult = true;
    }
  }

  /** Returns the pages that must stay free. Scripts may use half of the reserve, since they might only read or delete. */
  reservedIn(pool: PagePool): number {
    if (this.grows) return pagesReserved(pool);
    return this.#hasScript ? pagesReserved(pool) / 2 : 0;
  }

  get pages(): number {
    let pages = this.#copies + pagesForPuts(this.#puts, this.#putBytes);
    // The write that exceeds the limit of scripts may allocate as much again before it is stopped.
    if (this.#hasScript) pages += classes + 2 * this.#scriptPagesMax;
    if (this.#elements > 0) pages += pagesForElements(this.#elements, this.#elementBytes);
    return Math.min(this.#hasResult ? pages + pagesForResult : pages, pagesDemandedMax);
  }
}

function pagesForPuts(puts: number, bytes: number): number {
  return Math.min(puts, classes + Math.ceil((6 * bytes + 320 * puts) / pageBytes));
}

/** Maximum bytes of tree nodes that changing one element may allocate by copying and splitting. */
export const pathBytesMax: number = 32 * 1024;

function pagesForElements(elements: number, bytes: number): number {
  return classes + Math.ceil((6 * bytes + pathBytesMax * elements) / pageBytes);
}

const pagesForResult: number = classes + Math.ceil((2 * limits.listingBytesMax) / pageBytes);

/**
 * Maximum number of pages that a command, script or transaction can demand: about 10,000. Its writes are
 * limited to `limits.transactionWriteWorkMax` steps (units of CPU cost), and a step allocates at most two
 * bytes. The last write may exceed the limit by one large result.
 */
const pagesDemandedMax: number = Math.ceil((2 * limits.transactionWriteWorkMax) / pageBytes) + pagesForResult;

/**
 * Pages (1 GiB) reserved for commands such as EXPIRE and RENAME, which must work even while commands that add
 * data are refused.
 */
export function pagesReserved(pool: PagePool): number {
  return pool.numbers >>> 5;
}

/**
 * Returns the number of free pages above which any command fits, so that no `Demand` needs to be computed.
 */
export function pagesAmple(pool: PagePool): number {
  return pagesReserved(pool) + pagesDemandedMax;
}

/**
 * Returns the pages that the scripts of one log entry may allocate, or Infinity if any script fits. It is an eighth
 * of the free pages, because several entries and members can have scripts in flight.
 */
export function scriptPagesMaxOf(pool: PagePool): number {
  if (pool.leastLeft >= pagesAmple(pool)) return Number.POSITIVE_INFINITY;
  return Math.max((pool.leastLeft - pagesReserved(pool)) >> 3, scriptPagesMin);
}

/** Enough for about 20,000 small writes. Its demand fits into half of the reserve. */
const scriptPagesMin = 64;
