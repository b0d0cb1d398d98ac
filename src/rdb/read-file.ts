import { limits } from "../base/limits.ts";
import { Crc64 } from "./crc64.ts";
import {
  codes,
  delimiterBytes,
  type EncodedSink,
  type FileSink,
  isDelimiterPrefix,
  type KeyMetadata,
  omittedField,
} from "./file.ts";
import { RdbInput, readLength, readText, type Steps } from "./input.ts";
import { skipKeyMetadata, skipModule } from "./module-parts.ts";
import { readValue } from "./read-value.ts";
import { skipSlotImport } from "./skip-value.ts";
import { noValueSink } from "./value.ts";
import { redis8Version, valkeyVersion } from "./version.ts";

type Sink = FileSink | EncodedSink;
type KeyFilter = (bytes: Buffer, from: number, to: number) => boolean;

/**
 * Streaming parser for an RDB file that arrives in chunks of any size:
 *
 *     const reader = new RdbReader(sink);
 *     for await (const piece of file) reader.add(piece);
 *     reader.end();
 *
 * Collections are passed to the sink as they arrive. Only a single string, or a collection that Redis encoded
 * as one string, has to fit in memory. All methods throw KvorumError if the file is corrupt.
 */
export class RdbReader {
  readonly #input = new RdbInput(Buffer.alloc(0), 0, 0);
  readonly #checksum = new Crc64();
  /** Offset up to which the input buffer has been added to the checksum. */
  #summed = 0;
  readonly #steps: Steps;
  readonly #isPreamble: boolean;
  #isDone = false;

  /**
   * String values longer than `stringBytesMax` are skipped without buffering and reported to `sink.unknown`.
   * Set `isPreamble` for the RDB preamble of an AOF file, where commands may follow the checksum.
   * The keys for which `omits` returns true do not reach the sink.
   */
  constructor(
    sink: Sink,
    stringBytesMax: number = Number.POSITIVE_INFINITY,
    isPreamble: boolean = false,
    omits: KeyFilter = () => false,
  ) {
    this.#isPreamble = isPreamble;
    this.#input.stringBytesMax = stringBytesMax;
    this.#steps = this.#read(sink, omits);
  }

  /** Whether the end of the RDB data has been reached. */
  get isDone(): boolean {
    return this.#isDone;
  }

  /** Number of bytes consumed so far. */
  get position(): number {
    return this.#input.passed + this.#input.at;
  }

  add(piece: Uint8Array): void {
    const input = this.#input;
    if (input.end + piece.length > input.bytes.length) this.#ensureCapacity(piece.length);
    input.bytes.set(piece, input.end);
    input.end += piece.length;
    if (!this.#isDone) this.#isDone = this.#steps.next().done === true;
    if (this.#isDone && !this.#isPreamble && !isDelimiterPrefix(input.bytes, input.at, input.end))
      input.refuse("the file continues after its checksum, as an AOF does: its last writes would be lost");
  }

  end(): void {
    const input = this.#input;
    const endsInDelimiter = !this.#isPreamble && input.hasBytes(1) && !input.hasBytes(delimiterBytes);
    if (!this.#isDone || endsInDelimiter) input.refuse("the file is truncated");
  }

  /** Discards the consumed input and makes space for `count` more bytes, growing the buffer if necessary. */
  #ensureCapacity(count: number): void {
    const input = this.#input;
    this.#sum();
    const left = input.end - input.at;
    const before = input.bytes;
    if (left + count > before.length) input.bytes = Buffer.allocUnsafeSlow(2 * (left + count));
    before.copy(input.bytes, 0, input.at, input.end);
    input.passed += input.at;
    input.at = 0;
    input.end = left;
    this.#summed = 0;
  }

  #sum(): void {
    this.#checksum.add(this.#input.bytes, this.#summed, this.#input.at);
    this.#summed = this.#input.at;
  }

  *#read(sink: Sink, omits: KeyFilter): Steps {
    const input = this.#input;
    const version = yield* readHead(input);
    const metadata: KeyMetadata = { db: 0, deadline: 0, idleSeconds: -1, frequency: -1 };
    for (;;) {
      while (!input.hasBytes(1)) yield;
      const type = input.byte();
      if (type === codes.end) break;
      if (type >= codes.keyMetadata) {
        yield* readCode(input, type, metadata, sink);
        continue;
      }
      while (!input.hasTexts(1)) yield;
      input.text(input.first);
      const { bytes, from, to } = input.first;
      const isOmitted = omits(bytes, from, to);
      if (!isOmitted) sink.key(metadata, bytes, from, to);
      if (isOmitted) yield* readValue(input, type, noValueSink);
      else yield* "readValue" in sink ? sink.readValue(input, type) : readValue(input, type, sink);
      metadata.deadline = 0;
      metadata.idleSeconds = -1;
      metadata.frequency = -1;
    }
    if (version >= checksumSince) yield* this.#check();
  }

  /**
   * Verifies the file's checksum. A stored 0 is accepted, because Redis writes it when checksums are
   * disabled.
   */
  *#check(): Steps {
    this.#sum();
    const input = this.#input;
    while (!input.hasBytes(8)) yield;
    const isChecksumValid = this.#checksum.isAt(input.bytes, input.at);
    if (input.int64() !== 0 && !isChecksumValid) input.refuse("the checksum of the file is wrong");
  }
}

const checksumSince = 5;
const headBytes = 9;

function* readHead(input: RdbInput): Steps<number> {
  while (!input.hasBytes(headBytes)) yield;
  const head = input.bytes.toString("latin1", input.at, input.at + headBytes);
  const [, redis, valkey] = /^(?:REDIS(\d{4})|VALKEY(\d{3}))$/.exec(head) ?? [];
  if (redis === undefined && valkey === undefined) input.refuse("this is not an RDB file of Redis or Valkey");
  const version = Number(redis ?? valkey);
  const newest = valkey === undefined ? redis8Version : valkeyVersion;
  if (version > newest)
    input.refuse(
      `version ${version} of the format is newer than ${newest}, which kvorum reads: import from the running server`,
    );
  // Like Redis, accept newer value types than the version implies. `kvorum export` writes the header before
  // it knows which types the file will contain.
  input.dialect = valkey === undefined ? "redis8" : "valkey";
  input.at += headBytes;
  return version;
}

/** Reads the data that follows an opcode: metadata for the next key or for the file. */
function* readCode(input: RdbInput, code: number, metadata: KeyMetadata, sink: Sink): Steps {
  const { first, second } = input;
  switch (code) {
    case codes.database:
      metadata.db = yield* readLength(input);
      return;
    case codes.deadlineMs:
      while (!input.hasBytes(8)) yield;
      metadata.deadline = deadlineOf(input.int64());
      return;
    case codes.deadlineSeconds:
      while (!input.hasBytes(4)) yield;
      metadata.deadline = deadlineOf(input.int32() * 1_000);
      return;
    case codes.idle:
      metadata.idleSeconds = yield* readLength(input);
      return;
    case codes.frequency:
      while (!input.hasBytes(1)) yield;
      metadata.frequency = input.byte();
      return;
    case codes.aux:
      while (!input.hasTexts(2)) yield;
      input.text(first);
      input.text(second);
      if (first.toString() === omittedField) sink.skipped(`${second.toString()}, which the file omits`);
      sink.aux(first.toString(), second.toString());
      return;
    case codes.functions:
      yield* readText(input, first);
      sink.library(first.bytes, first.from, first.to);
      return;
    case codes.moduleData: {
      const name = yield* skipModule(input);
      if (name !== undefined) sink.skipped(searchData.get(name) ?? `data of the module ${name}`);
      return;
    }
    case codes.keyMetadata:
      if (input.dialect === "valkey") {
        yield* skipSlotImport(input);
        sink.skipped("the rest of a slot migration that was in progress when the file was saved");
      } else {
        yield* skipKeyMetadata(input);
        sink.skipped("the metadata that modules have attached to keys");
      }
      return;
    case codes.sizes:
    case codes.slot:
      // Skip the key counts, which Redis uses to presize its tables.
      for (let i = code === codes.slot ? 3 : 2; i > 0; i--) yield* readLength(input);
      return;
    default:
      input.refuse(`the unknown code ${code}`);
  }
}

/** Describes what the search modules of Redis and Valkey save, by the name of the module type. */
const searchData: ReadonlyMap<string, string> = new Map([
  [
    "ft_index0",
    "the search indexes of Redis, with their aliases and synonyms: import from the running server",
  ],
  ["Vk-Search", "the search indexes of Valkey: import from the running server"],
  ["scdtype00", "the spelling dictionaries of FT.DICTADD"],
]);

/** Clamps an expiry time to the valid range. A time of 0 or less becomes 1, because 0 means "no expiry". */
function deadlineOf(ms: number): number {
  return Math.min(Math.max(ms, 1), limits.deadlineMsMax);
}
