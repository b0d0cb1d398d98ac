import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import type { Engine } from "../../engine/engine.ts";
import { etcdRefusalWhileUpgrading } from "../../engine/etcd/upgrade-check.ts";
import { tooMuchWork } from "../../engine/executor/apply-transaction.ts";
import { broughtBy, engineVersionMax } from "../../engine/version.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/row.ts";
import { mayWait } from "../../protocol/commands/table.ts";
import type { Condition } from "../condition.ts";
import { DONE, type Origin, type Request, type Verdict } from "../contract.ts";
import type { Quorums } from "../read/quorums.ts";
import { tooFewReplicas } from "../trouble.ts";
import { pagesPerWait, type WaitingClients } from "../waiting/waiting-clients.ts";
import { outOfMemory } from "../words.ts";
import { LongWrites, longestOf } from "./long-writes.ts";
import type { VersionGate } from "./version-gate.ts";
import type { WriteQueue } from "./write-queue.ts";

export interface WritesParts {
  readonly engine: Engine;
  readonly queue: WriteQueue;
  readonly quorums: Quorums;
  readonly condition: Condition;
  readonly waiting: WaitingClients;
  readonly versionGate: VersionGate;
  /** Identifies this run of this node: see Numbering.label. */
  readonly label: string;
}

/**
 * Takes writes into the queue. An entry of the log is always carried out, so a write is refused here if that would take more memory
 * or time than there is, or if it could not reach enough voters.
 */
export class Writes {
  readonly #engine: Engine;
  readonly #queue: WriteQueue;
  readonly #quorums: Quorums;
  readonly #condition: Condition;
  readonly #waiting: WaitingClients;
  readonly #versionGate: VersionGate;
  readonly #longWrites: LongWrites;

  constructor(parts: WritesParts) {
    this.#engine = parts.engine;
    this.#queue = parts.queue;
    this.#quorums = parts.quorums;
    this.#condition = parts.condition;
    this.#waiting = parts.waiting;
    this.#versionGate = parts.versionGate;
    this.#longWrites = new LongWrites(parts.queue, parts.label);
  }

  /** Whether a command of this origin comes to the log in parts. Then the next one has to wait. */
  refuses(origin: Origin): boolean {
    return this.#longWrites.refuses(origin);
  }

  submit(request: Request): Verdict {
    const { command, args, db, origin, writeQuorum } = request;
    if (this.#condition.hasFailed) {
      const { everything, everyWrite } = this.#condition.trouble!;
      origin.out.error(everything ?? everyWrite!);
      return DONE;
    }
    if (!this.#engine.executor.hasRoomFor(command, args, this.#queue.pages)) {
      // Writes under way may take less memory than was reserved for them: then there is room after all.
      if (!this.#queue.isAtRest) return this.#queue.later(origin);
      origin.out.error(outOfMemory);
      return DONE;
    }
    let longest = longestOf(command, args);
    // Members of an older release may be there.
    if (this.#engine.version < engineVersionMax) {
      if (this.#engine.version < broughtBy.longArguments) longest = 0;
      const refusal = this.#refusalWhileUpgrading(command, args);
      if (refusal !== "") {
        if (refusal === undefined || origin.isWaiting) return this.#queue.later(origin);
        origin.out.error(refusal);
        return DONE;
      }
    }
    const wanted = this.#quorums.wanted(writeQuorum);
    if (this.#quorums.isOutOfReach(wanted)) {
      // The error has to come after the replies that this origin waits for.
      if (origin.isWaiting) return this.#queue.later(origin);
      reached("too-few-voters");
      origin.out.error(tooFewReplicas(wanted, this.#quorums.reachableVoters));
      return DONE;
    }
    if (mayWait(command, args))
      return this.#queue.addWrite(this.#waiting.entryOf(args), db, origin, wanted, pagesPerWait);
    if (longest === 0) return this.#queue.addWrite(args, db, origin, wanted);
    // The longest argument takes one page, and each other key at least eight bytes.
    const pages = 1 + ((args.to - args.from - args.lengthOf(longest)) >>> 3);
    return this.#longWrites.submit(request, longest, wanted, pages);
  }

  /** Lets commands try again that wait until the release of each member is known. */
  tick(): void {
    if (!this.#versionGate.isAwaited) return;
    this.#versionGate.isAwaited = false;
    this.#queue.drain();
  }

  /** Why a write that may be too long for one log entry is refused. "": it is taken. Undefined: it has to wait. */
  #refusalOfLong({ fullName }: Command, args: Arguments): string | undefined {
    const { elementBytesMax, itemBytesMax } = limits;
    const bytes = args.to - args.from;
    if (bytes <= elementBytesMax) return "";
    let longest = 0;
    for (let i = 1; i < args.count; i++) longest = Math.max(longest, args.lengthOf(i));
    if (longest <= elementBytesMax && bytes <= itemBytesMax) return "";
    return this.#versionGate.refusalUntil(broughtBy.longArguments, `${fullName} of ${bytes} bytes`);
  }

  /**
   * Why a write is refused that members of an older release could not apply, or not in the same way. "": it may be proposed.
   * Undefined: it has to wait.
   */
  #refusalWhileUpgrading(command: Command, args: Arguments): string | undefined {
    const refusal = this.#versionGate.refusalOf(command, args);
    if (refusal !== "") return refusal;
    const refusalOfLong = this.#refusalOfLong(command, args);
    if (refusalOfLong !== "") return refusalOfLong;
    if (!this.#engine.executor.staysInBounds(command, args)) return tooMuchWork;
    return etcdRefusalWhileUpgrading(this.#engine, command, args);
  }
}
