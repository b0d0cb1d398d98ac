import { limits } from "../base/limits.ts";
import { waitsForLongWrite } from "../engine/commands/long-reads.ts";
import { newestWithin } from "../engine/commands/versions.ts";
import type { Engine } from "../engine/engine.ts";
import type { Caller } from "../engine/state/waiters/blocking-call.ts";
import { engineVersionMax } from "../engine/version.ts";
import type { Clock } from "../platform/clock.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Requirement } from "../protocol/command-observer.ts";
import { commandOf, mayWait } from "../protocol/commands/table.ts";
import { ReplyWriter } from "../protocol/reply-writer.ts";
import { ClusterTime } from "./apply/cluster-time.ts";
import { commandMsMaxOf, extensionCommand, needsExtension } from "./apply/extension.ts";
import { Availability } from "./availability.ts";
import { Pauses } from "./consensus/pauses.ts";
import {
  type Count,
  DONE,
  LATER,
  type Origin,
  type Replica,
  type Request,
  type ScriptMemory,
  type Verdict,
} from "./contract.ts";
import { heldByMember, outOfMemory } from "./errors.ts";
import { executeRead, executeWrite } from "./execute.ts";
import { HOLD } from "./hold.ts";
import { LongReads } from "./read/long-reads.ts";
import { EngineStore } from "./store.ts";
import { expireBatch, hasDeadline, maintain, sleepMsMax, Ticker, tickMs } from "./tick.ts";
import { isSeen, WaitingClients } from "./waiting/waiting-clients.ts";
import { databaseLimitsFor } from "./write/script-limits.ts";
import { WriteInSlices } from "./write/write-in-slices.ts";

/** Allows a command to block, as the prefix KVORUM WAIT does in a log entry. */
const caller: Caller = { member: "memory", deadline: 0, session: 0, sequence: 0, term: 1, seen: undefined };

/**
 * The `Replica` implementation for a node without a data directory (`--memory`). It applies and answers most
 * commands immediately, without copying them. It has no log, so no other member can join.
 */
export class MemoryReplica implements Replica {
  readonly store: EngineStore;
  readonly waiting: WaitingClients;
  readonly availability: Availability;
  readonly unavailability = undefined;
  readonly persistence = undefined;
  readonly writeTimes = undefined;
  readonly status = undefined;
  readonly administration = undefined;
  readonly leads = true;
  readonly pauses: Pauses;

  readonly #engine: Engine;
  readonly #clock: Clock;
  readonly #time: ClusterTime;
  readonly #ticker: Ticker;
  readonly #longReads: LongReads;
  readonly #longWrite: WriteInSlices;
  /** The memory limit of the server, which the origins of its clients provide. */
  #memory: ScriptMemory | undefined;
  #isOpen = true;
  #isTimeFresh = false;
  /** Whether the next batch of expired keys is scheduled. Ticks then remove none, so that an iteration has one batch. */
  #isBatchScheduled = false;

  /** `versionHold` is the setting `engine-version-max`, if it is set. */
  constructor(engine: Engine, clock: Clock, versionHold: number = engineVersionMax) {
    this.#engine = engine;
    this.#clock = clock;
    engine.raiseVersion(Math.min(engineVersionMax, versionHold));
    engine.subscribers.hasLog = false;
    engine.growthLimit.localRoom = () =>
      this.#memory?.cacheRoomBytes?.() ?? this.#memory?.allowance()[0] ?? Number.POSITIVE_INFINITY;
    engine.waiters.presence.beginEntry(caller.term);
    this.#time = new ClusterTime(clock, engine, true);
    this.pauses = new Pauses({ clock, toleranceMs: 5 * tickMs, commandMsMax: () => commandMsMaxOf(engine) });
    this.#longReads = new LongReads(engine, clock, { beforeTurn: () => this.#refreshTime() });
    this.#longWrite = new WriteInSlices(clock);
    this.waiting = new WaitingClients({
      id: caller.member,
      engine,
      clock,
      offer: (args, db, origin) => {
        this.#executeSoon(args, db, origin);
        return true;
      },
      urgent: {
        submit: ({ command, args, origin }) => {
          // Refusing is safe, because disconnected clients are reported again before the next write.
          if (this.#longWrite.isRunning) return HOLD;
          engine.executor.execute(command, args, 0, origin.out);
          return DONE;
        },
      },
    });
    this.store = new EngineStore(engine, () => this.#refreshTime());
    this.availability = new Availability(this, this.store);
    this.#ticker = new Ticker({ clock, tick: () => this.#tick(), onSleep: (ms) => this.pauses.sleep(ms) });
  }

  submit(request: Request): Verdict {
    const { command, args, db, origin } = request;
    this.#ticker.wake();
    if (this.#longReads.holds(origin)) return HOLD;
    if (this.#longWrite.isRunning) return this.#submitDuringLongWrite(request);
    if (!this.#isTimeFresh) this.#refreshTime();
    if (command.isLogged) this.waiting.departures.report();
    if (command.isLogged && !this.#engine.executor.hasRoomFor(command, args)) {
      origin.out.error(outOfMemory);
      return DONE;
    }
    if (this.#engine.version < engineVersionMax && command.isLogged) {
      const obstacle = this.obstacleTo(newestWithin(command, args));
      if (obstacle !== undefined) {
        origin.out.error(obstacle);
        return DONE;
      }
    }
    if (!command.isPlain) this.#engine.budget.limitScriptPages(this.#engine.executor.scriptPagesMax);
    if (mayWait(command, args)) return this.#submitWaiting(request);
    const { executor, indexes, growthLimit } = this.#engine;
    this.#memory ??= origin.scriptMemory;
    if (command.isLogged) {
      indexes.noteWrites(args.to - args.from);
      const databaseLimits = databaseLimitsFor(this.#engine, request);
      if (databaseLimits === undefined) growthLimit.databases.isOn = false;
      else growthLimit.databases.set(databaseLimits);
    }
    // The engine's time is current, so no read finds a key that still has to be removed.
    const slice = command.isLogged
      ? executeWrite(executor, command, args, db, origin, origin.out)
      : executeRead(executor, command, args, db, origin, this.#engine.now);
    if (typeof slice !== "function") return DONE;
    if (command.isLogged) {
      // The first time slice runs in the next event loop iteration, but the write has already looked up its
      // keys, so their records must not move.
      this.#engine.isWritingInSlices = true;
      this.#longWrite.begin(origin, slice);
    } else this.#longReads.add(origin, slice);
    return LATER;
  }

  obstacleTo({ since, what }: Requirement): string | undefined {
    return since > this.#engine.version ? heldByMember(what, "this node") : undefined;
  }

  prefetch(db: number, bytes: Buffer, at: number, end: number): number {
    return this.#engine.keyspaces[db]!.store.finder.prefetch(bytes, at, end);
  }

  /** Executes a blocking command. Returns LATER if the client is now blocked. */
  #submitWaiting({ command, args, db, origin }: Request): Verdict {
    const { call } = this.#engine.waiters;
    call.begin(isSeen(origin) ? caller : { ...caller, term: 0 });
    this.#engine.executor.execute(command, args, db, origin.out);
    call.end();
    return this.#registerIfBlocked(origin);
  }

  #registerIfBlocked(origin: Origin): Verdict {
    const outcome = this.#engine.waiters.call.takeOutcome();
    if (outcome.name !== "blocked") return DONE;
    this.waiting.begun(outcome.id, origin);
    return LATER;
  }

  /**
   * Executes an internal command in a later event loop iteration, because another command may be executing
   * now.
   */
  #executeSoon(args: Arguments, db: number, origin: Origin): void {
    this.#clock.nextTurn(() => {
      if (this.#longWrite.isRunning) {
        this.#executeSoon(args, db, origin);
        return;
      }
      this.#refreshTime();
      this.waiting.departures.report();
      this.#engine.executor.execute(commandOf(args), args, db, origin.out);
      if (this.#registerIfBlocked(origin) === DONE) origin.answered();
    });
  }

  /**
   * Handles a command while a write that spans several event loop iterations is running. Reads see the state
   * before that write if it is still available, and other commands wait.
   */
  #submitDuringLongWrite({ command, args, db, origin }: Request): Verdict {
    const mustWait = this.#longWrite.isOf(origin) || waitsForLongWrite(this.#engine, command, db);
    if (command.route === "read" && !mayWait(command, args) && !mustWait) {
      // An expired key that the read finds cannot be removed until the write ends.
      const rest = executeRead(this.#engine.executor, command, args, db, origin, this.#time.estimate());
      if (rest === true) return DONE;
      if (rest !== false) {
        this.#longReads.add(origin, rest);
        return LATER;
      }
    }
    return this.#longWrite.held.add(origin);
  }

  /** Reports 0 replicas for WAIT, because there are no other members. */
  countHolders(onCount: (others: number) => void): Count {
    onCount(0);
    return { end() {} };
  }

  /** Makes queries fail instead of waiting for a build. */
  beginShutdown(): void {
    this.#longReads.beginShutdown();
  }

  async close(): Promise<void> {
    await this.#longWrite.ended;
    this.#isOpen = false;
    this.#longReads.close();
    this.#ticker.stop();
  }

  /**
   * Reads the clock once per event loop iteration, and removes expired keys before a command sees the new
   * time.
   */
  #refreshTime(): void {
    if (this.#isTimeFresh || this.#longWrite.isRunning) return;
    this.#isTimeFresh = true;
    this.#engine.advance(this.#timeAfterPauses(), limits.expiredPerTurn);
    this.#clock.nextTurn(() => {
      this.#isTimeFresh = false;
    });
  }

  /**
   * Returns the cluster time, after extending the leases that could not be renewed during a pause. A write that
   * spans several event loop iterations counts as a pause, because this method is not called while it runs.
   */
  #timeAfterPauses(): number {
    const engine = this.#engine;
    const timeMs = this.#time.estimate();
    const pauseMs = this.pauses.uncompensatedMs();
    this.pauses.compensated(pauseMs);
    if (pauseMs > 0 && needsExtension(engine, timeMs)) {
      const args = extensionCommand(engine, timeMs, pauseMs);
      engine.executor.execute(commandOf(args), args, 0, new ReplyWriter());
    }
    return timeMs;
  }

  #tick(): number {
    this.store.tick();
    if (!this.#isOpen || this.#longWrite.isRunning || this.#isBatchScheduled) return 0;
    const isMaintaining = maintain(this.#engine, this.#clock);
    this.waiting.tick();
    const now = this.#timeAfterPauses();
    const wallAheadMs = this.#time.correctedWallAheadMs([]);
    if (wallAheadMs === undefined && !hasDeadline(this.#engine, now))
      return isMaintaining || hasDeadline(this.#engine, now + sleepMsMax) ? 0 : sleepMsMax;
    const isFull = expireBatch(this.#engine, this.#clock, now);
    if (wallAheadMs !== undefined) this.#engine.setWallAhead(wallAheadMs);
    if (isFull) this.#scheduleBatch();
    return 0;
  }

  #scheduleBatch(): void {
    this.#isBatchScheduled = true;
    this.#clock.nextTurn(() => {
      this.#isBatchScheduled = false;
      this.#tick();
    });
  }
}
