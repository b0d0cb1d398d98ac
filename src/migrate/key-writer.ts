import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import type { BloomFilter } from "../rdb/bloom/filter.ts";
import { totalOf } from "../rdb/bloom/header.ts";
import { encodeDump } from "../rdb/dump.ts";
import type { StreamSink, ValueKind, ValueSink } from "../rdb/value.ts";
import { type RdbVersion, redis7Version } from "../rdb/version.ts";
import { quoted } from "../remote/escape.ts";
import type { SendCommand } from "./cluster-keys.ts";
import { cannotHold } from "./compare.ts";
import { documentProblem } from "./documents.ts";
import { chunksOf, missingFilterSupport } from "./filters.ts";
import type { InFlightWrites } from "./in-flight-writes.ts";
import type { ImportReport } from "./report.ts";
import { hasRoundedNumber, roundedNumber } from "./rounding.ts";
import { StagingKey, type StagingKeys } from "./staging-key.ts";
import { type SendPart, StreamParts, wholeStream } from "./stream-parts.ts";
import { hasLostIds } from "./stream-state.ts";

/** The key to which a value is written. */
export interface Destination {
  readonly ask: SendCommand;
  readonly key: Buffer;
  /** The expiry time in Unix milliseconds, or 0 for no TTL. */
  readonly deadline: number;
  /** Called once: with "" after the value has been written, or with the error message if that failed. */
  readonly done: (problem: string) => void;
}

export interface WriterOptions {
  /** The format of a destination that is Redis or Valkey. */
  readonly rdbVersion?: RdbVersion | undefined;
  /** The set in which unfinished staging keys are recorded. */
  readonly stagingKeys?: StagingKeys;
}

/** A collection that has more elements, or exceeds `limits.importPartBytes`, is written in several parts. */
const partElementsMax = 5_000;
/** The estimated memory overhead of one buffered element: its Buffer and its slot in a command. */
const bytesPerText = 200;
const noProblem = Promise.resolve("");

/**
 * Writes values that arrive element by element. Each replaces the key's old value atomically. A large
 * one is built in a staging key in sequential parts, so that a collection never has to fit in memory.
 */
export class KeyWriter implements ValueSink {
  readonly #inFlight: InFlightWrites;
  readonly #report: ImportReport;
  readonly #rdbVersion: RdbVersion | undefined;
  readonly #stagingKeys: StagingKeys | undefined;
  #to!: Destination;
  #kind: ValueKind = "string";
  /** The elements that have not been sent yet. For a hash, fields and values alternate. */
  #texts: Buffer[] = [];
  /** The scores of a sorted set, or the field expiry times of a hash. */
  #numbers: number[] = [];
  #bytes = 0;
  /** The key in which a large value is being built. */
  #staging: StagingKey | undefined;
  /** The chain of writes for the current value. Resolves with the first error message, or with "". */
  #writes: Promise<string> = noProblem;

  /**
   * Writes are tracked in `inFlight`. The caller must wait for capacity there before passing in much more
   * data.
   */
  constructor(
    inFlight: InFlightWrites,
    report: ImportReport,
    { rdbVersion, stagingKeys }: WriterOptions = {},
  ) {
    this.#rdbVersion = rdbVersion;
    this.#stagingKeys = stagingKeys;
    this.#inFlight = inFlight;
    this.#report = report;
  }

  /** Sets the key that the next value is written to. */
  setDestination(to: Destination): void {
    this.#to = to;
    this.#staging = undefined;
    this.#writes = noProblem;
    this.#clear();
  }

  begin(kind: ValueKind): void {
    this.#kind = kind;
  }

  item(bytes: Buffer, from: number, to: number): void {
    if (this.#kind === "string" && to - from > limits.valueBytesMax) {
      this.#sendRanges(bytes.subarray(from, to));
      return;
    }
    this.#add(bytes, from, to);
    this.#sendFull();
  }

  field(bytes: Buffer, from: number, to: number): void {
    this.#add(bytes, from, to);
  }

  value(bytes: Buffer, from: number, to: number, deadline: number): void {
    if (deadline !== 0 && (this.#rdbVersion ?? redis7Version) < redis7Version)
      throw new KvorumError("ERR", "hash field TTLs need Redis 7.4 or Valkey 9.0 in the destination");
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
    if (this.#staging !== undefined) this.#sendPart();
    // A collection that is read in pages may have been emptied before the first page was read.
    else if (this.#texts.length > 0)
      this.#write(this.#kind === "string" ? this.#set() : this.#restore(this.#payload()));
    this.#finish();
  }

  stream(): StreamSink {
    const { ask, key } = this.#to;
    const send: SendPart = (payload, isLast, state) => {
      this.#bytes = payload.length;
      if (this.#staging !== undefined) this.#append([["XRESTORE", this.#staging.name, payload]]);
      else if (isLast) this.#write(this.#restore(payload));
      else this.#stage((staging) => staging.restore(payload));
      if (!isLast) return;
      this.#finish(async (problem) => {
        if (problem === "" && (await hasLostIds(state, ask, key))) {
          const isWithheld = this.#rdbVersion === undefined && !state.lacksIdempotentIds;
          const reason = isWithheld ? ", which need a newer release: end the hold or finish the upgrade" : "";
          this.#report.skip(`the idempotent IDs (XADD IDMP) of the stream ${quoted(key)}${reason}`);
        }
        return problem;
      });
    };
    return this.#rdbVersion === undefined ? new StreamParts(send) : wholeStream(this.#rdbVersion, send);
  }

  /** Unlike JSON.SET, RESTORE replaces a value of any type and sets the TTL in the same step. */
  document(text: Buffer, from: number, to: number): void {
    const { ask, key } = this.#to;
    const payload = encodeDump(9, (value) => value.document(text, from, to));
    const change = hasRoundedNumber(text.subarray(from, to)) ? roundedNumber : "";
    this.#bytes = payload.length;
    this.#write(this.#restore(payload));
    this.#finish((problem) => (problem === "" ? change : documentProblem(ask, key, problem)));
  }

  filter(filter: BloomFilter): void {
    const bytes = totalOf(filter.layers, "bytes");
    this.#writes = missingFilterSupport(this.#to.ask, this.#to.key);
    this.#bytes = bytes;
    if (bytes <= limits.importPartBytes)
      this.#write(this.#restore(encodeDump(9, (value) => value.filter(filter))));
    else {
      const [header, ...chunks] = chunksOf(filter, limits.importPartBytes);
      const { name } = this.#stage((staging) => staging.create(["BF.LOADCHUNK", staging.name, ...header!]));
      this.#append(chunks.map((chunk) => ["BF.LOADCHUNK", name, ...chunk]));
    }
    this.#finish();
  }

  unknown(what: string): void {
    this.abort(cannotHold(what));
  }

  /** Ends a value that cannot be read completely, and leaves its key unchanged. */
  abort(problem: string): void {
    this.#writes = this.#writes.then(() => problem);
    this.#finish();
  }

  /** The estimated memory used by the buffered elements, in bytes. */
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
    if (this.#texts.length >= partElementsMax || this.#bytes >= limits.importPartBytes) this.#sendPart();
  }

  #sendPart(): void {
    const kind = this.#kind;
    if (kind === "string" || this.#texts.length === 0) return;
    const { name } = this.#staging ?? this.#stage((staging) => staging.createCollection(kind));
    this.#append(additionsOf(kind, name, this.#texts, this.#numbers));
  }

  /** Writes a string that is too long for SET. The last byte comes first, so that parts of zero bytes can be skipped. */
  #sendRanges(text: Buffer): void {
    const zeros = Buffer.alloc(limits.importPartBytes);
    const { name } = this.#stage((staging) => staging.create(["SET", staging.name, ""]));
    const commands: Words[] = [["SETRANGE", name, text.length - 1, zeros.subarray(0, 1)]];
    for (let at = 0; at < text.length; at += limits.importPartBytes) {
      const part = text.subarray(at, at + limits.importPartBytes);
      if (part.equals(zeros)) continue;
      commands.push(["SETRANGE", name, at, Buffer.from(part)]);
      this.#bytes += part.length;
    }
    this.#append(commands);
  }

  /** Queues the command that writes a whole value. */
  #write(words: Words): void {
    const { ask } = this.#to;
    this.#queue([() => ask(words)]);
  }

  /** Queues the creation of the staging key. */
  #stage(create: (staging: StagingKey) => Promise<Reply>): StagingKey {
    const staging = new StagingKey(this.#to.ask, this.#to.key, this.#stagingKeys);
    this.#staging = staging;
    this.#queue([() => create(staging)]);
    this.#inFlight.add(0, this.#writes);
    return staging;
  }

  /** Queues commands for the staging key. */
  #append(commands: readonly Words[]): void {
    const staging = this.#staging!;
    this.#queue(commands.map((words) => () => staging.send(words)));
    this.#inFlight.add(this.#memory, this.#writes);
    this.#clear();
  }

  /** Runs `steps` one after another, unless an earlier write of the value fails. */
  #queue(steps: readonly (() => Promise<Reply>)[]): void {
    this.#writes = this.#writes.then(async (problem) => {
      if (problem !== "") return problem;
      for (const step of steps) {
        const reply = await step();
        if (reply instanceof ReplyError) return reply.message;
      }
      return "";
    });
  }

  /** Commits or discards the staging key, and reports the result, which `explain` may change. */
  #finish(explain: (problem: string) => string | Promise<string> = (problem) => problem): void {
    const [staging, { deadline, done }] = [this.#staging, this.#to];
    if (staging !== undefined) {
      this.#queue([() => staging.commit(deadline)]);
      const writes = this.#writes;
      this.#writes = writes.finally(async () => {
        if ((await writes.catch(() => undefined)) !== "") await staging.discard();
      });
    }
    this.#inFlight.add(this.#memory, this.#writes.then(explain).then(done));
  }

  #set(): Words {
    const { key, deadline } = this.#to;
    return ["SET", key, this.#texts[0]!, ...(deadline === 0 ? [] : ["PXAT", deadline])];
  }

  #restore(payload: Buffer): Words {
    const { key, deadline } = this.#to;
    return ["RESTORE", key, deadline, payload, "REPLACE", ...(deadline === 0 ? [] : ["ABSTTL"])];
  }

  #payload(): Buffer {
    const hasDeadlines = this.#kind === "hash" && this.#numbers.some((number) => number !== 0);
    return encodeDump(hasDeadlines ? (this.#rdbVersion ?? redis7Version) : 9, (value) => {
      value.begin(this.#kind, -1, hasDeadlines);
      this.#give(value);
      value.end();
    });
  }

  #give(value: ValueSink): void {
    const [texts, numbers] = [this.#texts, this.#numbers];
    if (this.#kind === "hash") {
      for (const [i, deadline] of numbers.entries()) {
        value.field(texts[i * 2]!, 0, texts[i * 2]!.length);
        value.value(texts[i * 2 + 1]!, 0, texts[i * 2 + 1]!.length, deadline);
      }
    } else if (this.#kind === "zset") {
      // Sort in ascending order. RDB files list members in descending or arbitrary order.
      const order = [...numbers.keys()].sort(
        (a, b) => compare(numbers[a]!, numbers[b]!) || Buffer.compare(texts[a]!, texts[b]!),
      );
      for (const i of order) value.member(texts[i]!, 0, texts[i]!.length, numbers[i]!);
    } else for (const text of texts) value.item(text, 0, text.length);
  }
}

type Words = readonly (string | number | Buffer)[];

/** Returns the commands that add elements to a collection. `numbers` has their scores or expiry times. */
export function additionsOf(
  kind: ValueKind,
  key: Buffer,
  texts: readonly Buffer[],
  numbers: readonly number[],
): Words[] {
  if (kind === "list") return [["RPUSH", key, ...texts]];
  if (kind === "set") return [["SADD", key, ...texts]];
  if (kind === "zset")
    return [["ZADD", key, ...texts.flatMap((member, i) => [scoreText(numbers[i]!), member])]];
  const expiring = numbers.flatMap((deadline, i) => (deadline === 0 ? [] : [i]));
  return [
    ["HSET", key, ...texts],
    ...expiring.map((i) => ["HPEXPIREAT", key, numbers[i]!, "FIELDS", 1, texts[i * 2]!]),
  ];
}

function compare(a: number, b: number): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function scoreText(score: number): string {
  if (Number.isFinite(score)) return Object.is(score, -0) ? "-0" : String(score);
  return score > 0 ? "inf" : "-inf";
}
