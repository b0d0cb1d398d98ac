import type { ShardView } from "../../../src/engine/state/shard/shard-state.ts";
import type { Member } from "../../../src/replica/member.ts";
import type { ControlState, MergeOperation, Operation } from "../../../src/shards/control/state.ts";
import type { HostedNode } from "./hosted-node.ts";

const moveSteps = ["plan", "join", "promotion", "removal", "erasure"];
const stepsByKind = {
  split: ["start", "join", "prepare", "freeze", "fork", "release", "adopt", "undo", "end"],
  merge: [
    "start",
    "export",
    "import",
    "prepare",
    "freeze",
    "ready",
    "release",
    "adopt",
    "redirect",
    "erasure",
    "undo",
    "end",
  ],
  rebalance: ["start", ...moveSteps, "undo", "end"],
  drain: ["start", ...moveSteps, "undo", "end"],
  "shard 0 drain": moveSteps,
};

/** The steps of all operations, such as "drain promotion". */
export const operationSteps: readonly string[] = Object.entries(stepsByKind).flatMap(([kind, steps]) =>
  steps.map((step) => `${kind} ${step}`),
);

/** Detects the steps of operations in the replicated state, and reports each at the first member that applies it. */
export class OperationSteps {
  readonly #listener: (step: string, node: HostedNode) => void;
  readonly #seen = new Set<string>();
  readonly #appliedIndexes = new WeakMap<Member, number>();
  /** The newest membership of each Raft group, by the ticket of the split that created it. */
  readonly #memberships = new Map<number, Member["placed"]>();
  /** By member ID, the kind of the operation that has removed it. */
  readonly #removedBy = new Map<string, string>();
  #record = { index: 0, text: "" };
  #operation: Operation | undefined;

  constructor(listener: (step: string, node: HostedNode) => void) {
    this.#listener = listener;
  }

  /** Must be called after each event of a node. */
  look(node: HostedNode): void {
    const { member } = node;
    if (member === undefined || this.#appliedIndexes.get(member) === member.appliedIndex) return;
    this.#appliedIndexes.set(member, member.appliedIndex);
    if (node.shard === 0) this.#lookAtRecord(node, member);
    if (node.shard === node.ownership!.shard) this.#lookAtMembers(node, member.placed);
    const operation = this.#operation;
    if (operation?.state !== "running" || operation.kind === "rebalance") return;
    const step =
      operation.kind === "merge"
        ? mergeStepOf(member.store.shard, operation)
        : splitStepOf(member.store.shard, operation.ticket);
    this.#reach(`${operation.kind} ${step}`, operation.ticket, node);
  }

  /** Must be called when a supervisor deletes a file of a member. */
  erasing(node: HostedNode): void {
    if (this.#operation?.kind === "merge" && this.#operation.shard === node.shard)
      this.#reach("merge erasure", node.id, node);
    const kind = this.#removedBy.get(node.id);
    if (this.#removedBy.delete(node.id)) this.#reach(`${kind} erasure`, node.id, node);
  }

  #lookAtRecord(node: HostedNode, { appliedIndex: index, store }: Member): void {
    if (index <= this.#record.index) return;
    const text = store.shard.record("control");
    const hasChanged = text !== this.#record.text;
    this.#record = { index, text };
    if (!hasChanged || text === "") return;
    const operation = (JSON.parse(text) as ControlState).operation!;
    this.#operation = operation;
    const step = operation.state !== "running" ? "end" : operation.ending ? "undo" : "start";
    this.#reach(`${kindOf(operation)} ${step}`, "", node);
    if (operation.kind === "merge" && operation.stage === "redirecting")
      this.#reach("merge redirect", "", node);
    if (operation.kind === "rebalance" && operation.move !== undefined)
      this.#reach(`${kindOf(operation, operation.move.shard)} plan`, operation.moves, node);
  }

  #lookAtMembers(node: HostedNode, placed: Member["placed"]): void {
    const { ticket } = node.ownership!;
    const before = this.#memberships.get(ticket);
    if (placed.index <= (before?.index ?? -1)) return;
    this.#memberships.set(ticket, placed);
    if (before === undefined || this.#operation?.state !== "running") return;
    const kind = kindOf(this.#operation, node.shard);
    const former = new Map(before.configuration.members.map(({ id, isVoter }) => [id, isVoter]));
    for (const { id, isVoter } of placed.configuration.members) {
      if (former.get(id) !== isVoter) this.#reach(`${kind} ${isVoter ? "promotion" : "join"}`, id, node);
      former.delete(id);
    }
    for (const [id, wasVoter] of former) {
      if (!wasVoter) continue;
      this.#removedBy.set(id, kind);
      this.#reach(`${kind} removal`, id, node);
    }
  }

  /** `instance` distinguishes the repetitions of a step within an operation. */
  #reach(step: string, instance: string | number, node: HostedNode): void {
    const key = `${this.#operation!.id} ${step} ${instance}`;
    if (this.#seen.has(key) || !operationSteps.includes(step)) return;
    this.#seen.add(key);
    this.#listener(step, node);
  }
}

function kindOf(operation: Operation, shard?: number): string {
  if (operation.kind !== "rebalance" || operation.drained.length === 0) return operation.kind;
  return shard === 0 && operation.move?.from !== undefined ? "shard 0 drain" : "drain";
}

function mergeStepOf({ ownership, phase }: ShardView, { ticket, shard }: MergeOperation): string | undefined {
  const { exporting, importing, split, lastMerged } = ownership;
  if (lastMerged === shard) return "adopt";
  if (importing?.ticket === ticket) return importing.status === "ready" ? "ready" : "import";
  if (exporting?.ticket !== ticket) return undefined;
  if (split !== undefined) return split.founders ? "freeze" : "prepare";
  return phase === "merged" ? "release" : "export";
}

function splitStepOf({ ownership, locations }: ShardView, ticket: number): string | undefined {
  const { split, parent, lastTicket } = ownership;
  if (split?.ticket === ticket) return split.founders ? "freeze" : "prepare";
  if (ownership.ticket === ticket) return parent === undefined ? "adopt" : "fork";
  return lastTicket === ticket && locations.some((one) => one.ticket === ticket) ? "release" : undefined;
}
