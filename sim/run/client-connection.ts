import { type Reply as Answer, ReplyError } from "../../src/protocol/reply.ts";
import type { Action, ReadMode } from "../history/history.ts";
import {
  type Commands,
  isWriting,
  type Numbered,
  outcomeOfAnswer,
  type ReplyOutcome,
  requestOf,
  wireOf,
} from "../history/wire.ts";
import type { Prng } from "../prng.ts";
import type { Scheduler } from "../world/scheduler.ts";
import { type Call, ClientLink } from "./client-link.ts";
import type { ClusterObserver } from "./cluster-observer.ts";
import type { NodeProcess } from "./node.ts";
import type { Execution } from "./observed-engine.ts";
import type { Pending, Recorder } from "./recorder.ts";
import type { Numbers, WorkloadOptions } from "./workload.ts";

export interface ConnectionParts {
  readonly scheduler: Scheduler;
  readonly random: Prng;
  readonly recorder: Recorder;
  readonly watch: ClusterObserver;
  readonly workload: WorkloadOptions;
  readonly numbers: Numbers;
}

/** The arguments of the CONSISTENCY commands. A quorum of 0 is the default, and a lag of 0 is unlimited. */
export interface Consistency {
  readonly mode: ReadMode | "lease";
  readonly readQuorum: number;
  readonly lagMs: number;
  readonly writeQuorum: number;
}

/** An operation in flight. `done` gets undefined if the connection closes before the reply. */
interface InFlight {
  readonly pending: Pending;
  readonly done: (result: ReplyOutcome | undefined) => void;
}

/** The slowest rate of a monotonic clock. It stretches the lag that a node believes to be within MAXLAG. */
const clockRateMin = 0.9;

/** One connection of a simulated client. It collects commands into a packet, and records them in the history. */
export class ClientConnection {
  readonly nodeProcess: NodeProcess;
  isOpen = true;
  readonly #name: string;
  readonly #parts: ConnectionParts;
  readonly #link: ClientLink;
  readonly #inFlight: Set<InFlight> = new Set();
  /** The operations whose replies have not left the node, which continues with them after a disconnect. */
  readonly #atNode: Set<Pending> = new Set();
  #packet: Call[] = [];
  /** The send times of the commands without a reply. */
  readonly #sentMs: number[] = [];
  #position = 0;
  #consistency: Consistency = { mode: "linearizable", readQuorum: 0, lagMs: 0, writeQuorum: 0 };
  /** The write quorum that the node has accepted, as of the last reply that has left it. */
  #writeQuorum = 0;

  constructor(name: string, nodeProcess: NodeProcess, parts: ConnectionParts) {
    const { scheduler, random, watch, workload } = parts;
    const transacted = (execution: Execution): void => this.#executed(execution);
    this.#name = name;
    this.nodeProcess = nodeProcess;
    this.#parts = parts;
    this.#link = new ClientLink(nodeProcess, {
      ...{ scheduler, random, settlement: watch.settlement, isAligned: workload.isAligned === true },
      ...{ transacted, closed: () => this.close() },
    });
    watch.outs.set(this.#link.out, transacted);
  }

  /** The number of operations without a reply. */
  get depth(): number {
    return this.#inFlight.size;
  }

  /** When the oldest command without a reply was sent; Infinity if there is none. */
  get waitsSinceMs(): number {
    return this.#sentMs[0] ?? Number.POSITIVE_INFINITY;
  }

  /** Adds a command that is not part of the history. */
  call(words: readonly string[], answered?: (answer: Answer) => void): void {
    this.#add({ wire: wireOf(words), ...(answered && { answered }) });
  }

  /** Adds the commands that select a consistency for the following operations. */
  select(wanted: Consistency): void {
    const { mode, readQuorum, lagMs, writeQuorum } = wanted;
    const before = this.#consistency;
    this.#consistency = wanted;
    if (mode !== before.mode || readQuorum !== before.readQuorum || lagMs !== before.lagMs) {
      this.call(["CONSISTENCY", "READ", mode, ...(lagMs > 0 ? ["MAXLAG", String(lagMs)] : [])]);
      // The node rejects a quorum that does not fit its number of voters, so the mode has a command of its own.
      if (readQuorum > 0) this.call(["CONSISTENCY", "READ", mode, "R", String(readQuorum)]);
    }
    if (writeQuorum === before.writeQuorum) return;
    const leaves = (answer: Answer): void => {
      if (!(answer instanceof ReplyError)) this.#writeQuorum = writeQuorum;
    };
    this.#add({ wire: wireOf(["CONSISTENCY", "WRITE", String(writeQuorum)]), leaves });
  }

  /**
   * Adds an operation, and returns its record. Returns undefined if an identical one is in flight, because their
   * executions could not be told apart.
   */
  ask(action: Action | Commands, number: Numbered | undefined, done: InFlight["done"]): Pending | undefined {
    const { recorder, watch, workload, numbers } = this.#parts;
    const { commands, wire } = requestOf(action, number, numbers.value());
    for (const { pending } of this.#inFlight) if (pending.wire === wire) return undefined;
    const { mode: selected, lagMs } = this.#consistency;
    const mode = isWriting(action) || selected === "lease" ? "linearizable" : selected;
    const checksLag = mode === "stale" && lagMs > 0 && !workload.stopsClocks;
    const pending = recorder.begin({
      ...{ process: this.#name, position: this.#position++, action, node: this.nodeProcess.id },
      ...{ mode, number, wire, maxLag: checksLag ? Math.ceil((lagMs * 1000) / clockRateMin) : undefined },
    });
    const operation = { pending, done };
    this.#atNode.add(pending);
    this.#inFlight.add(operation);
    for (const earlier of commands.slice(0, -1)) this.#add({ wire: earlier });
    this.#add({
      wire: commands.at(-1)!,
      arrives: () => {
        pending.committedBefore = watch.checkers.committedIndex;
        const { member } = this.nodeProcess;
        if (member?.leads) pending.arrival = { term: member.consensus.term, timeMs: member.timeMs };
      },
      leaves: (answer) => {
        this.#atNode.delete(pending);
        this.#checkReply(pending, answer);
      },
      answered: (answer) => this.#end(operation, outcomeOfAnswer(action, answer)),
    });
    return pending;
  }

  /** Sends the commands that were added. Sometimes the client then disconnects, even within the packet. */
  flush(mayHangUp: boolean): void {
    const { random, scheduler, workload } = this.#parts;
    const packet = this.#packet;
    if (packet.length === 0) return;
    this.#packet = [];
    const hangsUp = mayHangUp && random.chance(workload.hangUpChance ?? 0);
    const isTruncated = hangsUp && random.chance(0.25);
    this.#link.send(packet, isTruncated);
    if (isTruncated) this.close();
    else if (hangsUp) scheduler.after(random.below(random.pick([2, 10, 100])), () => this.close());
  }

  /** Closes the connection without waiting for outstanding replies. */
  close(): void {
    this.isOpen = false;
    this.#link.close();
    for (const operation of this.#inFlight) this.#end(operation, undefined);
  }

  #add(call: Call): void {
    this.#sentMs.push(this.#parts.scheduler.nowMs);
    const answered = (answer: Answer): void => {
      this.#sentMs.shift();
      call.answered?.(answer);
    };
    this.#packet.push({ ...call, answered });
  }

  #end(operation: InFlight, result: ReplyOutcome | undefined): void {
    this.#inFlight.delete(operation);
    const reply = result?.outcome === "known" ? result.reply : null;
    this.#parts.recorder.end(operation.pending, result?.outcome ?? "unknown", reply);
    operation.done(result);
  }

  /** Checks a reply at the moment when it leaves the node. */
  #checkReply({ action, number, index, wire }: Pending, answer: Answer): void {
    const { watch } = this.#parts;
    // The server itself can abort a transaction, with an error or with nil.
    const isAborted = index === 0 && (answer === null || answer instanceof ReplyError);
    if (isAborted || outcomeOfAnswer(action, answer).outcome !== "known") return;
    if (isWriting(action)) watch.acknowledged(this.nodeProcess, index, this.#writeQuorum);
    // A retry gets a stored reply, and a long command is executed with other bytes than it was sent with.
    if (index === 0 && number === undefined && action.type !== "commands")
      watch.violations.add(`${this.#name} got a reply to ${JSON.stringify(wire)}, which was not executed.`);
  }

  /** Records that the node has executed a command of this connection. */
  #executed({ wire, revision, hasChanged, time }: Execution): void {
    for (const pending of this.#atNode) {
      if (pending.index > 0 || !wire.endsWith(pending.wire)) continue;
      pending.index = this.nodeProcess.member!.appliedIndex + 1;
      if (pending.mode === "linearizable" && !isWriting(pending.action)) this.#checkReadPoint(pending, time);
      if (pending.number === undefined) {
        pending.revision = revision;
        pending.hasChanged = hasChanged;
      }
      pending.clock ??= time;
      return;
    }
  }

  #checkReadPoint({ wire, action, committedBefore, arrival }: Pending, timeMs: number): void {
    const { id: node, member } = this.nodeProcess;
    const { appliedIndex, consensus, status, isBetweenEntries, unavailability } = member!;
    const { readPoints } = this.#parts.watch.checkers;
    const what = JSON.stringify(wire);
    // A standalone node answers reads during a sliced write, which no client can know to be committed.
    if (!consensus.isWholeCluster || appliedIndex >= status.applyIndex)
      readPoints.read({ node, what, appliedIndex, committedBefore });
    // A read within an entry has that entry's time, and a failed member has no current time.
    if (action.type !== "exec" && isBetweenEntries && !unavailability && arrival?.term === consensus.term)
      readPoints.readAt(node, what, timeMs, arrival.timeMs);
  }
}
