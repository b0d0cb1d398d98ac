import { Chance } from "../support/chance.ts";

/** One command. */
export interface Step {
  readonly args: readonly Buffer[];
  /** Whether it is sent as an inline command, as typed at a terminal. */
  readonly isInline: boolean;
}

/** Several commands sent at once over one connection. */
export interface Pipeline {
  readonly kind: "pipeline";
  readonly connection: number;
  readonly steps: readonly Step[];
  /** The seed for the offsets at which the bytes are split into writes. 0 means one write. */
  readonly cuts: number;
}

/** Bytes that are not a command. A PING follows, in case the server tolerates them. */
export interface Garbage {
  readonly kind: "garbage";
  readonly connection: number;
  readonly bytes: Buffer;
}

/** A full SCAN. Cursors differ between servers, so only the keys found are compared. */
export interface Walk {
  readonly kind: "walk";
  readonly connection: number;
  readonly options: readonly Buffer[];
}

/** RANDOMKEY, compared by whether the key is one of KEYS. */
export interface Draw {
  readonly kind: "draw";
  readonly connection: number;
}

/** SPOP of some members, which are then put back. Only the invariants of a random choice are compared. */
export interface Pop {
  readonly kind: "pop";
  readonly connection: number;
  readonly key: Buffer;
  readonly count: number;
}

/** A connection closes itself with CLIENT KILL. */
export interface Kill {
  readonly kind: "kill";
  readonly connection: number;
}

/** Gives keys short TTLs and waits until all of them have expired. */
export interface Expiry {
  readonly kind: "expiry";
  readonly connection: number;
  readonly steps: readonly Step[];
  readonly keys: readonly Buffer[];
}

export type Turn = Pipeline | Garbage | Walk | Draw | Pop | Kill | Expiry;

/** The commands that several clients send to one server, in order. */
export type Conversation = readonly Turn[];

export type Word = string | number | bigint | Buffer;

export function step(...words: readonly Word[]): Step {
  return { args: words.map(toBytes), isInline: false };
}

export function pipeline(connection: number, ...steps: readonly Step[]): Pipeline {
  return { kind: "pipeline", connection, steps, cuts: 0 };
}

export function toBytes(word: Word): Buffer {
  return Buffer.isBuffer(word) ? word : Buffer.from(String(word), "latin1");
}

/** The command name in lower case, including the subcommand if there is one: "client|reply". */
export function nameOf(args: readonly Buffer[]): string {
  const name = lower(args[0]);
  return families.has(name) && args.length > 1 ? `${name}|${lower(args[1])}` : name;
}

const families: ReadonlySet<string> = new Set(
  "client command config debug latency memory object slowlog xgroup xinfo".split(" "),
);

/** An argument as text in lower case, as options are read. */
export function lower(arg: Buffer | undefined): string {
  return (arg ?? Buffer.alloc(0)).toString("latin1").toLowerCase();
}

/** Encodes a command for the wire. */
export function encodeStep({ args, isInline }: Step): Buffer {
  if (isInline) return Buffer.from(`${args.map(quoted).join(" ")}\r\n`, "latin1");
  const parts = args.map((arg) => `$${arg.length}\r\n${arg.toString("latin1")}\r\n`);
  return Buffer.from(`*${args.length}\r\n${parts.join("")}`, "latin1");
}

/** Quotes an argument for redis-cli and inline commands, unless it is safe without quotes. */
export function quoted(word: Buffer): string {
  const text = word.toString("latin1");
  if (/^[\w:.+*-]+$/.test(text)) return text;
  const escaped = text.replace(/[^\x20-\x7e]|["\\]/g, (c) =>
    c === '"' || c === "\\" ? `\\${c}` : `\\x${c.charCodeAt(0).toString(16).padStart(2, "0")}`,
  );
  return `"${escaped}"`;
}

/** Splits bytes at random offsets. Seed 0 does not split. */
export function cut(bytes: Buffer, seed: number): Buffer[] {
  if (seed === 0) return [bytes];
  const chance = new Chance(seed);
  // A short turn may be sent byte by byte, which interrupts the decoder at every possible point.
  const chunkMax = chance.pick(bytes.length < 400 ? [1, 7, 50] : [50, 500, 5_000, 50_000]);
  const chunks: Buffer[] = [];
  for (let at = 0; at < bytes.length;) {
    const end = at + 1 + chance.below(chunkMax);
    chunks.push(bytes.subarray(at, end));
    at = end;
  }
  return chunks;
}
