import { ReplyError } from "../../protocol/reply.ts";
import { encodeDump } from "../../rdb/dump.ts";
import type { StreamSink, ValueKind, ValueSink } from "../../rdb/value.ts";
import type { Ask } from "./cluster-keys.ts";
import { cannotHold } from "./compare.ts";
import { StreamParts } from "./stream-parts.ts";
import type { Underway } from "./underway.ts";

/** The key to which a value is written. */
export interface Destination {
  readonly ask: Ask;
  readonly key: Buffer;
  /** In ms since 1970; 0 for a key that stays. */
  readonly deadline: number;
  /** Called once: with "" when the value is written, or with the reason why it is not. */
  readonly done: (problem: string) => void;
}

/** A larger collection is written in parts. */
const partElementsMax = 5_000;
const partBytesMax = 262_144; // 256 KiB
/** Memory that a Buffer takes beside its bytes, with its place in a command. */
const bytesPerText = 200;

/**
 * Writes values that come element by element. A small one takes the place of the key's old value at once. A large collection is
 * written in parts, one after the other, so that none has to fit into memory.
 */
export class KeyWriter implements ValueSink {
  readonly #underway: Underway;
  #to!: Destination;
  #kind: ValueKind = "string";
  /** Bytes of elements that are not sent yet. Those of a hash are fields and values in turn. */
  #texts: Buffer[] = [];
  /** Scores of a sorted set, or deadlines of a hash. */
  #numbers: number[] = [];
  #bytes = 0;
  /** The parts of a large collection: settles with the reason why one was refused, or with "". */
  #parts: Promise<string> | undefined;

  /** The caller waits for room in `underway` before it hands over much more. */
  constructor(underway: Underway) {
    this.#underway = underway;
  }

  /** The next value is for this key. */
  begins(to: Destination): void {
    this.#to = to;
    this.#parts = undefined;
    this.#clear();
  }

  begin(kind: ValueKind): void {
    this.#kind = kind;
  }

  item(bytes: Buffer, from: number, to: number): void {
    this.#add(bytes, from, to);
    this.#sendFull();
  }

  field(bytes: Buffer, from: number, to: number): void {
    this.#add(bytes, from, to);
  }

  value(bytes: Buffer, from: number, to: number, deadline: number): void {
    this.#add(bytes, from, to);
    this.#numbers.push(deadline);
    this.#sendFull();
  }

  member(bytes: Buffer, from: number, to: number, score: number): void {
    this.#add(bytes, from, to);
    this.#numbers.push(score);
    this.#sendFull();
  }

  end(): void {
    const { done } = this.#to;
    if (this.#parts === undefined) {
      const words = this.#kind === "string" ? this.#set() : this.#restore();
      // A collection that is read in parts may have been emptied before the first of them.
      const isEmpty = this.#texts.length === 0;
      this.#underway.add(this.#memory, this.#send(isEmpty ? [] : [words]).then(done));
      return;
    }
    this.#sendPart();
    const { key, deadline } = this.#to;
    if (deadline !== 0) this.#then([["PEXPIREAT", key, deadline]]);
    this.#underway.add(0, this.#parts.then(done));
  }

  stream(): StreamSink {
    const { key, deadline, done } = this.#to;
    return new StreamParts((payload, isLast) => {
      const isFirst = this.#parts === undefined;
      // A key that expired between two parts would be reported as a failure, so its deadline comes with the last one.
      const life = isLast && deadline !== 0 ? [deadline, payload, "ABSTTL"] : [0, payload];
      this.#bytes = payload.length;
      this.#then([isFirst ? ["RESTORE", key, ...life, "REPLACE"] : ["XRESTORE", key, payload]]);
      this.#clear();
      if (!isLast) return;
      if (!isFirst && deadline !== 0) this.#then([["PEXPIREAT", key, deadline]]);
      this.#underway.add(0, this.#parts!.then(done));
    });
  }

  unknown(what: string): void {
    this.#to.done(cannotHold(what));
  }

  /** Bytes of memory that the elements take here. */
  get #memory(): number {
    return this.#bytes + this.#texts.length * bytesPerText;
  }

  #add(bytes: Buffer, from: number, to: number): void {
    this.#texts.push(Buffer.from(bytes.subarray(from, to)));
    this.#bytes += to - from;
  }

  #clear(): void {
    this.#texts = [];
    this.#numbers = [];
    this.#bytes = 0;
  }

  #sendFull(): void {
    if (this.#kind === "string") return;
    if (this.#texts.length >= partElementsMax || this.#bytes >= partBytesMax) this.#sendPart();
  }

  #sendPart(): void {
    if (this.#parts === undefined) this.#then([["DEL", this.#to.key]]);
    if (this.#texts.length > 0) this.#then(this.#additions());
    this.#clear();
  }

  /** Sends commands when all parts before them are written. */
  #then(commands: readonly Words[]): void {
    const send = this.#send;
    const to = this.#to;
    const before = this.#parts ?? Promise.resolve("");
    this.#parts = before.then((problem) => (problem === "" ? send(commands, to) : problem));
    this.#underway.add(
      this.#memory,
      this.#parts.then(() => {}),
    );
  }

  /** Sends commands one after the other. Resolves with the reason why one was refused, or with "". */
  #send = async (commands: readonly Words[], { ask }: Destination = this.#to): Promise<string> => {
    for (const words of commands) {
      const reply = await ask(words);
      if (reply instanceof ReplyError) return reply.message;
    }
    return "";
  };

  #set(): Words {
    const { key, deadline } = this.#to;
    return ["SET", key, this.#texts[0]!, ...(deadline === 0 ? [] : ["PXAT", deadline])];
  }

  /** The commands that add the elements to a collection. */
  #additions(): Words[] {
    const { key } = this.#to;
    const [texts, numbers] = [this.#texts, this.#numbers];
    if (this.#kind === "list") return [["RPUSH", key, ...texts]];
    if (this.#kind === "set") return [["SADD", key, ...texts]];
    if (this.#kind === "zset")
      return [["ZADD", key, ...texts.flatMap((member, i) => [scoreText(numbers[i]!), member])]];
    const mortal = numbers.flatMap((deadline, i) => (deadline === 0 ? [] : [i]));
    return [
      ["HSET", key, ...texts],
      ...mortal.map((i) => ["HPEXPIREAT", key, numbers[i]!, "FIELDS", 1, texts[i * 2]!]),
    ];
  }

  #restore(): Words {
    const { key, deadline } = this.#to;
    const hasDeadlines = this.#kind === "hash" && this.#numbers.some((number) => number !== 0);
    const payload = encodeDump(hasDeadlines ? 12 : 9, (value) => {
      value.begin(this.#kind, -1, hasDeadlines);
      this.#give(value);
      value.end();
    });
    return ["RESTORE", key, deadline, payload, "REPLACE", ...(deadline === 0 ? [] : ["ABSTTL"])];
  }

  #give(value: ValueSink): void {
    const [texts, numbers] = [this.#texts, this.#numbers];
    if (this.#kind === "hash") {
      for (const [i, deadline] of numbers.entries()) {
        value.field(texts[i * 2]!, 0, texts[i * 2]!.length);
        value.value(texts[i * 2 + 1]!, 0, texts[i * 2 + 1]!.length, deadline);
      }
    } else if (this.#kind === "zset") {
      // Files have the highest score first, or any order.
      const order = [...numbers.keys()].sort(
        (a, b) => compare(numbers[a]!, numbers[b]!) || Buffer.compare(texts[a]!, texts[b]!),
      );
      for (const i of order) value.member(texts[i]!, 0, texts[i]!.length, numbers[i]!);
    } else for (const text of texts) value.item(text, 0, text.length);
  }
}

type Words = readonly (string | number | Buffer)[];

function compare(a: number, b: number): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function scoreText(score: number): string {
  if (Number.isFinite(score)) return Object.is(score, -0) ? "-0" : String(score);
  return score > 0 ? "inf" : "-inf";
}
