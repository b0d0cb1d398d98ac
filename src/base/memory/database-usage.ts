/** What one member reports about a database, in INFO, KVORUM STATUS, the metrics and the dashboard. */
export interface DatabaseUsage {
  readonly db: number;
  readonly usedBytes: number;
  /** 0 if the database has no limit of its own. */
  readonly limitBytes: number;
  readonly policy: string;
  /** Whether it is above 90 % of its limit, and its policy cannot make room. */
  readonly isNearlyFull: boolean;
  readonly evictedKeys: number;
  /** The key lookups of this member's clients. */
  readonly hits: number;
  readonly misses: number;
}

/** Describes a database whose policy cannot keep it below 90 % of its limit; undefined for any other. */
export function fullnessOf(
  usage: Pick<DatabaseUsage, "usedBytes" | "limitBytes" | "isNearlyFull">,
): "full" | "almost full" | undefined {
  if (!usage.isNearlyFull) return undefined;
  return usage.usedBytes >= usage.limitBytes ? "full" : "almost full";
}

/** Returns the fields under the names that INFO and KVORUM STATUS use, without `db`. */
export function usageFields(usage: DatabaseUsage): (readonly [name: string, value: string | number])[] {
  return [
    ["used_memory", usage.usedBytes],
    ["maxmemory", usage.limitBytes],
    ["maxmemory_policy", usage.policy],
    ["almost_full", Number(usage.isNearlyFull)],
    ["evicted_keys", usage.evictedKeys],
    ["keyspace_hits", usage.hits],
    ["keyspace_misses", usage.misses],
  ];
}

/** Reads a database of KVORUM STATUS. */
export function usageFromFields(fields: Readonly<Record<string, unknown>>): DatabaseUsage {
  return {
    db: Number(fields.db),
    usedBytes: Number(fields.used_memory),
    limitBytes: Number(fields.maxmemory),
    policy: String(fields.maxmemory_policy),
    isNearlyFull: fields.almost_full === 1,
    evictedKeys: Number(fields.evicted_keys),
    hits: Number(fields.keyspace_hits),
    misses: Number(fields.keyspace_misses),
  };
}

/**
 * Merges the reports of the members of one shard, in the order of the databases. Their hits and misses add up. They
 * have the same data, so the first report of a database supplies the rest.
 */
export function mergeUsage(reports: readonly DatabaseUsage[]): DatabaseUsage[] {
  const merged = new Map<number, DatabaseUsage>();
  for (const report of reports) {
    const known = merged.get(report.db);
    const { hits, misses } = report;
    merged.set(
      report.db,
      known ? { ...known, hits: known.hits + hits, misses: known.misses + misses } : report,
    );
  }
  return [...merged.values()].sort((a, b) => a.db - b.db);
}
