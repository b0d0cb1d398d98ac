import type { RunningNode } from "../../src/node/node.ts";
import type { DiskCall } from "../../src/platform/disk/disk.ts";
import type { CallHook } from "../disk/calls.ts";
import type { Prng } from "../prng.ts";
import type { ShardNode } from "./node.ts";

/** The steps of a split at which faults are aimed, in order. docs/internals/sharding.md explains them. */
export const splitSteps = [
  "copy",
  "prepare",
  "freeze",
  "fork commit index",
  "fork entries",
  "fork identity",
  "first election",
  "first commit",
  "release",
  "adopt",
  "cancel",
  "parent sweep",
  "child sweep",
  "rejoin",
] as const;

export type SplitStep = (typeof splitSteps)[number];

/** One attempt to split a shard. */
export interface Attempt {
  readonly ticket: number;
  readonly parents: readonly ShardNode[];
  readonly founders: readonly ShardNode[];
}

/** Called within production code, so it may only schedule events. `node` is the first to reach the step. */
export type StepListener = (step: SplitStep, node: ShardNode, attempt: Attempt) => void;

/** Detects the steps of splits from the replicated state and the disk calls of the nodes. */
export class Steps {
  readonly #random: Prng;
  readonly #listeners: StepListener[] = [];
  readonly #attempts: Map<number, Attempt & { readonly seen: Set<SplitStep> }> = new Map();

  constructor(random: Prng) {
    this.#random = random;
  }

  listen(listener: StepListener): void {
    this.#listeners.push(listener);
  }

  begin(attempt: Attempt): void {
    this.#attempts.set(attempt.ticket, { ...attempt, seen: new Set() });
  }

  hasReached(ticket: number, step: SplitStep): boolean {
    return this.#attempts.get(ticket)?.seen.has(step) === true;
  }

  /** Reports a step to the listeners, once for each attempt. */
  reach(ticket: number, step: SplitStep, node: ShardNode): void {
    const attempt = this.#attempts.get(ticket);
    if (attempt === undefined || attempt.seen.has(step)) return;
    attempt.seen.add(step);
    for (const listener of this.#listeners) listener(step, node, attempt);
  }

  /** Begins to observe a process. */
  started(node: ShardNode, { replica }: RunningNode): void {
    replica.store.shard.listen(() => this.#stateChanged(node));
    node.machine.disk.onCall = this.#forkHook(node);
  }

  /** Must be called after each event of a node. */
  look(node: ShardNode): void {
    const { member, ownership } = node;
    const ticket = ticketOf(node);
    if (member === undefined || ticket === undefined) return;
    if (member.appliedIndex > 0 && ownership!.lastTicket < ticket) this.reach(ticket, "copy", node);
    else if (ownership!.split?.ticket === ticket && member.status.role === "candidate")
      this.reach(ticket, "first election", node);
  }

  #stateChanged(node: ShardNode): void {
    const { ownership, locations } = node.running!.replica.store.shard;
    const { ticket, lastTicket, split, parent, sweepAt = 0 } = ownership;
    if (split !== undefined) this.reach(split.ticket, split.founders ? "freeze" : "prepare", node);
    else if (parent !== undefined) this.reach(ticket, "first commit", node);
    else if (lastTicket === ticket) this.reach(ticket, sweepAt > 0 ? "child sweep" : "adopt", node);
    else if (!locations.some((known) => known.ticket === lastTicket)) this.reach(lastTicket, "cancel", node);
    else this.reach(lastTicket, sweepAt > 0 ? "parent sweep" : "release", node);
  }

  /** Returns a hook for the disk calls of a process. It reports each durable step of a fork at a random one of its calls. */
  #forkHook(node: ShardNode): CallHook {
    let next = 0;
    return (_, call, path) => {
      const split = node.ownership?.split;
      const isForking = node.member === undefined && split?.founders && split.ticket === ticketOf(node);
      const { step, file, lastCall } = forkSteps[next] ?? {};
      if (!isForking || step === undefined || !file?.test(path)) return;
      if (call === lastCall) next++;
      if (call === lastCall || this.#random.chance(0.15)) this.reach(split.ticket, step, node);
    };
  }
}

const forkSteps: readonly { step: SplitStep; file: RegExp; lastCall: DiskCall }[] = [
  { step: "fork commit index", file: /hard-state/, lastCall: "rename" },
  { step: "fork entries", file: /wal\/\d/, lastCall: "write" },
  { step: "fork identity", file: /identity/, lastCall: "rename" },
];

/** Returns the number of the split for which a node was started. */
function ticketOf({ entry }: ShardNode): number | undefined {
  return entry !== undefined && "split" in entry ? entry.split : undefined;
}
