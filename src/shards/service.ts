import type { Address } from "../base/address.ts";
import type { Timer } from "../platform/clock.ts";
import { IdleThrottle } from "../server/idle-throttle.ts";
import { SplitProbe } from "./checks/probe.ts";
import { Controller } from "./control/controller.ts";
import { addMemberActions } from "./control/member-actions.ts";
import { Directory } from "./directory.ts";
import { IdleTimes } from "./idle-times.ts";
import { MergeSource } from "./merge-source.ts";
import { MergeTarget } from "./merge-target.ts";
import { OwnShard } from "./own-shard.ts";
import type { ShardParts, ShardTask } from "./parts.ts";
import { ShardRdbExports } from "./rdb-exports.ts";
import { ShardRequests } from "./requests.ts";
import { startRouting } from "./routing/tasks.ts";
import { Reconciler } from "./shared/state/reconciler.ts";
import { sharedTasks } from "./shared/tasks.ts";
import { SplitChild } from "./split-child.ts";
import { SplitParent } from "./split-parent.ts";
import { Sweeper } from "./sweeper.ts";

const tickMs = 100;
/** How long the tasks that can wait are suspended after the slots of a split were frozen. */
const handoverMs = 250;

export interface ShardServiceParts extends Pick<ShardParts, "server" | "network" | "random"> {
  /** Peer addresses of members of the first shard, for when its stored addresses fail. */
  readonly seeds: readonly Address[];
  /** Called if this node was started for a split that was canceled. It must stop. */
  readonly onCanceled: (reason: string) => void;
}

/** Everything that a member does for shards. It is idle in a cluster that was never split. */
export class ShardService {
  readonly requests: ShardRequests;
  readonly directory: Directory;
  readonly #tasks: readonly ShardTask[];
  readonly #timer: Timer;
  /** The last split whose freeze this member has applied, and whether that was less than `handoverMs` ago. */
  #frozenTicket = 0;
  #isHandingOver = false;
  #ticksSoon = false;
  #isOpen = true;

  constructor({ server, network, random, seeds, onCanceled }: ShardServiceParts) {
    const { clock } = server;
    const own = new OwnShard(server, network);
    const requests = new ShardRequests(own, network.requests, clock);
    const directory = new Directory(own, requests, clock, seeds);
    const parts = { server, network, random, own, requests, directory };
    this.requests = requests;
    this.directory = directory;
    const idleTimes = new IdleTimes(parts);
    const slotTasks = [
      own,
      new SplitChild(parts, onCanceled),
      new SplitParent(parts),
      new MergeSource(parts),
      new MergeTarget(parts),
      directory,
      new Sweeper(parts),
    ];
    const rdbExports = new ShardRdbExports(parts);
    const { tasks: routingTasks, createRouting } = startRouting(parts);
    const sharedState = new Reconciler(parts);
    const controller = new Controller(parts);
    addMemberActions(parts);
    this.#tasks = [
      ...slotTasks,
      rdbExports,
      ...routingTasks,
      ...sharedTasks(parts),
      sharedState,
      new SplitProbe(parts),
      controller,
    ];
    server.attachShards({ directory, sharedState, controller, rdbExports, idleTimes, createRouting });
    const mayBeActive = this.#tasks.filter((task) => "isActive" in task);
    const throttle = new IdleThrottle(1_000 / tickMs);
    this.#timer = clock.every(tickMs, () => {
      const isActive =
        own.state.isActive || own.state.ownership.lastTicket > 0 || mayBeActive.some((task) => task.isActive);
      if (throttle.isDue(isActive ? undefined : server.activityCount)) this.#tick();
    });
    own.state.listen(() => {
      const { split } = own.state.ownership;
      if (own.state.phase === "frozen" && split!.ticket !== this.#frozenTicket) {
        this.#frozenTicket = split!.ticket;
        this.#isHandingOver = true;
        clock.after(handoverMs, () => {
          this.#isHandingOver = false;
        });
      }
      if (!this.#ticksSoon) clock.nextTurn(() => this.#tick());
      this.#ticksSoon = true;
    });
  }

  close(): void {
    this.#isOpen = false;
    this.#timer.cancel();
    for (const task of this.#tasks) task.close?.();
  }

  #tick(): void {
    this.#ticksSoon = false;
    if (!this.#isOpen) return;
    for (const task of this.#tasks) if (!(task.canWait && this.#isHandingOver)) task.tick?.();
  }
}
