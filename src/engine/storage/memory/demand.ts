import { limits } from "../../../base/limits.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { stepsPerArgument, stepsPerCommand } from "../../costs.ts";
import { type PagePool, pageBytes } from "./pages.ts";
import { classes, slabBytesMax } from "./size-classes.ts";

/**
 * What a command may allocate. The executor derives from it how many free pages the command needs.
 *
 *     none      nothing: the command reads or removes
 *     request   values from its request, one for each of its keys
 *     elements  elements of a collection: those that its request names, or the neighbours of those that it removes
 *     value     a copy of a stored value of any size, which it may change in part
 *     result    a new collection with elements of others, or changes throughout one: SUNIONSTORE, LREM
 *     script    as much as a whole transaction
 */
export type Allocation = "none" | "request" | "elements" | "value" | "result" | "script";

/**
 * An upper bound for the pages that some commands may add to one keyspace. It depends on the commands alone, not on the
 * keys, so that a proposer can compare it with the pages that are left.
 *
 * A page is opened only if all pages of its size class are full. Take a class with p pages, in which the commands use n
 * slots. It then has at most p + 1 + n / (slots in a page) pages, and at most p + n. A slot takes at most a quarter of a
 * page, so at least three quarters of a page can be filled. It also takes at most 1.125 times its record and 8 bytes. The sum
 * over all classes, with records that have a page of their own, is:
 *
 *     puts      a record of which every byte is in the command, except for a header and a number:
 *               classes + (6 × bytes of the commands + 320 × puts) / bytes of a page, and at most puts
 *     elements  an element of a large collection: classes + (6 × bytes of the commands + 32 KiB × elements) / bytes of a page.
 *               While a snapshot or a transaction needs the old nodes, each element may copy the nodes that lead to it, and
 *               split all of them. A node has up to 1152 bytes, and 35 children when it comes from a split, so that 6 levels
 *               lead to 2^32 elements. A sorted set has two trees: 2 × 6 × 2 nodes. A large element has a node of its own,
 *               which is not copied for others
 *     copies    a record that has bytes from elsewhere, and may be of any size: 1 for each
 *     results   a collection of up to limits.listingBytesMax, whose nodes are half full at least: classes + twice those bytes. A
 *               transaction ends with the first one that is large, so it is counted once
 *
 * Nodes are longer where members of a sorted set have equal scores and the same first 200 bytes or more. What they may take
 * beyond this bound is left to the reserve.
 */
export class Demand {
  /** Whether one of the commands is refused when memory is short (flag denyoom). */
  grows = false;
  #puts = 0;
  #putBytes = 0;
  #elements = 0;
  #elementBytes = 0;
  #copies = 0;
  #hasResult = false;
  #hasScript = false;

  clear(): void {
    this.grows = false;
    this.#puts = 0;
    this.#putBytes = 0;
    this.#elements = 0;
    this.#elementBytes = 0;
    this.#copies = 0;
    this.#hasResult = false;
    this.#hasScript = false;
  }

  add(allocates: Allocation, command: Command, args: Arguments): void {
    if (allocates === "none") return;
    if (command.denyOom) this.grows = true;
    const bytes = args.to - args.from;
    if (allocates === "script") {
      this.#addScript();
      return;
    }
    if (allocates === "request") {
      // MSET and MSETNX put every second argument, the others one.
      this.#puts += command.keyStep === 2 ? args.count >>> 1 : 1;
      this.#putBytes += bytes;
    } else if (allocates === "elements") {
      this.#elements += args.count;
      this.#elementBytes += bytes;
    } else {
      this.#copies++;
      if (allocates === "result") this.#hasResult = true;
    }
  }

  /** All scripts of a transaction share one work limit, so they are counted once. */
  #addScript(): void {
    if (this.#hasScript) return;
    this.#hasScript = true;
    this.grows = true;
    this.#puts += scriptWorkMax / stepsPerCommand;
    this.#putBytes += scriptWorkMax;
    this.#elements += elementsOfScriptMax;
    this.#elementBytes += scriptWorkMax;
    this.#copies += copiesOfScriptMax;
    this.#hasResult = true;
  }

  get pages(): number {
    let pages = this.#copies + pagesForPuts(this.#puts, this.#putBytes);
    if (this.#elements > 0) pages += pagesForElements(this.#elements, this.#elementBytes);
    return this.#hasResult ? pages + pagesForResult : pages;
  }
}

function pagesForPuts(puts: number, bytes: number): number {
  return Math.min(puts, classes + Math.ceil((6 * bytes + 320 * puts) / pageBytes));
}

/** Bytes of the nodes that one element may copy and split. */
export const pathBytesMax: number = 32 * 1024;

function pagesForElements(elements: number, bytes: number): number {
  const changed = Math.min(elements, elementsMax);
  return classes + Math.ceil((6 * bytes + pathBytesMax * changed) / pageBytes);
}

/**
 * The most elements that a transaction can change. It is undone once over its work limit, so only its last
 * command can exceed it.
 */
const elementsMax: number = limits.transactionWorkMax / stepsPerArgument + limits.argumentsMax;

const scriptWorkMax: number = limits.scriptMsMax * 1e6;
/** Each command of a script takes some steps, and its last one may have as many elements as one command has. */
const elementsOfScriptMax: number = scriptWorkMax / stepsPerCommand + limits.argumentsMax;
/** Records with a page of their own that a script may copy: copying takes a step for each byte. */
const copiesOfScriptMax: number = Math.ceil(scriptWorkMax / slabBytesMax) + 1;

const pagesForResult: number = classes + Math.ceil((2 * limits.listingBytesMax) / pageBytes);

/** Fewest bytes of a request for one put: `$0\r\n\r\n` for the key and for the value. */
const putBytesMin = 12;

/** The most pages that a command or a transaction can demand: about 20,100. */
const pagesDemandedMax: number =
  limits.transactionCommandsMax +
  pagesForResult +
  pagesForPuts(limits.commandBytesMax / putBytesMin, limits.commandBytesMax) +
  pagesForElements(elementsMax, limits.commandBytesMax);

/** Pages reserved for EXPIRE, RENAME and others that must work while commands that add data are refused: 1 GiB. */
export function pagesReserved(pool: PagePool): number {
  return pool.numbers >>> 5;
}

/** The number of free pages above which every command fits, so that its demand need not be computed. */
export function pagesAmple(pool: PagePool): number {
  return pagesReserved(pool) + pagesDemandedMax;
}
