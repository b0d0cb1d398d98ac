import { callAll, failureOf, isError } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { type Bytes, wire } from "../parts/bytes.ts";
import { shown } from "../parts/text.ts";

/** A command that applies only if the key is as the user saw it. `send` executes it. */
export interface Write {
  readonly words: readonly Bytes[];
  /** The condition, unless the command tests it itself. */
  readonly check?: Check;
  /** What a reply of 0, nil or an empty array means, if it is not a success. */
  readonly ifNone?: "changed" | "exists";
  /** Replaces the general message of a conflict. */
  readonly conflict?: string;
}

/** A read of the key in `words[1]`, and the reply that it must have. */
export interface Check {
  readonly words: readonly Bytes[];
  readonly reply: Bytes | number;
}

/**
 * Lua scripts that change one element only if it still has the content that the user saw. Comparing the element
 * rather than watching the key lets an edit succeed while other clients write to other elements.
 *
 * A script returns "changed" or "exists", unless it succeeds. It adds before it removes, so that the key never
 * becomes empty and loses its TTL.
 */
export const scripts = {
  /** ARGV: field, value, new field, new value. The field keeps its TTL. */
  editField: `
    if redis.call('HGET', KEYS[1], ARGV[1]) ~= ARGV[2] then return 'changed' end
    if ARGV[3] == ARGV[1] then
      redis.call('HSETEX', KEYS[1], 'KEEPTTL', 'FIELDS', 1, ARGV[1], ARGV[4])
      return
    end
    local expiry = redis.call('HPEXPIRETIME', KEYS[1], 'FIELDS', 1, ARGV[1])[1]
    if redis.call('HSETNX', KEYS[1], ARGV[3], ARGV[4]) == 0 then return 'exists' end
    if expiry > 0 then redis.call('HPEXPIREAT', KEYS[1], expiry, 'FIELDS', 1, ARGV[3]) end
    redis.call('HDEL', KEYS[1], ARGV[1])`,
  /** ARGV: index, element, a unique marker. LREM of the element itself could remove an earlier duplicate. */
  removeElement: `
    if redis.call('LINDEX', KEYS[1], ARGV[1]) ~= ARGV[2] then return 'changed' end
    redis.call('LSET', KEYS[1], ARGV[1], ARGV[3])
    redis.call('LREM', KEYS[1], 1, ARGV[3])`,
  /** ARGV: member, new member. */
  editMember: `
    if redis.call('SISMEMBER', KEYS[1], ARGV[1]) == 0 then return 'changed' end
    if redis.call('SADD', KEYS[1], ARGV[2]) == 0 then return 'exists' end
    redis.call('SREM', KEYS[1], ARGV[1])`,
  /** ARGV: member, score, new member, new score. */
  editScoredMember: `
    local score = redis.call('ZSCORE', KEYS[1], ARGV[1])
    if not score or (score ~= ARGV[2] and tonumber(score) ~= tonumber(ARGV[2])) then return 'changed' end
    if ARGV[3] == ARGV[1] then
      redis.call('ZADD', KEYS[1], ARGV[4], ARGV[1])
      return
    end
    if redis.call('ZADD', KEYS[1], 'NX', ARGV[4], ARGV[3]) == 0 then return 'exists' end
    redis.call('ZREM', KEYS[1], ARGV[1])`,
  /** ARGV: value, new value, lease. SET would detach the key from its lease. */
  editLeasedString: `
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 'changed' end
    local expiry = redis.call('PEXPIRETIME', KEYS[1])
    redis.call('LEASE', 'SET', ARGV[3], KEYS[1], ARGV[2])
    if expiry > 0 then redis.call('PEXPIREAT', KEYS[1], expiry) end`,
  /** ARGV: compact text, new text. Returns the new compact text. JSON.SET keeps the TTL. */
  editDocument: `
    if redis.pcall('JSON.GET', KEYS[1]) ~= ARGV[1] then return 'changed' end
    redis.call('JSON.SET', KEYS[1], '$', ARGV[2])
    return redis.call('JSON.GET', KEYS[1])`,
} as const;

export function scripted(script: string, key: Bytes, ...args: readonly Bytes[]): Write {
  return { words: ["EVAL", script, "1", key, ...args] };
}

export function hasType(key: Bytes, type: string): Check {
  return { words: ["TYPE", key], reply: type };
}

/** Returns a command that executes `words` and returns their reply if the check passes, and "changed" otherwise. */
export function checkScript({ words: read, reply }: Check, words: readonly Bytes[]): readonly Bytes[] {
  const script = `
    local last = 3 + ARGV[3]
    local found, expected = redis.call(unpack(ARGV, 4, last)), ARGV[2]
    if type(found) == 'table' then found = found.ok end
    if found and ARGV[1] == 'number' then found, expected = tonumber(found), tonumber(expected) end
    if found ~= expected then return 'changed' end
    return redis.call(unpack(ARGV, last + 1))`;
  return scripted(script, read[1]!, typeof reply, `${reply}`, `${read.length}`, ...read, ...words).words;
}

/** Returns the write that replaces a string if it still has the value `before`. It keeps its TTL and lease. */
export async function stringEdit(db: number, key: Bytes, before: Bytes, after: Bytes): Promise<Write> {
  const [lease = null] = await callAll(cluster.base, db, [["LEASE", "ID", wire(key)]]);
  // The user may lack permission for LEASE ID.
  if (isError(lease) && !/^(NOPERM|ERR) /.test(lease.error)) throw failureOf(lease);
  return lease === null || isError(lease)
    ? { words: ["SET", key, after, "IFEQ", before, "KEEPTTL"], ifNone: "changed" }
    : scripted(scripts.editLeasedString, key, before, after, shown(lease));
}
