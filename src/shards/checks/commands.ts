import { limits } from "../../base/limits.ts";
import type { Conflict } from "../../engine/state/shard/usage.ts";
import type { ConflictQuery, ConflictReply } from "../../peers/actions/operations.ts";
import type { ReplyOf, RequestOf } from "../../peers/actions/table.ts";
import { sleep } from "../../platform/clock.ts";
import { withTimeout } from "../../platform/retry.ts";
import type { SplitReport } from "../../protocol/split-report.ts";
import type { ShardParts } from "../parts.ts";

export type Findings = Pick<SplitReport, "problems" | "notes">;

/** How long a member may take to answer. The others have seen its writes, so only its reads are then unchecked. */
const replyMsMax = 1_500;
const examplesMax = 5;

const problemOf: Readonly<Record<Conflict["kind"], (examples: string) => string>> = {
  keys: (examples) =>
    `Recent commands span the split point, and would fail with CROSSSLOT or a script error: ${examples}. Give keys that are used together a common hash tag, such as {user:7} or BullMQ's prefix {bull}, and declare them in scripts; or move the application to one of the databases 1 to 15`,
  allKeys: (examples) =>
    `Recent scripts or transactions contain commands that would need all shards: ${examples}. Send those commands on their own`,
  database: (examples) =>
    `Locks, leases, ranges or commands across databases were recently used in database 0, and would fail: ${examples}. Move those clients to one of the databases 1 to 15, which are not split`,
};

/**
 * Finds the recent commands that a split would break. It asks the members of all shards, because reads are executed
 * by only one member, and the slots may have been in another shard until recently. If all members have just started,
 * it first lets them observe their clients for `observedMsMin`.
 */
export async function checkCommands(
  parts: ShardParts,
  query: ConflictQuery,
  observedMsMin: number,
): Promise<Findings> {
  const { directory, server } = parts;
  const members = directory.map.flatMap((info) =>
    info.members.map((member) => ({ ...member, shard: info.shard })),
  );
  const replies = await Promise.all(members.map((member) => askMember(parts, member, "conflicts", query)));
  const conflicts = replies.flatMap((reply) => reply?.conflicts ?? []).sort((a, b) => a.ageMs - b.ageMs);
  const observedMs = Math.max(...replies.map((reply) => reply?.observedMs ?? 0));
  if (conflicts.length === 0 && observedMs < observedMsMin) {
    await sleep(server.clock, Math.ceil(observedMsMin - observedMs));
    return checkCommands(parts, query, 0);
  }
  const problems = Object.entries(problemOf).flatMap(([kind, describe]) => {
    const found = conflicts.filter((conflict) => conflict.kind === kind);
    return found.length === 0 ? [] : describe(examplesOf(found));
  });
  const notes = [
    `The commands of the last ${seconds(Math.min(observedMs, limits.splitLookBackMs))} were checked`,
  ];
  const silent = members.filter((_, at) => replies[at] === undefined).map(({ id }) => id);
  if (silent.length > 0) notes.push(`Not checked, because they are down: ${silent.join(", ")}`);
  return { problems, notes };
}

/** Sends an action to one member. Resolves with undefined if it does not answer in time. */
export function askMember<Name extends "conflicts" | "memory">(
  { requests, own, server }: ShardParts,
  { id, peer, shard }: { readonly id: string; readonly peer: string; readonly shard: number },
  action: Name,
  fields: RequestOf<Name>,
): Promise<ReplyOf<Name> | undefined> {
  const ask = (): Promise<ReplyOf<Name>> =>
    id === own.id ? requests.askOwn(action, fields) : requests.ask([peer], shard, action, fields);
  // The first attempt may have used a connection from before the member's restart.
  return withTimeout(server.clock, replyMsMax, ask().catch(ask)).catch(() => undefined);
}

/** Describes the first conflict of each command. */
function examplesOf(conflicts: ConflictReply["conflicts"]): string {
  const names = [...new Set(conflicts.map(({ command }) => command))];
  const examples = names.slice(0, examplesMax).map((name) => {
    const { kind, detail, ageMs } = conflicts.find(({ command }) => command === name)!;
    return `${name}${detail && ` ${kind === "keys" ? "with" : "in"} ${detail}`} (${seconds(ageMs)} ago)`;
  });
  return [...examples, ...names.slice(examplesMax)].join(", ");
}

function seconds(ms: number): string {
  return `${Math.ceil(ms / 1000)} s`;
}
