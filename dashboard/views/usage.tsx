import { type DatabaseUsage, fullnessOf, mergeUsage } from "../../src/base/memory/database-usage.ts";
import { cluster, type MemberState } from "../cluster/cluster.ts";
import { bytes, duration, number, percentage } from "../parts/format.ts";
import { keyUrl } from "../parts/route.ts";
import { Table } from "../parts/table.tsx";
import { Unreachable } from "../parts/unreachable.tsx";
import { Wrapped } from "../parts/wrapped.tsx";

interface UsageProps {
  readonly members: readonly MemberState[];
}

/** Shows the memory of each database, and its hits and misses on all members. */
export function Databases({ members }: UsageProps) {
  const { bestOverview } = cluster;
  const others = members.filter(({ id }) => id !== bestOverview?.id).map(({ overview }) => overview);
  const databases = mergeUsage(
    [bestOverview, ...others].flatMap((overview) => overview?.databaseUsage ?? []),
  );
  if (databases.length === 0) return null;
  return (
    <section class="panel">
      <h2>{titleOf("Databases")}</h2>
      <Table
        rows={databases}
        keyOf={({ db }) => `${db}`}
        empty=""
        columns={[
          { name: "Database", isTitle: true, cell: ({ db }) => <a href={keyUrl(db)}>db {db}</a> },
          { name: "Policy", cell: ({ policy }) => policy },
          { name: "Memory", isNumber: true, cell: ({ usedBytes }) => bytes(usedBytes) },
          { name: "Limit", width: 24, cell: (database) => <Limit {...database} /> },
          { name: "Evicted keys", isNumber: true, cell: ({ evictedKeys }) => number(evictedKeys) },
          { name: "Hits", isNumber: true, cell: ({ hits }) => number(hits) },
          { name: "Misses", isNumber: true, cell: ({ misses }) => number(misses) },
          { name: "Hit ratio", isNumber: true, cell: ({ hits, misses }) => percentage(hits, hits + misses) },
        ]}
      />
      <Gaps members={members} />
    </section>
  );
}

function Limit(usage: DatabaseUsage) {
  const { db, usedBytes, limitBytes, isNearlyFull } = usage;
  if (limitBytes === 0) return <span class="soft">none of its own</span>;
  return (
    <div class="build">
      {percentage(usedBytes, limitBytes)} of {bytes(limitBytes)}{" "}
      {isNearlyFull && <span class="pill blocked">{fullnessOf(usage)}</span>}
      <progress max={limitBytes} value={usedBytes} aria-label={`Memory of database ${db}`} />
    </div>
  );
}

const usersShown = 10;

/** Shows the users whose commands have taken the most time on all members. */
export function Users({ members }: UsageProps) {
  const sums = new Map<string, { name: string; commands: number; cpuMs: number }>();
  for (const { name, commands, cpuMs } of members.flatMap(({ overview }) => overview?.userUsage ?? [])) {
    const before = sums.get(name) ?? { commands: 0, cpuMs: 0 };
    sums.set(name, { name, commands: before.commands + commands, cpuMs: before.cpuMs + cpuMs });
  }
  const users = [...sums.values()];
  if (users.length === 0) return null;
  const totalMs = users.reduce((total, { cpuMs }) => total + cpuMs, 0);
  return (
    <section class="panel">
      <h2>{titleOf("Users")}</h2>
      <p class="remark">
        The commands on all ports since each member started, or since CONFIG RESETSTAT.
        {users.length > usersShown && ` These are the busiest ${usersShown} users.`}
      </p>
      <Table
        rows={users.sort((a, b) => b.cpuMs - a.cpuMs).slice(0, usersShown)}
        keyOf={({ name }) => name}
        empty=""
        columns={[
          { name: "User", isTitle: true, width: 50, cell: ({ name }) => <Wrapped text={name} /> },
          { name: "Commands", isNumber: true, cell: ({ commands }) => number(commands) },
          { name: "CPU time", isNumber: true, cell: ({ cpuMs }) => duration(cpuMs) },
          { name: "Share", isNumber: true, cell: ({ cpuMs }) => percentage(cpuMs, totalMs) },
        ]}
      />
      <Gaps members={members} />
    </section>
  );
}

/** Names the members whose counts are missing from a sum. */
function Gaps({ members }: UsageProps) {
  const outdated = members.filter(({ overview }) => overview && !overview.userUsage).map(({ id }) => id);
  return (
    <>
      <Unreachable />
      {outdated.length > 0 && (
        <p class="notice">Not included, because they run an earlier release: {outdated.join(", ")}.</p>
      )}
    </>
  );
}

function titleOf(name: string): string {
  return cluster.isSharded ? `${name} of shard ${cluster.sharding!.own}` : name;
}
