import type { SplitPlan } from "../../src/peers/actions/operations.ts";
import type { ActionName, ReplyOf, RequestOf } from "../../src/peers/actions/table.ts";
import { slotCount } from "../../src/protocol/key-slot.ts";
import type { Prng } from "../prng.ts";
import type { SimWorld } from "../world/world.ts";
import type { Faults } from "./faults.ts";
import type { ShardNode } from "./node.ts";
import type { Attempt, SplitStep, Steps } from "./steps.ts";

export interface OperatorParts {
  readonly world: SimWorld;
  /** The members of each shard that the cluster is to have. */
  readonly shards: readonly (readonly ShardNode[])[];
  readonly steps: Steps;
  readonly faults: Faults;
  readonly failed: (text: string) => void;
}

/** What the operator does to a split, in addition to the faults. */
type Course =
  | { readonly type: "plain" }
  /** Asks the parent to cancel the split at this step, which may be too late. */
  | { readonly type: "cancel"; readonly step: SplitStep }
  /** Keeps the freeze from one founder, until the parent has removed it or has compacted its log. */
  | { readonly type: "miss" };

const cancelSteps: readonly SplitStep[] = [
  "copy",
  "prepare",
  "freeze",
  "first election",
  "first commit",
  "release",
];
const pollMs = 50;
/** A partition of this length closes the connections. After a shorter one, the delayed FREEZE still arrives. */
const missedMs = 7_000;
/** The time after which the operator no longer waits for a reply, since the process may have died. */
const askMsMax = 500;

/**
 * Takes the place of the controller: starts learners, drives each split to its end, repeats canceled ones with the
 * same node IDs, and lets founders that missed the fork join their shard with an empty directory.
 */
export class SplitOperator {
  /** The first slot of each shard that has been released its slots. */
  readonly firstSlots: number[] = [0];
  isDone = false;
  readonly #parts: OperatorParts;
  readonly #random: Prng;
  #ticket = 0;
  #course: Course = { type: "plain" };
  /** The number of the split that has created each shard. */
  readonly #tickets: number[] = [0];
  /** The nodes that have been members of their own shard with their current directory. */
  readonly #members: Set<ShardNode> = new Set();
  #isCalm = false;

  constructor(parts: OperatorParts) {
    this.#parts = parts;
    this.#random = parts.world.fork();
    parts.steps.listen((step, _, attempt) => {
      if (attempt.ticket === this.#ticket) parts.world.scheduler.after(0, () => this.#disturb(step, attempt));
    });
  }

  begin(): void {
    void this.#splitAll();
    void this.#replaceRemoved();
  }

  /** Stops canceling and disturbing splits. */
  calm(): void {
    this.#isCalm = true;
  }

  async #splitAll(): Promise<void> {
    const { shards } = this.#parts;
    while (this.firstSlots.length < shards.length) {
      // Without a delay, the parent may still be adopting or sweeping.
      await this.#pause(this.#random.pick([0, 300, 1_000]));
      await this.#split(this.#random.below(this.firstSlots.length));
    }
    this.isDone = true;
  }

  async #split(parent: number): Promise<void> {
    const { shards, steps, world } = this.#parts;
    const random = this.#random;
    const shard = this.firstSlots.length;
    const [parents, founders] = [shards[parent]!, shards[shard]!];
    const from = this.firstSlots[parent]!;
    const end = Math.min(slotCount, ...this.firstSlots.filter((slot) => slot > from));
    if (end - from < 4) return;
    const first = from + Math.floor((end - from) * (0.3 + random.below(40) / 100));
    const ticket = ++this.#ticket;
    this.#course = this.#drawCourse();
    world.trace.note(
      `split ${ticket}: shard ${shard} from shard ${parent} at slot ${first}, ${this.#course.type}`,
    );
    steps.begin({ ticket, parents, founders });
    // A founder of the parent that has not forked yet would lead them to the grandparent.
    while (this.#membersOf(parent).length === 0) await this.#pause(pollMs);
    const members = this.#membersOf(parent);
    for (const node of founders) node.enter({ join: random.pick(members).peer, split: ticket });
    // The preferred leader varies between splits.
    const ids = founders.map((_, at) => founders[(at + ticket) % founders.length]!.id);
    const phase = await this.#drive(parent, { ticket, shard, first, members: ids });
    world.trace.note(`split ${ticket} is ${phase}`);
    world.faults.count(`split ${phase}`);
    if (phase === "released") {
      this.firstSlots.push(first);
      this.#tickets.push(ticket);
      return;
    }
    // Founders that have forked keep asking for the slots meanwhile.
    await this.#pause(random.pick([0, 200, 1_500]));
    for (const node of founders) node.discard();
  }

  #drawCourse(): Course {
    const random = this.#random;
    const { faults } = this.#parts;
    if (faults.pendingAt("cancel") !== undefined) return { type: "cancel", step: "prepare" };
    if (faults.pendingAt("rejoin") !== undefined) return { type: "miss" };
    if (random.chance(0.3)) return { type: "cancel", step: random.pick(cancelSteps) };
    return { type: random.chance(0.5) ? "miss" : "plain" };
  }

  async #drive(parent: number, plan: SplitPlan): Promise<"released" | "canceled"> {
    for (; ; await this.#pause(pollMs)) {
      const progress = await this.#ask(parent, "split", plan);
      if (progress?.phase === "released" || progress?.phase === "canceled") return progress.phase;
    }
  }

  #disturb(step: SplitStep, { ticket, parents, founders }: Attempt): void {
    const { faults, world } = this.#parts;
    const course = this.#course;
    if (this.#isCalm) return;
    if (course.type === "cancel" && course.step === step)
      void this.#ask(parents[0]!.shard, "cancel-split", { ticket });
    if (course.type !== "miss" || step !== "freeze") return;
    const durationsMs = faults.pendingAt("rejoin") === undefined ? [250, 800, 2_000, missedMs] : [missedMs];
    faults.isolate([this.#random.pick(founders)], this.#random.pick(durationsMs));
    // The log keeps the entries after the older of two snapshots.
    for (const delayMs of [100, 200]) world.scheduler.after(delayMs, () => faults.snapshot(parents));
  }

  async #replaceRemoved(): Promise<void> {
    const { shards, steps, failed } = this.#parts;
    for (; ; await this.#pause(pollMs))
      for (const [shard, ticket] of this.#tickets.entries()) {
        const members = this.#membersOf(shard);
        for (const node of members) this.#members.add(node);
        for (const node of shards[shard]!.filter(({ isRemoved }) => isRemoved)) {
          if (this.#members.has(node))
            failed(`${node.id} was a member of shard ${shard}, and has been removed.`);
          else if (members.length > 0) {
            node.enter({ join: this.#random.pick(members).peer });
            steps.reach(ticket, "rejoin", node);
          }
        }
      }
  }

  /** The running nodes that have applied the first entries of a shard. */
  #membersOf(shard: number): ShardNode[] {
    return this.#parts.shards[shard]!.filter(({ ownership }) => ownership?.ticket === this.#tickets[shard]);
  }

  /** Sends an action to a shard through one of its members. Resolves with undefined if it fails. */
  #ask<Name extends ActionName>(
    shard: number,
    action: Name,
    fields: RequestOf<Name>,
  ): Promise<ReplyOf<Name> | undefined> {
    const members = this.#membersOf(shard);
    if (members.length === 0) return Promise.resolve(undefined);
    const { machine, running } = this.#random.pick(members);
    return new Promise((resolve) => {
      const giveUp = (): void => resolve(undefined);
      this.#parts.world.scheduler.after(askMsMax, giveUp);
      machine.process!.reach(() => void running!.shards!.ask(shard, action, fields).then(resolve, giveUp));
    });
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#parts.world.scheduler.after(ms, resolve));
  }
}
