import type { Violation } from "../../checkers/checker.ts";
import { ChangeLog } from "../../checkers/coordination/change-log.ts";
import { LeaseChecker } from "../../checkers/coordination/leases.ts";
import { TurnChecker } from "../../checkers/coordination/turns.ts";
import { WatchChecker } from "../../checkers/coordination/watches.ts";
import type { Knobs } from "../../world/knobs.ts";
import type { Scheduler } from "../../world/scheduler.ts";
import type { NodeProcess, SimNode } from "../node.ts";
import { areClocksRight } from "../programs/clocks.ts";
import type { Program, ProgramParts } from "../programs/program.ts";
import type { Team } from "../programs/programs.ts";
import { ChangeFeed } from "./change-feed.ts";
import { CommandLockHolder } from "./command-lock-holder.ts";
import { Follower } from "./follower.ts";
import { LeaseOwner } from "./lease-owner.ts";
import { LockHolder, queueName } from "./lock-holder.ts";
import { OutageObserver } from "./outage-observer.ts";
import { SimWatcher } from "./watcher.ts";

/**
 * Programs that coordinate through the cluster: they hold locks, own leased keys and watch changes. What they
 * observe is compared with the changes in the log.
 */
export class Coordination implements Team {
  readonly #nodes: readonly SimNode[];
  readonly #log: ChangeLog = new ChangeLog();
  readonly #watches: WatchChecker = new WatchChecker(this.#log);
  readonly #turns: TurnChecker = new TurnChecker(this.#log, `${queueName}/`);
  readonly #leases: LeaseChecker;
  readonly #feed: ChangeFeed;
  readonly #outages: OutageObserver;

  constructor(knobs: Knobs, scheduler: Scheduler, nodes: readonly SimNode[]) {
    this.#nodes = nodes;
    this.#leases = new LeaseChecker(this.#log, areClocksRight(knobs));
    this.#outages = new OutageObserver(scheduler, this.#leases);
    this.#feed = new ChangeFeed({
      ...{ log: this.#log, watches: this.#watches, leases: this.#leases },
      changed: (change, timeMs) => {
        this.#outages.check();
        this.#leases.changed(change, timeMs, scheduler.nowMs);
        this.#turns.changed(change);
      },
    });
  }

  follow(nodeProcess: NodeProcess): void {
    this.#outages.follow(nodeProcess);
    this.#feed.follow(nodeProcess);
  }

  get waitsFor(): string | undefined {
    return this.#leases.hasKeys ? "there are keys whose lease has not ended" : undefined;
  }

  judge(): void {}

  finish(): readonly Violation[] {
    return [this.#watches, this.#turns, this.#leases].flatMap((checker) => checker.finish());
  }

  programOf(i: number, parts: ProgramParts): Program | SimWatcher {
    switch (i) {
      case 0:
      case 5: {
        const { name, scheduler, random } = parts;
        return new SimWatcher({ name, scheduler, random, nodes: this.#nodes, checker: this.#watches });
      }
      case 1:
        return new LeaseOwner(parts, this.#leases);
      case 4:
        return new Follower(parts, this.#watches);
      case 3:
        return new CommandLockHolder(parts, { turns: this.#turns, leases: this.#leases });
      default:
        return new LockHolder(parts, { turns: this.#turns, leases: this.#leases });
    }
  }
}
