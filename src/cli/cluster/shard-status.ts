import type { Colors } from "picocolors/types.js";
import { parseAddress } from "../../base/address.ts";
import { type Health, healthFrom, type Problem } from "../../base/health.ts";
import type { ShardInfo } from "../../protocol/shard-map.ts";
import { type ClusterStatus, clusterStatus } from "../../remote/cluster-status.ts";
import type { Target } from "../../remote/target.ts";
import { healthOf } from "./status-health.ts";
import { clusterIdLines, problemLines, recoveryLines, tableText, toleranceLine } from "./status-text.ts";

/** A shard with the status of its members, or with the reason why none of them has replied. */
export type ShardStatus = Pick<ShardInfo, "shard" | "first" | "last"> &
  ({ readonly status: ClusterStatus } | { readonly problem: string });

/** Collects the status of every shard in slot order, given that of one shard, which names the others. */
export function statusOfShards(target: Target, known: ClusterStatus): Promise<ShardStatus[]> {
  const { own, map, clusterId } = known.sharding!;
  return Promise.all(
    map.map(async ({ shard, first, last, members }): Promise<ShardStatus> => {
      const range = { shard, first, last };
      if (shard === own) return { ...range, status: known };
      const addresses = members.flatMap(({ client }) => parseAddress(client) ?? []);
      if (addresses.length === 0) return { ...range, problem: "its members are not known" };
      try {
        const status = await clusterStatus({ ...target, addresses });
        const isSame = status.sharding?.own === shard && status.sharding.clusterId === clusterId;
        return isSame
          ? { ...range, status }
          : { ...range, problem: "the node at its address does not serve it" };
      } catch (error) {
        return { ...range, problem: (error as Error).message.replace(/;.*$/, "") };
      }
    }),
  );
}

/** Returns the status of a sharded cluster for `--json`. */
export function shardsJson(shards: readonly ShardStatus[]): object {
  return {
    shards: shards.map((one) => {
      const { shard, first, last } = one;
      const details = "status" in one ? { ...one.status, sharding: undefined } : { problem: one.problem };
      return { shard, first, last, ...details, health: healthFrom(problemsOf(one, shards)) };
    }),
    health: healthOfShards(shards),
  };
}

/** Formats the status of a sharded cluster: a table for each shard, the notes, then the problems of all. */
export function shardsText(shards: readonly ShardStatus[], notes: readonly string[], colors: Colors): string {
  const tables = shards.map((one) => {
    const title = colors.bold(`Shard ${one.shard}, slots ${one.first}-${one.last}`);
    return `${title}\n${"status" in one ? tableText(one.status, colors) : colors.red(one.problem)}\n`;
  });
  const health = healthOfShards(shards);
  const summary =
    health.severity === "ok" ? [`All ${shards.length} shards are healthy.`] : problemLines(health, colors);
  const reachable = shards.flatMap((one) => ("status" in one ? [one.status] : []));
  const recovery = reachable.length === shards.length ? recoveryLines(reachable) : [];
  return `${[...tables, ...clusterIdLines(reachable[0]), ...recovery, ...toleranceLines(shards), ...notes, ...summary].join("\n")}\n`;
}

/** Says how many members may fail, in one line for all shards with the same result. */
function toleranceLines(shards: readonly ShardStatus[]): string[] {
  const groups = new Map<string, number[]>();
  for (const one of shards) {
    const line = "status" in one ? toleranceLine(one.status) : "No member is reachable.";
    groups.set(line, [...(groups.get(line) ?? []), one.shard]);
  }
  return [...groups].map(([line, ids]) => {
    const where =
      groups.size === 1
        ? "Each shard"
        : ids.length === 1
          ? `Shard ${ids[0]}`
          : `Shards ${ids.join(", ")} (each)`;
    return `${where}: ${line.toLowerCase()}`;
  });
}

function healthOfShards(shards: readonly ShardStatus[]): Health {
  return healthFrom(
    shards.flatMap((one) =>
      problemsOf(one, shards).map((problem) => ({
        ...problem,
        headline: `Shard ${one.shard}: ${problem.headline}`,
      })),
    ),
  );
}

function problemsOf(one: ShardStatus, all: readonly ShardStatus[]): readonly Problem[] {
  // Every leader has an alarm for an unreachable shard, which is redundant if that shard is listed as down.
  const isDown = (shard: string): boolean =>
    all.some((other) => other.shard === Number(shard) && "problem" in other);
  const isRedundant = ({ headline }: Problem): boolean =>
    /: shards? ([\d, ]+) (?:is|are) unreachable$/.exec(headline)?.[1]?.split(", ").every(isDown) === true;
  if ("status" in one) return healthOf(one.status).problems.filter((problem) => !isRedundant(problem));
  const detail = `The slots ${one.first}-${one.last} may not be served. Start the shard's members, or check the network.`;
  return [{ severity: "critical", headline: "No member answers", detail }];
}
