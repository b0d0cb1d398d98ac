import { limits } from "../../../base/limits.ts";
import { noteAllocation } from "../../../base/memory/allocations.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { State } from "../../state/state.ts";
import { checkOverdueFields } from "../../storage/keys/expired-keys.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { refusesMemory, refusesWork } from "../command-work.ts";
import { setEvent } from "../events.ts";
import type { Execution, Handler, NestedExecutor, Slice } from "../execution.ts";
import { slotRefusal } from "../slot-check.ts";
import { Budget } from "./budget.ts";
import type { Collection, Job, RetryJob } from "./job.ts";

/** Runs one time slice of a job; other commands execute between slices. Returns true after the last one. */
type Advance = () => boolean;

/** Sets `x.slice` to run a job with its isolation (job.ts). */
export function runInSlices<Opened extends Collection | undefined>(x: Execution, job: Job<Opened>): void {
  if (x.command.isWrite) x.slice = sliceWrite(x, job);
  else if (job.isolation === "retry") x.slice = sliceRetry(x, job);
  else if (job.isolation === "snapshot") x.slice = sliceSnapshot(x, job);
  else x.slice = sliceUnisolated(x, job);
  checkOverdue(x, job);
}

/**
 * Sets `metOverdue` if the slices of a read could visit something that only its estimate of the time has expired. They
 * see the time of the last entry, and cannot take back a reply. An isolated job has already looked up its keys.
 */
function checkOverdue({ state, keyspace }: Execution, job: Job<Collection | undefined>): void {
  const { context } = state;
  if (context.estimate === context.now) return;
  if (job.isolation === "none" && state.isDue(context.estimate)) context.metOverdue = true;
  if (job.collection !== undefined) checkOverdueFields(keyspace, job.collection.elements.handle);
}

function sliceWrite<Opened extends Collection | undefined>(x: Execution, job: Job<Opened>): Slice {
  const own = new SlicedExecution(x, job);
  const cursor = newCursor(job);
  cursor?.elements.openPrivateCopy(own, job.collection!.elements);
  const advance = own.start(job, cursor);
  return x.executor.sliceOfWrite(own, () => {
    // Set the keyspace event again, since reads between slices reset it.
    if (job.event !== undefined) setEvent(own, job.event);
    if (!advance()) return false;
    cursor?.elements.publish();
    return true;
  });
}

function sliceSnapshot<Opened extends Collection | undefined>(x: Execution, job: Job<Opened>): Slice {
  const { state, keyspace } = x;
  const own = new SlicedExecution(x, job);
  const cursor = newCursor(job);
  if (cursor !== undefined) {
    cursor.elements.openRecord(keyspace, job.collection!.elements.handle);
    // Reserve this job's range of the random counter, so that later commands do not repeat its random
    // numbers.
    own.draws = x.draws;
    x.draws = (x.draws + job.elements) | 0;
  }
  const advance = own.start(job, cursor);
  const hold = keyspace.nodes.beginRead(state.revision);
  return (isGone = false) => {
    if (!isGone && !advance()) return false;
    keyspace.nodes.endRead(hold);
    state.databases.retireUnused(keyspace);
    return true;
  };
}

function sliceUnisolated<Opened extends Collection | undefined>(x: Execution, job: Job<Opened>): Slice {
  const own = new SlicedExecution(x, job);
  const advance = own.start(job, undefined as Opened);
  return (isGone = false) => {
    own.followDatabase();
    return isGone || advance();
  };
}

function sliceRetry<Opened extends Collection | undefined>(x: Execution, job: RetryJob<Opened>): Slice {
  const own = x instanceof SlicedExecution ? x : new SlicedExecution(x, job);
  // Each slice looks up all keys again. Process at least as many elements per slice, so that those lookups do
  // not dominate.
  own.elementsPerSlice = Math.max(own.elementsPerSlice, job.endKey - job.firstKey);
  const advance = own.start(job, undefined as Opened);
  const keys = new KeyRevisions(own, job);
  const attempt: Slice = () => {
    if (job.isReading) {
      if (keys.haveChanged()) return restart(own, job.handler);
      job.reopen(own);
    }
    return advance();
  };
  if (own === x) return attempt;
  own.slice = attempt;
  return (isGone = false) => isGone || own.slice!();
}

/**
 * Restarts a read by calling its handler again, which replaces `own.slice`. Slices get longer each time, so
 * that the read finishes even if its keys change constantly.
 */
function restart(own: SlicedExecution, handler: Handler): boolean {
  const { out } = own;
  const { hits, misses } = out;
  // The keys may have changed because a split has moved them, and this shard is deleting its copies.
  const refusal = own.state.shard.isActive ? slotRefusal(own.state, own.command, own.args, own.db) : "";
  if (refusal !== "") return own.refuse(refusal);
  own.elementsPerSlice *= 4;
  own.work = 0;
  own.followDatabase();
  own.slice = undefined;
  handler(own);
  out.hits = hits;
  out.misses = misses;
  return (own.slice as Slice | undefined)?.() ?? true;
}

/**
 * Returns a new, unopened cursor of the same class as `job.collection`. The job cannot keep that object,
 * because the next command reuses it.
 */
function newCursor<Opened extends Collection | undefined>({ collection }: Job<Opened>): Opened {
  return (collection && new (collection.constructor as new () => Opened)()) as Opened;
}

/** The private Execution of a sliced job. It is needed because the executor reuses its own between slices. */
class SlicedExecution implements Execution {
  readonly state: State;
  readonly executor: NestedExecutor;
  readonly command: Command;
  readonly args: Arguments;
  readonly out: ReplyWriter;
  readonly scratch: ReplyWriter;
  readonly db: number;
  readonly maySlice = true;
  readonly workLeft = 0;
  keyspace: Keyspace;
  draws = 0;
  work = 0;
  extraWork = 0;
  changed = false;
  slice: Slice | undefined;
  elementsPerSlice: number = limits.elementsPerSlice;
  readonly #buffered: BufferedReply | undefined;
  readonly #client: ReplyWriter;

  constructor(x: Execution, job: Job<Collection | undefined>) {
    this.state = x.state;
    this.executor = x.executor;
    this.command = x.command;
    this.args = x.args.copy();
    this.scratch = x.scratch;
    this.db = x.db;
    this.keyspace = x.keyspace;
    this.#client = x.out;
    this.#buffered = job.buffersReply || job.collection ? new BufferedReply(x.out) : undefined;
    this.out = this.#buffered?.out ?? x.out;
  }

  get now(): number {
    return this.state.estimate;
  }

  start<Opened extends Collection | undefined>(job: Job<Opened>, cursor: Opened): Advance {
    const steps = job.steps(this, new Budget(this, this.elementsPerSlice), cursor);
    return () => {
      // A job that is still copying its input has neither changed nor written anything, so it can stop.
      const isRefused =
        job.isolation === "retry" &&
        job.isReading &&
        (refusesWork(this, 0, true) || refusesMemory(this, job.workingBytes));
      const isDone = isRefused || steps.next().done === true;
      if (isDone) this.#buffered?.deliver(job);
      else this.#buffered?.endSlice();
      return isDone;
    };
  }

  /** Ends a job that has written nothing yet with an error. Returns true. */
  fail(error: string): boolean {
    this.#client.error(error);
    return true;
  }

  /** Ends a read whose slots this shard no longer serves. */
  refuse(error: string): boolean {
    this.#client.refuse(error);
    return true;
  }

  /** Switches to the current keyspace of the database, which FLUSHDB and SWAPDB replace. */
  followDatabase(): void {
    this.keyspace = this.state.keyspaces[this.db]!;
  }
}

/** Detects changes of the keys that a job reads, and moves of tree nodes, which invalidate its cursors. */
class KeyRevisions {
  readonly #x: Execution;
  readonly #keys: readonly Buffer[];
  readonly #revisions: readonly number[];
  readonly #nodeMoves: number;
  /** The revision of the store at the last check. */
  #checkedAt: number;

  constructor(x: Execution, { firstKey, endKey }: RetryJob<unknown>) {
    this.#x = x;
    this.#keys = Array.from({ length: endKey - firstKey }, (_, i) => x.args.copyOf(firstKey + i));
    this.#revisions = this.#keys.map((key) => x.state.revisionOf(x.db, key));
    this.#checkedAt = x.state.revision;
    this.#nodeMoves = x.keyspace.nodes.moves;
  }

  haveChanged(): boolean {
    const { state, db, keyspace } = this.#x;
    if (keyspace.nodes.moves !== this.#nodeMoves) return true;
    if (state.revision === this.#checkedAt) return false;
    this.#checkedAt = state.revision;
    if (state.keyspaces[db] !== keyspace) return true;
    return this.#keys.some((key, i) => state.revisionOf(db, key) !== this.#revisions[i]);
  }
}

/** Collects a reply in one buffer per slice, so that no slice has to grow and copy all of it. */
class BufferedReply {
  readonly out: ReplyWriter = new ReplyWriter();
  readonly #client: ReplyWriter;
  readonly #parts: Buffer[] = [];

  constructor(client: ReplyWriter) {
    this.#client = client;
    this.out.protocol = client.protocol;
    this.out.muted = client.muted;
    this.out.bulkBytes = client.bulkBytes;
  }

  endSlice(): void {
    noteAllocation(this.out.length);
    this.#parts.push(this.out.cut(0));
  }

  /** Writes the reply to the client. An error in the last slice replaces all earlier parts. */
  deliver(job: Job<Collection | undefined>): void {
    const client = this.#client;
    this.endSlice();
    if (this.out.errors > 0) {
      const last = this.#parts.at(-1)!;
      client.error(last.toString("latin1", 1, last.length - 2));
      return;
    }
    job.writeHeader?.(client);
    client.expects(this.#parts.reduce((bytes, part) => bytes + part.length, 0));
    for (const part of this.#parts) client.raw(part);
  }
}
