import { type Step, step } from "./conversation.ts";
import { isSameEncoding, shortNumber } from "./equivalence.ts";
import type { ReplyTree } from "./reply-tree.ts";
import type { System } from "./system.ts";

interface KeyState {
  readonly value: string;
  readonly encoding: string;
  /** -1 if there is none. */
  readonly deadlineMs: number;
}

/** Everything a system holds. */
interface State {
  /** By database and name. */
  readonly keys: ReadonlyMap<string, KeyState>;
  /** The sum of DBSIZE over all databases. */
  readonly size: number;
}

const databases = 16;
/** A connection that no conversation uses. */
const own = 1_000;

export async function stateOf(system: System): Promise<State> {
  const found = new Map<string, KeyState>();
  let total = 0;
  for (let db = 0; db < databases; db++) {
    const [, keys, size] = await system.askAll(own, [step("SELECT", db), step("KEYS", "*"), step("DBSIZE")]);
    const names = keys!.elements.map(({ bytes }) => bytes!);
    const types =
      names.length === 0
        ? []
        : await system.askAll(
            own,
            names.map((name) => step("TYPE", name)),
          );
    const asked = names.flatMap((name, i) => questions(name, types[i]!.head));
    const replies = names.length === 0 ? [] : await system.askAll(own, asked);
    for (const [i, name] of names.entries()) {
      const state = keyState(types[i]!.head, replies.slice(i * 3, i * 3 + 3));
      found.set(`${db} ${name.toString("latin1")}`, state);
    }
    total += Number(size!.head);
  }
  return { keys: found, size: total };
}

function questions(key: Buffer, type: string): Step[] {
  const value = types.get(type)?.read(key) ?? step("GET", key);
  return [value, step("OBJECT", "ENCODING", key), step("PEXPIRETIME", key)];
}

/**
 * How to read each non-string type, and the size of the groups of reply elements that may come in any order.
 * 0 means that the order matters.
 */
interface Type {
  readonly read: (key: Buffer) => Step;
  readonly unordered: 0 | 1 | 2;
}

const types: ReadonlyMap<string, Type> = new Map<string, Type>([
  ["list", { read: (key) => step("LRANGE", key, 0, -1), unordered: 0 }],
  ["set", { read: (key) => step("SMEMBERS", key), unordered: 1 }],
  ["hash", { read: (key) => step("HGETALL", key), unordered: 2 }],
  ["zset", { read: (key) => step("ZRANGE", key, 0, -1, "WITHSCORES"), unordered: 0 }],
  ["stream", { read: (key) => step("XRANGE", key, "-", "+"), unordered: 0 }],
]);

function contentOf({ bytes, elements }: ReplyTree, type: string): string {
  const size = types.get(type)?.unordered;
  if (size === undefined) return bytes?.toString("latin1") ?? "null";
  const texts = elements.map(textOf);
  if (size === 0) return texts.join(" ");
  const groups = texts.flatMap((_, i) => (i % size === 0 ? [texts.slice(i, i + size).join(" ")] : []));
  return groups.sort().join(", ");
}

function textOf({ bytes, elements }: ReplyTree): string {
  if (bytes !== null) return JSON.stringify(roughNumber(bytes.toString("latin1")));
  return `[${elements.map(textOf).join(" ")}]`;
}

/**
 * Drops the last digits of a number, where stored geospatial distances may differ. Replies are compared with
 * all digits.
 */
function roughNumber(text: string): string {
  const short = shortNumber(text);
  return /^-?\d+\.\d{9,}$/.test(short) ? Number(short).toPrecision(15) : short;
}

function keyState(type: string, [value, encoding, deadline]: readonly ReplyTree[]): KeyState {
  return {
    value: contentOf(value!, type),
    encoding: encoding!.bytes?.toString("latin1") ?? "null",
    deadlineMs: Number(deadline!.head),
  };
}

/** The first key in which two states differ. */
export function stateDifference(
  reference: State,
  subject: State,
  said: ReadonlySet<string>,
): { reference: string; subject: string } | undefined {
  const names = [...new Set([...reference.keys.keys(), ...subject.keys.keys()])].sort();
  for (const name of names) {
    const [a, b] = [reference.keys.get(name), subject.keys.get(name)];
    if (a === undefined || b === undefined || !isSame(a, b, said)) {
      return { reference: shown(name, a), subject: shown(name, b) };
    }
  }
  // The reference may count expired keys, so its size is not meaningful.
  if (subject.size === names.length) return undefined;
  return { reference: `in the end ${names.length} keys`, subject: `in the end ${subject.size} keys` };
}

/**
 * Between these two values, all deadlines are absolute times. Others may come from relative TTLs, and differ
 * as much as the clocks do.
 */
const exactFromMs = 3_786_912_000_000;
const exactToMs = 4_200_000_000_000;
const distanceMs = 5_000;

function isSame(a: KeyState, b: KeyState, said: ReadonlySet<string>): boolean {
  if (a.value !== b.value || !isSameEncoding(a.encoding, b.encoding, said)) return false;
  const isExact = a.deadlineMs >= exactFromMs && a.deadlineMs < exactToMs;
  const isRelative = a.deadlineMs > 0 && !isExact && b.deadlineMs > 0;
  return a.deadlineMs === b.deadlineMs || (isRelative && Math.abs(a.deadlineMs - b.deadlineMs) <= distanceMs);
}

function shown(key: string, state: KeyState | undefined): string {
  const name = JSON.stringify(key);
  if (state === undefined) return `in the end no ${name}`;
  const { value, encoding, deadlineMs } = state;
  return `in the end ${name}: ${JSON.stringify(value.slice(0, 200))} ${encoding} deadline ${deadlineMs}`;
}
