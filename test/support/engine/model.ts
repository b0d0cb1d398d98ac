import { limits } from "../../../src/base/limits.ts";
import { limitsOf } from "../../../src/engine/replicated-limits.ts";
import { SessionModel } from "./session-model.ts";

/** The expiry time of a key, in cluster time or in wall time. A clock correction affects only the latter. */
export interface ModelDeadline {
  /** The time in ms, or 0 if the key does not expire. */
  readonly ms: number;
  readonly isWall: boolean;
}

const never: ModelDeadline = { ms: 0, isWall: false };

/** The expected state of one key. The value is a latin1 string. */
export interface ModelEntry {
  readonly value: string;
  readonly deadline: ModelDeadline;
  readonly created: number;
  readonly modified: number;
  readonly version: number;
}

type Database = Map<string, ModelEntry>;
type ModelCommand = (m: Model, words: readonly string[]) => string;

/**
 * A reference model of the engine, with one Map per database. Replies are text in the format of
 * `EngineClient`. It supports only the commands and options in this file, and only valid uses of them.
 */
export class Model {
  /** The cluster time. `wallAhead` is how far wall time is ahead of it. */
  now = 0;
  wallAhead = 0;
  /** The engine version. In version 1, all expiry times are in cluster time. */
  version: number;
  db = 0;
  revision = 0;
  /** The keys of each database. As in the engine, expired keys stay until something removes them. */
  readonly databases: Database[] = Array.from({ length: limits.databases }, () => new Map());
  readonly sessions: SessionModel = new SessionModel(this);
  #changed = false;

  constructor(version: number) {
    this.version = version;
  }

  openSession(ttlMs: number): string {
    const id = this.sessions.open(ttlMs);
    this.revision++;
    return id;
  }

  run(words: readonly string[]): string {
    this.#changed = false;
    const reply = commands[words[0]!]!(this, words);
    if (this.#changed) this.revision++;
    return reply;
  }

  /** Executes commands as a transaction, which advances the revision at most once. */
  transaction(lines: readonly (readonly string[])[]): string[] {
    this.#changed = false;
    const replies = lines.map((words) => commands[words[0]!]!(this, words));
    if (this.#changed) this.revision++;
    return replies;
  }

  /** Removes up to `most` expired keys and sessions, as `State.advance` does. Returns how many. */
  expire(most: number): number {
    const dead = this.databases.flatMap((database, db) =>
      [...database]
        .filter(([, entry]) => !this.isLive(entry))
        .map(([key, { deadline }]) => ({ end: this.endOf(deadline), isWall: deadline.isWall, db, key })),
    );
    dead.sort(
      (a, b) =>
        a.end - b.end || a.db - b.db || Number(a.isWall) - Number(b.isWall) || (a.key < b.key ? -1 : 1),
    );
    const removed = dead.slice(0, most);
    for (const { db, key } of removed) this.databases[db]!.delete(key);
    if (removed.length > 0) this.revision++;
    return removed.length + this.sessions.expire(most - removed.length);
  }

  isLive({ deadline }: Pick<ModelEntry, "deadline">): boolean {
    return this.endOf(deadline) > this.now;
  }

  /** Converts an expiry time to cluster time. */
  endOf({ ms, isWall }: ModelDeadline): number {
    if (ms === 0) return Number.POSITIVE_INFINITY;
    return isWall ? ms - this.wallAhead : ms;
  }

  /**
   * Corrects the wall clock. Returns false, and changes nothing, if that could revive an expired key that is
   * not removed yet.
   */
  setWallAhead(ms: number): boolean {
    const entries = this.databases.flatMap((database) => [...database.values()]);
    if (ms < this.wallAhead && entries.some((one) => one.deadline.isWall && !this.isLive(one))) return false;
    this.wallAhead = ms;
    return true;
  }

  span(ms: number): ModelDeadline {
    return { ms: this.now + ms, isWall: false };
  }

  point(ms: number): ModelDeadline {
    return { ms, isWall: this.version > 1 };
  }

  get selected(): Database {
    return this.databases[this.db]!;
  }

  find(key: string, database: Database = this.selected): ModelEntry | undefined {
    const entry = database.get(key);
    return entry !== undefined && this.isLive(entry) ? entry : undefined;
  }

  put(key: string, value: string, deadline: ModelDeadline, database: Database = this.selected): void {
    const old = this.find(key, database);
    const modified = this.revision + 1;
    const created = old?.created ?? modified;
    database.set(key, { value, deadline, created, modified, version: (old?.version ?? 0) + 1 });
    this.#changed = true;
  }

  /** Like `put`, but deletes the key if the expiry time has passed. */
  putUntil(key: string, value: string, deadline: ModelDeadline): void {
    if (this.isLive({ deadline })) this.put(key, value, deadline);
    else if (this.find(key) !== undefined) this.remove(key);
  }

  remove(key: string): boolean {
    if (this.find(key) === undefined) return false;
    this.selected.delete(key);
    this.#changed = true;
    return true;
  }

  clear(database: Database): void {
    if (database.size > 0) this.#changed = true;
    database.clear();
  }

  swap(a: number, b: number): void {
    const one = this.databases[a]!;
    const other = this.databases[b]!;
    this.databases[a] = other;
    this.databases[b] = one;
    if (a !== b && one.size + other.size > 0) this.#changed = true;
  }
}

function bulk(value: string | undefined): string {
  return value === undefined ? "nil" : `"${value}"`;
}

function flag(value: boolean): string {
  return value ? "1" : "0";
}

/** Returns the number after the option `name`, or undefined if the option is absent. */
function option(words: readonly string[], name: string): number | undefined {
  const at = words.indexOf(name, 2);
  return at < 0 ? undefined : Number(words[at + 1]);
}

function deadlineFrom(m: Model, words: readonly string[]): ModelDeadline {
  const px = option(words, "PX");
  const ex = option(words, "EX");
  const pxat = option(words, "PXAT");
  if (px !== undefined) return m.span(px);
  if (ex !== undefined) return m.span(ex * 1000);
  return pxat === undefined ? never : m.point(pxat);
}

function set(m: Model, words: readonly string[]): string {
  const [, key = "", value = ""] = words;
  const old = m.find(key);
  const has = (name: string): boolean => words.indexOf(name, 3) >= 0;
  const expected = words[words.indexOf("IFEQ", 3) + 1];
  const allowed =
    !(has("NX") && old !== undefined) &&
    !(has("XX") && old === undefined) &&
    !(has("IFEQ") && old?.value !== expected) &&
    !(has("IFREV") && (old?.modified ?? 0) !== option(words, "IFREV"));
  if (allowed) m.putUntil(key, value, has("KEEPTTL") ? (old?.deadline ?? never) : deadlineFrom(m, words));
  if (has("GET")) return bulk(old?.value);
  if (allowed && has("IFREV")) return String(m.find(key)?.modified ?? 0);
  return allowed ? "OK" : "nil";
}

function getex(m: Model, words: readonly string[]): string {
  const key = words[1]!;
  const old = m.find(key);
  if (old === undefined) return "nil";
  const deadline = deadlineFrom(m, words);
  if (deadline !== never || (words.includes("PERSIST", 2) && old.deadline.ms !== 0)) {
    m.putUntil(key, old.value, deadline);
  }
  return bulk(old.value);
}

function expire(m: Model, [, key = "", , ...conditions]: readonly string[], deadline: ModelDeadline): string {
  const old = m.find(key);
  if (old === undefined) return "0";
  // An expiry time of 0 is in the past here; it does not mean "no TTL".
  const end = deadline.ms === 0 ? 0 : m.endOf(deadline);
  const before = m.endOf(old.deadline);
  const refused =
    (conditions.includes("NX") && old.deadline.ms !== 0) ||
    (conditions.includes("XX") && old.deadline.ms === 0) ||
    (conditions.includes("GT") && end <= before) ||
    (conditions.includes("LT") && end >= before);
  if (refused) return "0";
  if (end > m.now) m.put(key, old.value, deadline);
  else m.remove(key);
  return "1";
}

/** The reply of PTTL if `isLeft` is true, and otherwise of PEXPIRETIME. */
function time(m: Model, key: string, isLeft: boolean): string {
  const entry = m.find(key);
  if (entry === undefined) return "-2";
  const end = m.endOf(entry.deadline);
  if (end === Number.POSITIVE_INFINITY) return "-1";
  return String(isLeft ? end - m.now : end + m.wallAhead);
}

function count(m: Model, key: string, step: bigint): string {
  const old = m.find(key);
  const text = old?.value ?? "0";
  const isWhole = /^(0|-?[1-9]\d*)$/.test(text) && BigInt.asIntN(64, BigInt(text)) === BigInt(text);
  if (!isWhole) return "-ERR value is not an integer or out of range";
  const sum = BigInt(text) + step;
  if (BigInt.asIntN(64, sum) !== sum) return "-ERR increment or decrement would overflow";
  m.put(key, String(sum), old?.deadline ?? never);
  return String(sum);
}

function setrange(m: Model, [, key = "", offset = "", bytes = ""]: readonly string[]): string {
  const old = m.find(key);
  const value = old?.value ?? "";
  if (bytes === "") return String(value.length);
  const before = value.slice(0, Number(offset)).padEnd(Number(offset), "\0");
  const after = before + bytes + value.slice(before.length + bytes.length);
  m.put(key, after, old?.deadline ?? never);
  return String(after.length);
}

function getrange(m: Model, [, key = "", from = "", to = ""]: readonly string[]): string {
  const value = m.find(key)?.value ?? "";
  const size = value.length;
  const first = Number(from) < 0 ? Math.max(0, size + Number(from)) : Number(from);
  const last = Number(to) < 0 ? Math.max(0, size + Number(to)) : Number(to);
  const isBackward = Number(from) < 0 && Number(to) < 0 && Number(from) > Number(to);
  return bulk(isBackward || first > last ? "" : value.slice(first, last + 1));
}

function move(m: Model, from: string, to: string, target: Database, replaces: boolean): boolean {
  const source = m.find(from);
  if (source === undefined || (!replaces && m.find(to, target) !== undefined)) return false;
  m.put(to, source.value, source.deadline, target);
  return true;
}

function rename(m: Model, from: string, to: string, replaces: boolean): string {
  if (m.find(from) === undefined) return "-ERR no such key";
  if (from === to) return replaces ? "OK" : "0";
  const moved = move(m, from, to, m.selected, replaces);
  if (moved) m.remove(from);
  return replaces ? "OK" : flag(moved);
}

const same = "-ERR source and destination objects are the same";

function copy(m: Model, words: readonly string[]): string {
  const [, from = "", to = ""] = words;
  const target = m.databases[option(words, "DB") ?? m.db]!;
  if (target === m.selected && from === to) return same;
  return flag(move(m, from, to, target, words.includes("REPLACE", 3)));
}

function delex(m: Model, [, key = "", condition, compared]: readonly string[]): string {
  const old = m.find(key);
  const is = condition === "IFREV" ? old?.modified === Number(compared) : old?.value === compared;
  return flag((condition === undefined || is !== (condition === "IFNE")) && m.remove(key));
}

function pairsOf(words: readonly string[]): [string, string][] {
  return words.flatMap((word, i) => (i % 2 === 1 ? [[word, words[i + 1]!] satisfies [string, string]] : []));
}

const commands: Readonly<Record<string, ModelCommand>> = {
  SET: set,
  GET: (m, [, key]) => bulk(m.find(key!)?.value),
  GETEX: getex,
  GETSET: (m, [, key, value]) => set(m, ["SET", key!, value!, "GET"]),
  GETDEL(m, [, key]) {
    const old = m.find(key!);
    m.remove(key!);
    return bulk(old?.value);
  },
  GETREV(m, [, key]) {
    const entry = m.find(key!);
    return entry === undefined ? "nil" : `[${bulk(entry.value)}, ${entry.modified}]`;
  },
  DELEX: delex,
  DELIFEQ: (m, [, key, value]) => delex(m, ["DELEX", key!, "IFEQ", value!]),
  SETNX: (m, [, key, value]) => flag(set(m, ["SET", key!, value!, "NX"]) === "OK"),
  MGET: (m, [, ...keys]) => `[${keys.map((key) => bulk(m.find(key)?.value)).join(", ")}]`,
  MSET(m, words) {
    for (const [key, value] of pairsOf(words)) m.put(key, value, never);
    return "OK";
  },
  MSETNX(m, words) {
    const pairs = pairsOf(words);
    const isFree = pairs.every(([key]) => m.find(key) === undefined);
    if (isFree) for (const [key, value] of pairs) m.put(key, value, never);
    return flag(isFree);
  },
  STRLEN: (m, [, key]) => String(m.find(key!)?.value.length ?? 0),
  APPEND(m, [, key, bytes]) {
    const old = m.find(key!);
    const value = (old?.value ?? "") + bytes;
    m.put(key!, value, old?.deadline ?? never);
    return String(value.length);
  },
  SETRANGE: setrange,
  GETRANGE: getrange,
  INCRBY: (m, [, key, step]) => count(m, key!, BigInt(step!)),
  DECRBY: (m, [, key, step]) => count(m, key!, -BigInt(step!)),
  DEL: (m, [, ...keys]) => String(keys.filter((key) => m.remove(key)).length),
  EXISTS: (m, [, ...keys]) => String(keys.filter((key) => m.find(key) !== undefined).length),
  TYPE: (m, [, key]) => (m.find(key!) === undefined ? "none" : "string"),
  PEXPIRE: (m, words) => expire(m, words, m.span(Number(words[2]))),
  PEXPIREAT: (m, words) => expire(m, words, m.point(Number(words[2]))),
  PTTL: (m, [, key]) => time(m, key!, true),
  PEXPIRETIME: (m, [, key]) => time(m, key!, false),
  PERSIST(m, [, key]) {
    const old = m.find(key!);
    const had = old !== undefined && old.deadline.ms !== 0;
    if (had) m.put(key!, old.value, never);
    return flag(had);
  },
  RENAME: (m, [, from, to]) => rename(m, from!, to!, true),
  RENAMENX: (m, [, from, to]) => rename(m, from!, to!, false),
  COPY: copy,
  MOVE(m, [, key, db]) {
    const target = m.databases[Number(db)]!;
    if (target === m.selected) return same;
    const moved = move(m, key!, key!, target, false);
    if (moved) m.remove(key!);
    return flag(moved);
  },
  SWAPDB(m, [, a, b]) {
    m.swap(Number(a), Number(b));
    return "OK";
  },
  DBSIZE(m) {
    const dead = [...m.selected.values()].filter((entry) => !m.isLive(entry)).length;
    return String(m.selected.size - Math.min(dead, limitsOf(m.version).countedExpiredMax));
  },
  FLUSHDB(m) {
    m.clear(m.selected);
    return "OK";
  },
  FLUSHALL(m) {
    for (const database of m.databases) m.clear(database);
    return "OK";
  },
};
