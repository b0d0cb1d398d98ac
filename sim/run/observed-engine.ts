import { commandTable } from "../../src/engine/commands/index.ts";
import { Engine } from "../../src/engine/engine.ts";
import type { Slice } from "../../src/engine/executor/execution.ts";
import { Executor } from "../../src/engine/executor/executor.ts";
import type { Waiter } from "../../src/engine/state/waiters/waiter.ts";
import type { Arguments } from "../../src/protocol/arguments.ts";
import type { Command } from "../../src/protocol/commands/row.ts";
import type { ReplyWriter } from "../../src/protocol/reply-writer.ts";

/** A command that was carried out on a node. */
export interface Execution {
  /** RESP bytes. */
  readonly wire: string;
  readonly out: ReplyWriter;
  /** The store's revision afterwards. */
  readonly revision: number;
  /** It is this command's own. */
  readonly hasChanged: boolean;
  /** The cluster time that it saw. */
  readonly time: number;
}

/** A write of a session that was carried out. */
export interface CarriedOut {
  readonly session: string;
  readonly sequence: number;
  readonly low: number;
  readonly revision: number;
  readonly hasChanged: boolean;
  readonly time: number;
}

export interface EngineObserver {
  executed(execution: Execution): void;
  /** The same of a part of a transaction. */
  partExecuted(execution: Execution): void;
  /** A session's write was carried out, and not answered from memory. */
  carriedOut(write: CarriedOut): void;
  /** The next entry begins: all before it is applied in whole. */
  between(): void;
}

/** The production engine, and somebody who is told what it does. */
export class ObservedEngine extends Engine {
  observer: EngineObserver | undefined;
  /** Are told of each command outside of transactions, after it was carried out. */
  readonly onCommand: ((command: Command, args: Arguments) => void)[] = [];
  /** Is told of each command that has waited for a key and has got something. */
  onServed: ((waiter: Waiter) => void) | undefined;
  override readonly executor: Executor = new ObservedExecutor(this);

  override advance(now: number, most: number): number {
    this.observer?.between();
    return super.advance(now, most);
  }
}

/** The production executor, which reports to the listeners of its engine. */
class ObservedExecutor extends Executor {
  readonly #engine: ObservedEngine;
  /** The session's write that is being carried out. */
  #outer: Arguments | undefined;
  /** What runs is undone in any case. */
  #isTrying = false;

  constructor(engine: ObservedEngine) {
    super(engine, commandTable);
    this.#engine = engine;
  }

  override execute(command: Command, args: Arguments, db: number, out: ReplyWriter): Slice | undefined {
    if (command.carriesAt !== undefined) this.#outer = args;
    const before = this.#engine.revision;
    const slice = super.execute(command, args, db, out);
    if (command.carriesAt !== undefined) this.#outer = undefined;
    if (command.carriesAt === undefined && slice === undefined)
      for (const told of this.#engine.onCommand) told(command, args);
    if (this.#outer !== undefined) return slice;
    const wire = wireOf(args);
    return (
      afterwards(command.isWrite ? slice : undefined, () =>
        this.#tell(wire, out, this.#engine.now, before),
      ) ?? slice
    );
  }

  override executeWithin(command: Command, args: Arguments, out: ReplyWriter): Slice | undefined {
    const outer = this.#outer;
    // KVORUM WAIT carries a command without a number, or SESSION ID.
    if (outer === undefined) return super.executeWithin(command, args, out);
    const before = this.#engine.revision;
    const slice = super.executeWithin(command, args, out);
    const session = outer.text(2);
    const [sequence, low] = [Number(outer.text(3)), Number(outer.text(4))];
    return afterwards(slice, () => {
      // The command only waits so far, and begins to wait anew when the client sends it again.
      if (this.#engine.waiters.findNumbered(Number(session), sequence) !== undefined) return;
      const { revision, now: time } = this.#engine;
      this.#engine.observer?.carriedOut({
        session,
        sequence,
        low,
        revision,
        hasChanged: revision > before,
        time,
      });
    });
  }

  override serve(waiter: Waiter, key: number, out: ReplyWriter): boolean {
    const isServed = super.serve(waiter, key, out);
    if (isServed) this.#engine.onServed?.(waiter);
    return isServed;
  }

  override staysInBounds(command: Command, args: Arguments): boolean {
    this.#isTrying = true;
    const doesIt = super.staysInBounds(command, args);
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
    if (isSure !== false)
      this.#tell(wireOf(args), out, Math.max(0, this.#engine.now, estimate), this.#engine.revision);
    return isSure;
  }

  #tell(wire: string, out: ReplyWriter, time: number, before: number): void {
    const { revision } = this.#engine;
    this.#engine.observer?.executed({ wire, out, revision, hasChanged: revision > before, time });
  }
}

/** Calls `tell` when a command is done: now, or with the last of its slices. */
function afterwards(slice: Slice | undefined, tell: () => void): Slice | undefined {
  if (slice !== undefined) {
    return () => {
      const isDone = slice();
      if (isDone) tell();
      return isDone;
    };
  }
  tell();
  return undefined;
}

function wireOf({ bytes, from, to }: Arguments): string {
  return bytes.toString("latin1", from, to);
}
