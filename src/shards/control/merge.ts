import { assert } from "../../base/assert.ts";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { MergePlan } from "../../peers/actions/operations.ts";
import { dataSizeOf, homeShard, type ShardInfo, type Tombstones } from "../../protocol/shard-map.ts";
import type { ShardOperation } from "../../protocol/shard-operation.ts";
import type { ShardParts } from "../parts.ts";
import { awaitDeparture } from "../routing/departure.ts";
import type { Machines } from "./machines.ts";
import { type ControlState, type MergeOperation, runningOf } from "./state.ts";

/** A shard to merge, and its lower neighbor. */
export interface Pair {
  readonly source: ShardInfo;
  readonly target: ShardInfo;
}

/** The outcome of one step: the progress to report, or changes to store. */
export type MergeStep =
  | Pick<ShardOperation, "phase" | "percent" | "error">
  | (Partial<ControlState> & { readonly operation: MergeOperation });

/** Returns the pair with the source `shard`, by default the one with the least data. Throws KvorumError if there is none. */
export function requestedPair(map: readonly ShardInfo[], shard: number | undefined): Pair {
  const pairs = map.slice(1).map((source, at) => ({ source, target: map[at]! }));
  if (pairs.length === 0) throw new KvorumError("ERR", "the cluster has only one shard");
  if (shard === homeShard)
    throw new KvorumError("ERR", `shard 0 has no lower neighbor: merge shard ${map[1]!.shard} into it`);
  // Sizes are compared in MiB, since they may be estimates.
  const mebibytesOf = ({ source, target }: Pair): number =>
    Math.floor((dataSizeOf(source) + dataSizeOf(target)) / 2 ** 20);
  const keysOf = ({ source, target }: Pair): number => source.keys + target.keys;
  const widthOf = ({ source, target }: Pair): number => source.last - target.first;
  const [pair] = pairs
    .filter(({ source }) => source.shard === (shard ?? source.shard))
    .sort((a, b) => mebibytesOf(a) - mebibytesOf(b) || keysOf(a) - keysOf(b) || widthOf(a) - widthOf(b));
  if (pair === undefined) throw new KvorumError("ERR", `there is no shard ${shard}`);
  return pair;
}

/** Throws KvorumError if a shard could not store the tombstone, or the source has functions that would be lost. */
export async function checkMerge({ directory }: ShardParts, { source }: Pair): Promise<void> {
  const { difference } = await directory.ask(source.shard, "reconcile");
  if (difference !== "")
    throw new KvorumError("ERR", `shard ${source.shard} cannot be merged: ${difference}`);
}

/** Whether the members of a shard may be erased. `merged` are the tombstones of shard 0. */
export function isErasable(shard: number, merged: Tombstones | undefined, state: ControlState): boolean {
  const operation = runningOf(state);
  const isNeeded = operation?.kind === "merge" && operation.shard === shard && operation.stage !== "erasing";
  return merged?.[shard] !== undefined && !isNeeded;
}

/** Takes one idempotent step of a merge. `stageMs` is how long this leader has been working on its stage. */
export async function stepMerge(
  parts: ShardParts,
  machines: Machines,
  { state, operation, stageMs }: { state: ControlState; operation: MergeOperation; stageMs: number },
): Promise<MergeStep> {
  const { directory } = parts;
  const { shard, into, stage, peers } = operation;
  if (stage === "copying") {
    if (directory.successorOf(shard) === shard) return copy(parts, state, operation);
    if (!(await hasTombstone(parts, into, shard))) return { phase: "switching", percent: 100, error: "" };
    return {
      mergedShards: Math.max(state.mergedShards ?? 0, operation.shards),
      operation: { ...operation, stage: "redirecting" },
    };
  }
  assert(shard !== homeShard && shard !== into, "a merge removes neither shard 0 nor its target");
  const removing = { phase: "removing", percent: 100, error: "" } as const;
  if (stage === "redirecting") {
    for (const other of directory.map) if (!(await hasTombstone(parts, other.shard, shard))) return removing;
    await Promise.all(peers.map((peer) => awaitDeparture(parts, [peer], {})));
    return { operation: { ...operation, stage: "erasing" } };
  }
  // A machine that is down or slow erases its member after the operation has ended.
  const isErased = machines.available.every((id) => machines.memberOn(id, shard) === undefined);
  return isErased || stageMs > limits.mergeErasureMsMax
    ? { operation: { ...operation, state: "done" } }
    : removing;
}

async function copy(
  { directory }: ShardParts,
  state: ControlState,
  operation: MergeOperation,
): Promise<MergeStep> {
  const { shard, into, ticket, attempts, ending } = operation;
  const plan: MergePlan = { ticket, into };
  const progress = await directory.ask(shard, ending ? "cancel-merge" : "merge", plan);
  if (progress.phase === "copying") return { phase: "copying", percent: progress.percent, error: "" };
  if (progress.phase === "released") await directory.refresh(into);
  if (progress.phase !== "canceled") return { phase: "switching", percent: 100, error: "" };
  if (ending !== undefined) return { operation: { ...operation, state: ending } };
  if (progress.isRefused || attempts >= limits.splitAttemptsMax)
    return { operation: { ...operation, state: "failed", error: progress.reason } };
  const lastTicket = state.lastTicket + 1;
  return { lastTicket, operation: { ...operation, ticket: lastTicket, attempts: attempts + 1 } };
}

/** Whether `shard` has the tombstone of `source` in its log. The target stores it when it adopts the slots. */
async function hasTombstone({ directory }: ShardParts, shard: number, source: number): Promise<boolean> {
  const { merged } = await directory.ask(shard, "tombstones").catch((error: KvorumError) => {
    throw new KvorumError(error.code, `shard ${shard} must confirm the merge: ${error.message}`);
  });
  return source in Object(merged);
}
