import { limits } from "../base/limits.ts";
import { noEviction, policyNames } from "../engine/state/eviction/policy.ts";
import { Invalid, type SettingType, type Syntax } from "./definition.ts";
import { bytes, integer, oneOf } from "./types.ts";

/** The memory limit and eviction policy of one database. */
export interface DatabaseLimit {
  readonly db: number;
  /** 0 if only maxmemory applies. */
  readonly limitBytes: number;
  readonly policy: string;
}

/** The settings that decide which databases lose keys. */
export interface EvictionSettings {
  readonly maxmemoryPolicy: string;
  readonly maxmemoryDatabases?: readonly DatabaseLimit[] | undefined;
}

/** Returns the name of a database's eviction policy. */
export function policyNameOf(settings: EvictionSettings, db: number): string {
  return settings.maxmemoryDatabases?.find((one) => one.db === db)?.policy ?? settings.maxmemoryPolicy;
}

/** Whether any database has a policy that evicts. */
export function mayEvict({ maxmemoryPolicy, maxmemoryDatabases = [] }: EvictionSettings): boolean {
  return maxmemoryPolicy !== noEviction || maxmemoryDatabases.some(({ policy }) => policy !== noEviction);
}

/** The type of `maxmemory-databases`. A value replaces the whole list, which is ordered by database. */
export const databaseLimits: SettingType<readonly DatabaseLimit[]> = {
  expected:
    'groups of DATABASE BYTES POLICY, at most one for each database, such as "0 0 allkeys-lru 1 512mb noeviction"',
  placeholder: "LIMITS",
  separator: " ",
  keySeparator: " ",
  parse(text, syntax) {
    const words = text.split(/[\s,]+/).filter((word) => word !== "");
    if (words.length % 3 !== 0) return new Invalid("argument must be groups of DATABASE BYTES POLICY");
    const entries: DatabaseLimit[] = [];
    for (let i = 0; i < words.length; i += 3) {
      const entry = parseEntry(words.slice(i, i + 3), syntax);
      if (entry instanceof Invalid) return entry;
      if (entries.some(({ db }) => db === entry.db))
        return new Invalid(`database ${entry.db} is listed twice`);
      entries.push(entry);
    }
    return entries.sort((a, b) => a.db - b.db);
  },
  format: (entries) => entries.map(({ db, limitBytes, policy }) => `${db} ${limitBytes} ${policy}`).join(" "),
};

const databaseNumber = integer(0, limits.databasesMax - 1);
const policyName = oneOf(policyNames);

function parseEntry(words: readonly string[], syntax: Syntax): DatabaseLimit | Invalid {
  const db = databaseNumber.parse(words[0]!, syntax);
  if (db instanceof Invalid) return new Invalid(`a database must be ${databaseNumber.expected}`);
  const limitBytes = bytes.parse(words[1]!, syntax);
  if (limitBytes instanceof Invalid)
    return new Invalid(`the limit of database ${db} must be ${bytes.expected}`);
  const policy = policyName.parse(words[2]!, syntax);
  if (policy instanceof Invalid)
    return new Invalid(`the policy of database ${db} must be ${policyName.expected}`);
  return { db, limitBytes, policy };
}
