import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { copyBytes } from "../base/words.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import type { BloomFilter } from "../rdb/bloom/filter.ts";
import { totalOf } from "../rdb/bloom/header.ts";
import { encodeDump, finishDump } from "../rdb/dump.ts";
import { Output } from "../rdb/output.ts";
import type { StreamSink, ValueKind, ValueSink } from "../rdb/value.ts";
import { type RdbVersion, redis7Version } from "../rdb/version.ts";
import { ValueWriter } from "../rdb/write-value.ts";
import { quoted } from "../remote/escape.ts";
import type { SendCommand } from "./cluster-keys.ts";
import { cannotHold } from "./compare.ts";
import { documentProblem } from "./documents.ts";
import { chunksOf, missingFilterSupport } from "./filters.ts";
import type { InFlightWrites } from "./in-flight-writes.ts";
import type { KeyWrite } from "./redis/write-batches.ts";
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
  readonly done: (problem: string, to: Destination) => void;
  /** Adds the write of a whole value to a batch. If absent, each value is written separately. */
  readonly batch?: ((write: KeyWrite) => void) | undefined;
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
  /** The elements that have not been sent yet, and the offset after each. For a hash, fields and values alternate. */
  readonly #texts = new Output();
  #ends: number[] = [];
  /** Encodes whole collections without field TTLs, in a version that every destination reads. */
  readonly #encoded = new Output();
  readonly #encoder = new ValueWriter(this.#encoded, 9);
  /** The scores of a sorted set, or the field expiry times of a hash. */
  #numbers: number[] = [];
  #bytes = 0;
  /** The value, if it is a string that one SET can write. */
  #string: Buffer | undefined;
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
    if (this.#kind !== "string") {
      this.#add(bytes, from, to);
      this.#sendFull();
    } else if (to - from > limits.valueBytesMax) this.#sendRanges(bytes.subarray(from, to));
    else this.#string = copyOf(bytes, from, to);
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
    if (this.#string !== undefined) this.#writeWhole(new WholeWrite("SET", this.#to, this.#string));
    // A collection that is read in pages may have been emptied before the first page was read.
    else if (this.#staging === undefined && this.#ends.length > 0)
      this.#writeWhole(new WholeWrite("RESTORE", this.#to, this.#payload()));
    else {
      this.#sendPart();
      this.#finish();
    }
  }

  stream(): StreamSink {
    const { ask, key } = this.#to;
    const send: SendPart = (payload, isLast, state) => {
      this.#bytes = payload.length;
      if (this.#staging !== undefined) this.#append([["XRESTORE", this.#staging.name, payload]]);
      else if (isLast) this.#restore(payload);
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
    const payload = encodeDump(9, (value) => value.document(text, from, to));
    const change = hasRoundedNumber(text.subarray(from, to)) ? roundedNumber : "";
    const own = this.#to;
    const done = (problem: string): void => {
      const explained = problem === "" ? Promise.resolve(change) : documentProblem(own.ask, own.key, problem);
      this.#inFlight.add(
        0,
        explained.then((text) => own.done(text, own)),
      );
    };
    this.#writeWhole(new WholeWrite("RESTORE", { ...own, done }, payload));
  }

  filter(filter: BloomFilter): void {
    const bytes = totalOf(filter.layers, "bytes");
    this.#writes = missingFilterSupport(this.#to.ask, this.#to.key);
    this.#bytes = bytes;
    if (bytes <= limits.importPartBytes) this.#restore(encodeDump(9, (value) => value.filter(filter)));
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
    return this.#bytes + this.#ends.length * bytesPerText;
  }

  #add(bytes: Buffer, from: number, to: number): void {
    this.#texts.raw(bytes, from, to);
    this.#ends.push(this.#texts.end);
    this.#bytes += to - from;
  }

  #clear(): void {
    this.#string = undefined;
    this.#texts.end = 0;
    if (this.#ends.length > 0) [this.#ends, this.#numbers] = [[], []];
    this.#bytes = 0;
  }

  #sendFull(): void {
    if (this.#ends.length >= partElementsMax || this.#bytes >= limits.importPartBytes) this.#sendPart();
  }

  #sendPart(): void {
    const kind = this.#kind;
    if (kind === "string" || this.#ends.length === 0) return;
    const { name } = this.#staging ?? this.#stage((staging) => staging.createCollection(kind));
    const bytes = copyOf(this.#texts.bytes, 0, this.#texts.end);
    const texts = this.#ends.map((end, i) => bytes.subarray(this.#startOf(i), end));
    this.#append(additionsOf(kind, name, texts, this.#numbers));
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

  #writeWhole(write: WholeWrite): void {
    if (this.#to.batch !== undefined) this.#to.batch(write);
    else this.#inFlight.add(write.value.length, Promise.resolve(write.settle(false)));
  }

  /** Queues the RESTORE of a whole value. */
  #restore(payload: Buffer): void {
    const to = this.#to;
    this.#queue([() => to.ask(wordsOf("RESTORE", to, payload))]);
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
    const [staging, to] = [this.#staging, this.#to];
    if (staging !== undefined) {
      this.#queue([() => staging.commit(to.deadline)]);
      const writes = this.#writes;
      this.#writes = writes.finally(async () => {
        if ((await writes.catch(() => undefined)) !== "") await staging.discard();
      });
    }
    this.#inFlight.add(
      this.#memory,
      this.#writes.then(explain).then((problem) => to.done(problem, to)),
    );
  }

  #payload(): Buffer {
    if (this.#kind === "hash" && this.#numbers.some((number) => number !== 0))
      return encodeDump(this.#rdbVersion ?? redis7Version, (value) => this.#give(value, true));
    this.#encoded.end = 0;
    this.#give(this.#encoder, false);
    const payload = finishDump(this.#encoded, 9);
    return copyOf(payload, 0, payload.length);
  }

  #give(value: ValueSink, hasDeadlines: boolean): void {
    const [{ bytes }, ends, numbers] = [this.#texts, this.#ends, this.#numbers];
    value.begin(this.#kind, this.#kind === "hash" ? numbers.length : ends.length, hasDeadlines);
    if (this.#kind === "hash") {
      for (let i = 0; i < ends.length; i += 2) {
        value.field(bytes, this.#startOf(i), ends[i]!);
        value.value(bytes, ends[i]!, ends[i + 1]!, numbers[i / 2]!);
      }
    } else if (this.#kind === "zset") {
      // Sort in ascending order. RDB files list members in descending or arbitrary order.
      const order = [...numbers.keys()].sort(
        (a, b) =>
          compare(numbers[a]!, numbers[b]!) ||
          bytes.compare(bytes, this.#startOf(b), ends[b], this.#startOf(a), ends[a]),
      );
      for (const i of order) value.member(bytes, this.#startOf(i), ends[i]!, numbers[i]!);
    } else for (let i = 0; i < ends.length; i++) value.item(bytes, this.#startOf(i), ends[i]!);
    value.end();
  }

  #startOf(element: number): number {
    return element === 0 ? 0 : this.#ends[element - 1]!;
  }
}

type Words = readonly (string | number | Buffer)[];

/** The write of a value that takes one command. It is a class because closures for each key would double the garbage. */
class WholeWrite implements KeyWrite {
  readonly command: KeyWrite["command"];
  readonly key: Buffer;
  readonly value: Buffer;
  readonly deadline: number;
  readonly #to: Destination;

  constructor(command: KeyWrite["command"], to: Destination, value: Buffer) {
    this.command = command;
    this.key = to.key;
    this.value = value;
    this.deadline = to.deadline;
    this.#to = to;
  }

  settle(isWritten: boolean): Promise<void> | void {
    return isWritten ? this.#to.done("", this.#to) : this.#writeAlone();
  }

  async #writeAlone(): Promise<void> {
    const reply = await this.#to.ask(wordsOf(this.command, this.#to, this.value));
    this.#to.done(reply instanceof ReplyError ? reply.message : "", this.#to);
  }
}

function wordsOf(command: KeyWrite["command"], { key, deadline }: Destination, value: Buffer): Words {
  if (command === "SET") return ["SET", key, value, ...(deadline === 0 ? [] : ["PXAT", deadline])];
  return ["RESTORE", key, deadline, value, "REPLACE", ...(deadline === 0 ? [] : ["ABSTTL"])];
}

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

/** Copies bytes[from, to). For short ranges, it is several times as fast as `Buffer.from` with `subarray`. */
export function copyOf(bytes: Buffer, from: number, to: number): Buffer {
  const copy = Buffer.allocUnsafe(to - from);
  copyBytes(bytes, from, to, copy, 0);
  return copy;
}

function compare(a: number, b: number): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function scoreText(score: number): string {
  if (Number.isFinite(score)) return Object.is(score, -0) ? "-0" : String(score);
  return score > 0 ? "inf" : "-inf";
}
