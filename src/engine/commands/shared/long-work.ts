import { limits } from "../../../base/limits.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/row.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { stepsPerLookup } from "../../costs.ts";
import type { Execution, Handler, Slice } from "../../executor/execution.ts";
import type { State } from "../../state/state.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { isContained } from "../../structures/added-work.ts";
import { treeBytesOf } from "../../structures/collections/size.ts";
import { givesUp, Pace } from "./pace.ts";

/**
 * The work of a command that may look at very many elements. Much of it is done in slices:
 *
 * - Other commands run between the slices of a read. If one of them changes a key of the read, the read begins anew. So its
 *   reply shows all keys at one moment.
 * - Between the slices of a write only reads run. They see the keys as they were before it, since it changes them in its last
 *   slice.
 */
export interface LongWork {
  /** The command. One that goes on in slices gets an execution of its own here. */
  x: Execution;
  /** The arguments that name the keys: from the first one to the one behind the last. */
  readonly firstKey: number;
  readonly endOfKeys: number;
  /** How many elements it looks at. */
  readonly elements: number;
  /** Whether they are too many, or too long, for one turn. */
  readonly isLong: boolean;
  /** Opens the collections of its keys again, which commands between two slices may have moved. */
  reopen(): void;
  /** Does the work and writes the reply. Counts all of its work, and pauses as `pace` says. */
  steps(pace: Pace): Steps;
}

/** Tells at each pause what comes next: reading the keys, or only replying with what was copied of them. */
export type Steps = Generator<"reading" | "replying", void>;

/**
 * Does long work: a little at once, much in slices. Where a command must not answer later, as in a transaction, everything is done
 * at once, as far as work is left. `run` is the handler of the command, by which a read begins anew.
 */
export function carryOut(work: LongWork, run: Handler): void {
  const { x } = work;
  if (repeatsTooMuch(work))
    x.out.error(
      `TOO_LARGE ${x.command.name.toUpperCase()} would read more than ${limits.repeatedBytesMax} bytes from repeated keys: name each key once`,
    );
  else if (!x.maySlice || !work.isLong) finish(work);
  else if (x.command.isWrite) writeInSlices(work);
  else {
    const own = x instanceof KeptExecution ? x : new KeptExecution(x);
    own.begin(work, run);
    x.slice = (isGone) => isGone === true || own.next();
  }
}

/** Whether the command names large collections so often that its work is out of proportion to the stored data. */
function repeatsTooMuch({ x, firstKey, endOfKeys }: LongWork): boolean {
  if (endOfKeys - firstKey <= fewKeys || !isContained(x)) return false;
  const { args, keyspace } = x;
  const seen = new Set<number>();
  let bytes = 0;
  for (let key = firstKey; key < endOfKeys; key++) {
    const handle = keyspace.peek(args.bytes, args.start[key]!, args.end[key]!);
    if (seen.has(handle)) bytes += treeBytesOf(keyspace, handle);
    else if (handle !== 0) seen.add(handle);
  }
  return bytes > limits.repeatedBytesMax;
}

/** With up to this many keys, repeating one multiplies the work by a small factor only. */
const fewKeys = 8;

function writeInSlices(work: LongWork): void {
  const { x } = work;
  if (isTooMany(x, work.elements)) return;
  const own = new KeptExecution(x);
  work.x = own;
  const steps = work.steps(new Pace(own));
  x.slice = x.executor.sliceOfWrite(own, () => steps.next().done === true);
}

/**
 * A handler of ranges of keys. The first one in a database brings all keys into order: a read waits for that in slices, so that
 * other commands run in between; a write and a transaction do it at once. A read may have more to do before it can answer:
 * `prepare` gives what does one slice of that, and returns true after the last one.
 */
export function inOrder(run: Handler, prepare: (x: Execution) => Slice = nothingToPrepare): Handler {
  return (x) => {
    if (!x.maySlice || x.command.isWrite || (x.keyspace.orderKeys().isComplete && prepare(x)())) run(x);
    else {
      const own = new KeptExecution(x);
      const isPrepared = prepare(own);
      x.slice = (isGone) => isGone === true || own.runOnceOrdered(run, isPrepared);
    }
  };
}

function nothingToPrepare(): Slice {
  return () => true;
}

/** Calls `visit` for each number below `count`. It returns the steps of work that it has not counted itself. */
export function* forEachBelow(count: number, pace: Pace, visit: (index: number) => number): Steps {
  for (let i = 0; i < count; i++) if (pace.isDueAfter(visit(i))) yield "replying";
}

/** Does all of the work at once, or refuses it. */
function finish(work: LongWork): void {
  const { x } = work;
  if (isTooMany(x, work.elements)) return;
  const start = x.out.length;
  const steps = work.steps(new Pace(x));
  while (steps.next().done !== true) if (givesUp(x, start)) return;
}

/** Counts the work to look for so many elements at once. Returns false, and answers the error, if that would take too long. */
export function mayTake(x: Execution, elements: number): boolean {
  if (isTooMany(x, elements)) return false;
  x.work += elements * stepsPerLookup;
  return !givesUp(x);
}

/** Whether these are more elements than a command may look at. If so, answers the error. */
function isTooMany({ command, out }: Execution, elements: number): boolean {
  if (elements <= limits.setMembersMax) return false;
  const name = command.name.toUpperCase();
  out.error(`TOO_LARGE ${name} may look at ${limits.setMembersMax} members, here it would be ${elements}`);
  return true;
}

/** The execution of a command that goes on in slices. The engine uses its own one for the commands in between. */
export class KeptExecution implements Execution {
  readonly state: State;
  readonly executor: Execution["executor"];
  readonly command: Command;
  readonly args: Arguments;
  readonly out: ReplyWriter;
  readonly scratch: ReplyWriter;
  readonly db: number;
  readonly maySlice = true;
  keyspace: Keyspace;
  draws = 0;
  work = 0;
  readonly workLeft = 0;
  changed = false;
  slice: Slice | undefined;
  #run!: Handler;
  #work!: LongWork;
  #steps!: Steps;
  /** The revision of the engine after which the keys were last looked at. */
  #revision = 0;
  /** The revisions of the keys. */
  #revisions: readonly number[] = [];
  #isReading = true;
  /** Grows with each new beginning, so that a read ends although its keys change all the time. */
  #elementsPerSlice: number = limits.elementsPerSlice;

  constructor(x: Execution, out: ReplyWriter = x.out) {
    const { state, command, args, scratch, db, keyspace } = x;
    this.state = state;
    this.executor = x.executor;
    this.command = command;
    this.args = args.copy();
    this.out = out;
    this.scratch = scratch;
    this.db = db;
    this.keyspace = keyspace;
  }

  get now(): number {
    return this.state.estimate;
  }

  /** Enters more keys into their order. Runs the command when all are there and prepared. Returns true when the reply is written. */
  runOnceOrdered(run: Handler, isPrepared: Slice): boolean {
    this.keyspace = this.state.keyspaces[this.db]!;
    if (!this.keyspace.orderKeys().build(keysOrderedPerSlice) || !isPrepared()) return false;
    run(this);
    return true;
  }

  begin(work: LongWork, run: Handler): void {
    work.x = this;
    this.#work = work;
    this.#run = run;
    // Each slice looks for all keys again.
    const least = work.endOfKeys - work.firstKey;
    this.#steps = work.steps(new Pace(this, Math.max(this.#elementsPerSlice, least)));
    this.#isReading = true;
    this.#revisions = this.#revisionsNow();
    this.#revision = this.state.revision;
  }

  /** Does one slice. Returns true when the reply is written. */
  next(): boolean {
    if (this.#isReading) {
      if (this.#hasChanged()) return this.#beginAnew();
      this.#work.reopen();
    }
    const { done, value } = this.#steps.next();
    this.#isReading = value === "reading";
    return done === true;
  }

  /** Begins anew with a longer slice. Returns true when the reply is written. */
  #beginAnew(): boolean {
    const { out, state, db } = this;
    const { hits, misses } = out;
    this.#elementsPerSlice *= 4;
    this.keyspace = state.keyspaces[db]!;
    this.slice = undefined;
    this.#run(this);
    Object.assign(out, { hits, misses });
    return this.slice === undefined || this.next();
  }

  #hasChanged(): boolean {
    const { revision } = this.state;
    if (revision === this.#revision) return false;
    this.#revision = revision;
    if (this.state.keyspaces[this.db] !== this.keyspace) return true;
    const before = this.#revisions;
    return this.#revisionsNow().some((revision, i) => revision !== before[i]);
  }

  #revisionsNow(): number[] {
    const { firstKey, endOfKeys } = this.#work;
    return Array.from({ length: endOfKeys - firstKey }, (_, i) =>
      this.state.revisionOf(this.db, this.args.copyOf(firstKey + i)),
    );
  }
}

/** Keys that one slice enters into their order: some 5 ms. */
const keysOrderedPerSlice = 3_000;
