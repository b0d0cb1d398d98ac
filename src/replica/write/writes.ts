import { reached } from "../../base/reached.ts";
import { mayStartBuild } from "../../engine/commands/long-reads.ts";
import type { Engine } from "../../engine/engine.ts";
import { isCostly } from "../../engine/executor/work.ts";
import { engineVersionMax } from "../../engine/version.ts";
import { commandOf, mayWait } from "../../protocol/commands/table.ts";
import type { Condition } from "../condition.ts";
import { DONE, LATER, type Origin, type Request, type Verdict } from "../contract.ts";
import { outOfMemory, tooFewReplicas } from "../errors.ts";
import { HOLD, Hold } from "../hold.ts";
import type { Quorums } from "../read/quorums.ts";
import type { ReadQueue } from "../read/read-queue.ts";
import { pagesPerWait, type WaitingClients } from "../waiting/waiting-clients.ts";
import { EntryPrefix } from "./entry-prefix.ts";
import { LongWrites } from "./long-writes.ts";
import { workSignatureOf } from "./pending-work.ts";
import { Prefixer } from "./prefixer.ts";
import { mayNeedDatabaseLimits } from "./script-limits.ts";
import { splitOf } from "./split.ts";
import type { SubscriberUpdatesParts } from "./subscriber-updates.ts";
import type { VersionGate } from "./version-gate.ts";
import type { WriteQueue } from "./write-queue.ts";

export interface WritesParts extends SubscriberUpdatesParts {
  readonly reads: Pick<ReadQueue, "has" | "hasLongRead" | "moveToBatch">;
  readonly quorums: Quorums;
  readonly condition: Condition;
  readonly waiting: WaitingClients;
  readonly versionGate: VersionGate;
  /** Identifies this node and process, as `nodeId:incarnation:boot`. */
  readonly label: string;
}

/**
 * Admits writes to the queue. A log entry is always executed, so a write must be rejected here if it would
 * exceed the memory or time limits, or could not reach enough voters.
 */
export class Writes {
  readonly #engine: Engine;
  readonly #queue: WriteQueue;
  readonly #quorums: Quorums;
  readonly #condition: Condition;
  readonly #waiting: WaitingClients;
  readonly #versionGate: VersionGate;
  readonly #longWrites: LongWrites;
  readonly #reads: WritesParts["reads"];
  readonly #entryPrefix: EntryPrefix;
  readonly #prefixer = new Prefixer();

  constructor(parts: WritesParts) {
    this.#engine = parts.engine;
    this.#queue = parts.queue;
    this.#quorums = parts.quorums;
    this.#condition = parts.condition;
    this.#waiting = parts.waiting;
    this.#versionGate = parts.versionGate;
    this.#reads = parts.reads;
    this.#entryPrefix = new EntryPrefix(parts, parts.waiting.departures);
    this.#longWrites = new LongWrites({ ...parts, entryPrefix: this.#entryPrefix });
  }

  /**
   * Whether a large command of this origin is being split across log entries, so that its next command has to
   * wait.
   */
  isSplitting(origin: Origin): boolean {
    return this.#longWrites.has(origin);
  }

  /** If this returns HOLD, the caller must add the origin to `WriteQueue.held`. */
  submit(request: Request): Verdict {
    const { command, args, db, origin, writeQuorum } = request;
    if (this.#condition.hasFailed) {
      const { everything, everyWrite } = this.#condition.unavailability!;
      origin.out.error(everything ?? everyWrite!);
      return DONE;
    }
    if (!this.#engine.executor.hasRoomFor(command, args, this.#queue.pages)) {
      // In-flight writes may allocate less than they have reserved, so there may be enough memory after them.
      if (!this.#queue.isIdle || origin.isWaiting) return HOLD;
      origin.out.error(outOfMemory);
      return DONE;
    }
    // The engine version is not the newest, so some members may run the previous release.
    if (this.#engine.version < engineVersionMax) {
      const refusal = this.#versionGate.refusalOf(command, args);
      if (refusal !== "") {
        if (refusal === undefined || origin.isWaiting) return HOLD;
        origin.out.error(refusal);
        return DONE;
      }
    }
    // A client may use a new password at any member next, so a follower must not commit it before the leader does.
    // The leader offers no commit for a batch that states its quorum.
    const wanted = this.#quorums.wanted(writeQuorum) || (command.changesUsers ? 1 : 0);
    if (this.#quorums.isOutOfReach(wanted)) {
      // The error must not overtake the client's pending replies, so retry after they are sent.
      if (origin.isWaiting) return HOLD;
      reached("too-few-voters");
      origin.out.error(tooFewReplicas(wanted, this.#quorums.reachableVoters));
      return DONE;
    }
    const isBlocking = mayWait(command, args);
    const { sessionPrefix } = request;
    const whole = sessionPrefix === undefined ? args : this.#prefixer.join(sessionPrefix, args);
    const outer = sessionPrefix === undefined ? command : commandOf(whole);
    const logged = isBlocking ? this.#waiting.entryOf(whole, origin) : whole;
    const split = splitOf(outer, logged);
    const mayBeSlow = !command.isPlain || isCostly[command.id];
    // A connection has only one blocking command in flight.
    const signature = mayBeSlow && !isBlocking ? workSignatureOf(command, args) : undefined;
    // A delayed write must add nothing to the batch: sealing it retries the write, which would log entries in a loop.
    if (split === undefined && !this.#queue.accepts(wanted, signature)) return HOLD;
    if (this.#reads.hasLongRead(origin)) return HOLD;
    if (signature !== undefined && !this.#entryPrefix.addSubscriptions(request, wanted)) return HOLD;
    // The subscriptions may have filled the batch.
    if (split === undefined && !this.#queue.accepts(wanted)) return HOLD;
    this.#entryPrefix.addDepartures(wanted);
    if (split !== undefined && this.#reads.has(origin)) {
      // The parts of the write may be logged much later, so the client's earlier reads get an entry of their own.
      this.#queue.addTick();
      this.#reads.moveToBatch(origin);
    }
    if (split !== undefined)
      return this.#longWrites.submit(
        { ...request, command: isBlocking ? command : outer, args: logged, sessionPrefix: undefined },
        split,
        wanted,
      );
    if (mayBeSlow || mayNeedDatabaseLimits(command))
      this.#entryPrefix.addSettings(request, wanted, signature !== undefined);
    this.#reads.moveToBatch(origin);
    this.#queue.addWrite(logged, db, origin, wanted, isBlocking ? pagesPerWait : undefined);
    if (signature !== undefined) this.#queue.addWork(signature);
    if (this.#engine.indexDefinitions.size > 0 && mayStartBuild(command, args))
      this.#queue.open.changesIndexes = true;
    return LATER;
  }

  /** See `Replica.afterPendingWrites`. */
  afterPending(onEnd: (areApplied: boolean) => void): boolean {
    const queue = this.#queue;
    // A split write enters the queue only after all its parts.
    const isSplitting = this.#longWrites.watchUnfinished();
    const { failures } = queue;
    let last = queue.newestWrite;
    let awaitsParts = isSplitting();
    if (last === undefined && !awaitsParts) return false;
    const check = (): void => {
      if (awaitsParts) last = queue.newestWrite ?? last;
      awaitsParts &&= isSplitting();
      // A member that has stopped, as when it moves to a new shard, may never finish its split writes.
      if (queue.failures !== failures) onEnd(false);
      else if (awaitsParts || (last !== undefined && last.entry !== "applied" && !last.isDone))
        queue.held.add(client);
      else onEnd(last === undefined || last.next === last.count);
    };
    const client = { hold: new Hold(check), isGone: false, isWaiting: false };
    queue.held.add(client);
    return true;
  }

  /** Times out large writes that have waited since `beforeMs`, and retries commands that need a higher engine version. */
  tick(beforeMs: number): void {
    this.#longWrites.expire(beforeMs);
    if (!this.#versionGate.isAwaited) return;
    this.#versionGate.isAwaited = false;
    this.#queue.held.release();
  }
}
