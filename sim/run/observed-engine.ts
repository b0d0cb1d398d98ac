import { commandTable } from "../../src/engine/commands/index.ts";
import { Engine } from "../../src/engine/engine.ts";
import type { Attempt } from "../../src/engine/executor/engine-command.ts";
import type { Slice } from "../../src/engine/executor/execution.ts";
import { Executor } from "../../src/engine/executor/executor.ts";
import type { Waiter } from "../../src/engine/state/waiters/waiter.ts";
import type { Shares } from "../../src/engine/state/waiters/waiter-state.ts";
import type { Arguments } from "../../src/protocol/arguments.ts";
import type { Command } from "../../src/protocol/commands/definition.ts";
import type { ReplyWriter } from "../../src/protocol/reply-writer.ts";

/** A command that a node executed. */
export interface Execution {
  /** The command in RESP. */
  readonly wire: string;
  readonly out: ReplyWriter;
  /** The store's revision afterwards. */
  readonly revision: number;
  /** Whether this command created that revision. */
  readonly hasChanged: boolean;
  /** The cluster time at which it ran. */
  readonly time: number;
}

/** A session write that was executed. */
export interface ExecutedWrite {
  readonly session: string;
  readonly sequence: number;
  readonly low: number;
  readonly revision: number;
  readonly hasChanged: boolean;
  readonly time: number;
}

export interface EngineObserver {
  executed(execution: Execution): void;
  /** Like `executed`, for one command of a transaction. */
  partExecuted(execution: Execution): void;
  /** Called when a session write was executed, as opposed to returning a stored reply. */
  executedWrite(write: ExecutedWrite): void;
  /** Called before the next entry, when all earlier ones are completely applied. */
  between(): void;
}

/** The production engine, with listeners for what it executes. */
export class ObservedEngine extends Engine {
  observer: EngineObserver | undefined;
  /** Listeners that are called after each command outside a transaction. */
  readonly onCommand: ((command: Command, args: Arguments) => void)[] = [];
  /** Called before each command outside a transaction or session write. */
  beforeCommand: (() => void) | undefined;
  /** Called for each blocked command that is served. */
  onServed: ((waiter: Waiter) => void) | undefined;
  /** Called after each slice of a write but the last. */
  onSlice: (() => void) | undefined;
  override readonly executor: Executor = new ObservedExecutor(this);

  override advance(now: number, most: number): number {
    this.observer?.between();
    return super.advance(now, most);
  }
}

/** The production executor, which reports to the listeners of its engine. */
class ObservedExecutor extends Executor {
  readonly #engine: ObservedEngine;
  /** The session write that is being executed. */
  #outer: Arguments | undefined;
  /** Whether this is a trial run, which is always rolled back. */
  #isTrying = false;
  /** Whether a read runs ahead of the log, so that `Engine.now` is not the time of an entry. */
  #isAhead = false;

  constructor(engine: ObservedEngine) {
    super(engine, commandTable);
    this.#engine = engine;
  }

  override execute(command: Command, args: Arguments, db: number, out: ReplyWriter): Slice | undefined {
    if (this.#outer === undefined && !this.#engine.isWritingInSlices) this.#engine.beforeCommand?.();
    if (command.wrappedCommandAt !== undefined) this.#outer = args;
    const before = this.#engine.revision;
    const slice = this.#observed(super.execute(command, args, db, out), command);
    if (command.wrappedCommandAt !== undefined) this.#outer = undefined;
    if (command.wrappedCommandAt === undefined && slice === undefined)
      for (const listener of this.#engine.onCommand) listener(command, args);
    if (this.#outer !== undefined) return slice;
    const wire = wireOf(args);
    return (
      afterwards(command.isWrite ? slice : undefined, () =>
        this.#notify(wire, out, this.#engine.now, before),
      ) ?? slice
    );
  }

  override executeWithin(command: Command, args: Arguments, out: ReplyWriter): Slice | undefined {
    const outer = this.#outer;
    // KVORUM WAIT wraps either an unnumbered command or SESSION ID.
    if (outer === undefined) return super.executeWithin(command, args, out);
    const before = this.#engine.revision;
    const slice = super.executeWithin(command, args, out);
    const session = outer.text(2);
    const [sequence, low] = [Number(outer.text(3)), Number(outer.text(4))];
    return afterwards(slice, () => {
      // The command has only blocked so far, and blocks again if the client retries it.
      if (this.#engine.waiters.findNumbered(Number(session), sequence) !== undefined) return;
      const { revision, now: time } = this.#engine;
      this.#engine.observer?.executedWrite({
        session,
        sequence,
        low,
        revision,
        hasChanged: revision > before,
        time,
      });
    });
  }

  override serve(waiter: Waiter, key: number, out: ReplyWriter, shares?: Shares): Attempt {
    const attempt = super.serve(waiter, key, out, shares);
    if (attempt === true) this.#engine.onServed?.(waiter);
    return attempt;
  }

  override finishesWithin(ms: number, command: Command, args: Arguments, db: number): boolean {
    this.#isTrying = true;
    const doesIt = super.finishesWithin(ms, command, args, db);
    this.#isTrying = false;
    return doesIt;
  }

  override transaction(
    out: ReplyWriter,
    run: (step: (command: Command, args: Arguments, db: number) => boolean) => void,
  ): boolean {
    if (this.#isTrying) return super.transaction(out, run);
    const before = this.#engine.revision;
    const parts: string[] = [];
    const isDone = super.transaction(out, (step) =>
      run((command, args, db) => {
        parts.push(wireOf(args));
        return step(command, args, db);
      }),
    );
    const { revision, now: time } = this.#engine;
    for (const wire of parts)
      this.#engine.observer?.partExecuted({ wire, out, revision, hasChanged: revision > before, time });
    return isDone;
  }

  override read(
    command: Command,
    args: Arguments,
    db: number,
    out: ReplyWriter,
    estimate: number,
  ): boolean | Slice {
    const isSure = super.read(command, args, db, out, estimate);
    if (isSure !== false && !this.#isAhead)
      this.#notify(wireOf(args), out, Math.max(0, this.#engine.now, estimate), this.#engine.revision);
    return isSure;
  }

  override readAhead(
    command: Command,
    args: Arguments,
    db: number,
    out: ReplyWriter,
    timeMs: number,
  ): true | Slice {
    this.#isAhead = true;
    const rest = super.readAhead(command, args, db, out, timeMs);
    this.#isAhead = false;
    this.#notify(wireOf(args), out, timeMs, this.#engine.revision);
    return rest;
  }

  #observed(slice: Slice | undefined, { isWrite }: Command): Slice | undefined {
    const { onSlice } = this.#engine;
    if (slice === undefined || !isWrite || onSlice === undefined) return slice;
    return (isGone) => {
      const isDone = slice(isGone);
      if (!isDone) onSlice();
      return isDone;
    };
  }

  #notify(wire: string, out: ReplyWriter, time: number, before: number): void {
    const { revision } = this.#engine;
    this.#engine.observer?.executed({ wire, out, revision, hasChanged: revision > before, time });
  }
}

/** Calls `notify` when a command is complete: immediately, or after its last slice. */
function afterwards(slice: Slice | undefined, notify: () => void): Slice | undefined {
  if (slice !== undefined) {
    return () => {
      const isDone = slice();
      if (isDone) notify();
      return isDone;
    };
  }
  notify();
  return undefined;
}

function wireOf({ bytes, from, to }: Arguments): string {
  return bytes.toString("latin1", from, to);
}
