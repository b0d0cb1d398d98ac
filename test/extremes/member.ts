import { createHash } from "node:crypto";
import { handlersById } from "../../src/engine/commands/index.ts";
import { Engine } from "../../src/engine/engine.ts";
import { applyTransaction } from "../../src/engine/executor/apply-transaction.ts";
import type { Handler, Slice } from "../../src/engine/executor/execution.ts";
import { routedScript } from "../../src/engine/scripts/route.ts";
import { loadChunk } from "../../src/engine/snapshot/chunk.ts";
import { SnapshotImage } from "../../src/engine/snapshot/image.ts";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import type { Arguments } from "../../src/protocol/arguments.ts";
import type { Command } from "../../src/protocol/commands/definition.ts";
import { asRead, commandOf } from "../../src/protocol/commands/table.ts";
import { ReplyWriter } from "../../src/protocol/reply-writer.ts";
import { admit } from "./admission.ts";
import type { Step } from "./step.ts";

/** What one member does for one step, in this order. */
export interface Task {
  /** Starts with an empty engine. */
  readonly isFirst: boolean;
  /** Replaces the engine with one that is loaded from its snapshot. */
  readonly restores: boolean;
  readonly step: Step;
  /** The step is traffic at this member alone: it is executed only if it is read-only. */
  readonly isLocal: boolean;
  /** Discards the reply and listens for changes, as a member with other clients does. */
  readonly isMuted: boolean;
  /** Cluster time of the log entry. */
  readonly nowMs: number;
  readonly wantsHash: boolean;
}

/** The outcome of a task. */
export interface Result {
  /** The start of the reply and its digest. Undefined if replies may differ between members. */
  readonly reply: string | undefined;
  /** The revision, the work counted in transactions and scripts, and the state hash if the task asked for it. */
  readonly state: string;
  /** CPU time of the longest part that ran without yielding to the event loop. */
  readonly blockedMs: number;
  /** By how much the step raised the peak memory usage of the process above the usage before it. */
  readonly grownMiB: number;
}

/** An engine that executes tasks as a cluster member executes log entries and reads. */
export class Member {
  #engine = newEngine();
  #blockedMs = 0;
  #work = 0;
  #bytesLeft = 0;

  /** Wraps the engine's handlers to observe the work that they count, so a process may have only one Member. */
  constructor() {
    const handlers = handlersById as (Handler | undefined)[];
    for (const [id, handler] of handlers.entries()) {
      if (handler === undefined) continue;
      handlers[id] = (x) => {
        handler(x);
        if (!x.state.isInTransaction) return;
        this.#work += x.work;
        if (!x.maySlice) this.#bytesLeft = x.state.budget.bytesLeft;
      };
    }
  }

  execute(task: Task): Result {
    if (task.isFirst) this.#engine = newEngine();
    if (task.restores) this.#engine = restored(this.#engine);
    if (task.isMuted && !this.#engine.changes.hasListeners) this.#engine.changes.listen(() => {});
    const args = admit(task.step);
    const out = new ReplyWriter();
    out.muted = task.isMuted;
    out.protocol = task.isMuted ? 3 : 2;
    this.#blockedMs = 0;
    this.#work = 0;
    this.#engine.executor.costlySteps = 0;
    this.#bytesLeft = 0;
    const [rss, peak] = [process.memoryUsage.rss(), peakBytes()];
    const isComparable = args !== undefined && this.#run(task, args, out);
    const grownMiB = peakBytes() > peak ? (peakBytes() - rss) / 2 ** 20 : 0;
    // Members that count different work would stop a longer transaction or script at different places.
    const steps = isComparable
      ? `, work ${this.#work}, costly ${this.#engine.executor.costlySteps}, memory left ${this.#bytesLeft}`
      : "";
    return {
      reply: isComparable && !task.isMuted ? summarize(out) : undefined,
      state: `revision ${this.#engine.revision}${steps}${task.wantsHash ? `, hash ${stateHash(this.#engine)}` : ""}`,
      blockedMs: this.#blockedMs,
      grownMiB,
    };
  }

  /** Executes a request. Returns whether every member must give the same reply. */
  #run({ isLocal, nowMs, step }: Task, args: Arguments, out: ReplyWriter): boolean {
    const engine = this.#engine;
    const command = commandOf(args);
    if (!isLocal) this.#timed(() => engine.advance(nowMs, 256));
    const routed = command.isWrite ? asRead(command, args) : command;
    if ((isLocal || step.isMulti ? routed : this.#scriptRoute(routed, args)).route === "read") {
      this.#finish(this.#timed(() => engine.executor.read(routed, args, 0, out, engine.now)));
      return routed.script === undefined && !localReplies.test(routed.fullName);
    }
    if (isLocal) return false;
    if (step.isMulti) this.#timed(() => applyTransaction(engine.executor, args, out, () => {}));
    else this.#finish(this.#timed(() => engine.executor.execute(command, args, 0, out)));
    return true;
  }

  /** Routes EVAL_RO, which goes through the log if its script is new. Other scripts are log entries or reads on all members alike. */
  #scriptRoute(command: Command, args: Arguments): Command {
    return command.name === "eval_ro" ? routedScript(this.#engine, command, args) : command;
  }

  #finish(slice: Slice | boolean | undefined): void {
    if (typeof slice === "function") while (!this.#timed(slice));
  }

  #timed<T>(work: () => T): T {
    const before = process.cpuUsage();
    const result = work();
    const { user, system } = process.cpuUsage(before);
    this.#blockedMs = Math.max(this.#blockedMs, (user + system) / 1000);
    return result;
  }
}

/** Reads whose reply depends on the member when they are executed outside a transaction. */
const localReplies = /rand|^object\|(freq|idletime)$/;

function newEngine(): Engine {
  const engine = new Engine([1, 2]);
  engine.raiseVersion(engineVersionMax);
  return engine;
}

/** Returns a new engine that is loaded from a snapshot of this one. */
export function restored(engine: Engine): Engine {
  const image = new SnapshotImage(engine);
  const copy = new Engine(engine.keyspaces[0]!.hashKey);
  copy.beginLoading(image.revision, image.now, [], engine.version, engine.wallAheadMs);
  for (let hasMore = true; hasMore;) {
    hasMore = image.next(10_000);
    for (let chunk = image.take(); chunk !== undefined; chunk = image.take())
      loadChunk(copy, Buffer.concat(chunk));
  }
  image.close();
  return copy;
}

function peakBytes(): number {
  return process.resourceUsage().maxRSS * 1024;
}

function summarize(out: ReplyWriter): string {
  if (out.overflowed) return "exceeds the output buffer limit";
  const hash = createHash("sha1");
  let start = "";
  out.flush((bytes) => {
    hash.update(bytes);
    start += bytes.toString("latin1", 0, 160 - start.length);
    return true;
  });
  return `${JSON.stringify(start)} (${hash.digest("hex").slice(0, 8)})`;
}
