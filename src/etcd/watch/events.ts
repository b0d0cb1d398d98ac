import { limits } from "../../base/limits.ts";
import { copyForQueue } from "../../base/memory/allocations.ts";
import { ProtobufWriter } from "../../base/protobuf.ts";
import type { KeyChange, KeyState } from "../../engine/state/history/change-reader.ts";
import { hasText } from "../../engine/types/index.ts";
import type { ChangeBatch, PartEncoder } from "../../watches/contract.ts";
import type { ResponseEncoder } from "../calls/answers.ts";
import { jsonEventsOf, watchLineOf } from "./json-events.ts";

/** The options of a watch that determine which events it gets and in what form. */
export interface EventOptions {
  readonly wantsPuts: boolean;
  readonly wantsDeletes: boolean;
  /** Whether events include the key's previous state (prev_kv). */
  readonly wantsPrevious: boolean;
  /** Whether a large response may be split into fragments. */
  readonly allowsFragments: boolean;
  /** Whether the watch uses the JSON gateway. */
  readonly isJson: boolean;
}

/**
 * Encodes changes as watch responses. Thousands of watches on one prefix receive the same batch, so the
 * encoding is cached per batch: the events for each combination of options, and the complete response for
 * watch ID 0, which most clients use. A large event is also shared between the batches of different key ranges.
 */
export class WatchEvents {
  readonly #answers: ResponseEncoder;
  readonly #encoded = new WeakMap<ChangeBatch, EncodedBatch[]>();
  readonly #largeEvents = new WeakMap<KeyChange, Part[][]>();

  constructor(answers: ResponseEncoder) {
    this.#answers = answers;
  }

  /**
   * Returns the bytes to send to one watch: gRPC messages, or lines of JSON. The result is empty if the watch
   * filters out all changes.
   */
  responseOf(batch: ChangeBatch, watchId: bigint, options: EventOptions): readonly Buffer[] {
    const encodings = encodingsOf(this.#encoded, batch);
    const kind = optionsKeyOf(options);
    encodings[kind] ??= { messages: this.#messagesOf(batch, options), response: undefined };
    const encoded = encodings[kind];
    if (watchId !== 0n) return this.#frame(batch, encoded.messages, watchId, options.isJson);
    encoded.response ??= this.#frame(batch, encoded.messages, 0n, options.isJson);
    return encoded.response;
  }

  #messagesOf(batch: ChangeBatch, options: EventOptions): Messages {
    // The events of a large revision are already encoded.
    if (batch.parts !== undefined) {
      const parts = batch.parts.encoded.get(partEncoderOf(options))!;
      return options.allowsFragments || parts.length === 0 ? parts.map((part) => [part]) : [parts];
    }
    const messages: Buffer[][] = [];
    let messageBytes = 0;
    for (const { bytes, protobufBytes } of this.#sharedPartsOf(batch.changes, options)) {
      messageBytes += protobufBytes;
      if (messages.length === 0 || (options.allowsFragments && messageBytes > limits.etcdRequestBytesMax)) {
        messages.push([bytes]);
        messageBytes = protobufBytes;
      } else messages.at(-1)!.push(bytes);
    }
    return messages;
  }

  /** Like `partsOf`, but each large event is a part of its own, which is encoded only once. */
  #sharedPartsOf(changes: readonly KeyChange[], options: EventOptions): Part[] {
    const kind = optionsKeyOf(options);
    const parts: Part[] = [];
    let from = 0;
    for (let i = 0; i < changes.length; i++) {
      const change = changes[i]!;
      const { key, state, previous } = change;
      if (key.length + (state?.value.length ?? 0) + (previous?.value.length ?? 0) < sharedBytesMin) continue;
      const encodings = encodingsOf(this.#largeEvents, change);
      encodings[kind] ??= partsOf([change], options);
      parts.push(...partsOf(changes.slice(from, i), options), ...encodings[kind]);
      from = i + 1;
    }
    return from === 0 ? partsOf(changes, options) : parts.concat(partsOf(changes.slice(from), options));
  }

  /** A long message spans several buffers, so that its events are not copied for each watch. */
  #frame({ changes }: ChangeBatch, messages: Messages, watchId: bigint, isJson: boolean): Buffer[] {
    // The header carries the last revision in this batch, since later changes have not been delivered yet.
    const { revision } = changes.at(-1)!;
    return messages.flatMap((parts, i) => {
      writeFields(watchId, i < messages.length - 1);
      const isShort = parts.length === 1 && parts[0]!.length <= copiedBytesMax;
      if (!isJson && !isShort) {
        const head = fields.take();
        return [this.#answers.frameStart(revision, [head, ...parts]), head, ...parts];
      }
      if (!isJson) fields.raw(parts[0]!);
      const { buffer, length } = this.#answers.frame(revision, fields.buffer, 0, fields.length);
      fields.clear();
      if (!isJson) return copyForQueue(buffer.subarray(0, length));
      const line = watchLineOf(buffer.subarray(0, length), parts);
      return isShort ? Buffer.concat(line) : line;
    });
  }
}

/** The encoded events of each message. There are several messages if they are large and the watch accepts fragments. */
type Messages = readonly (readonly Buffer[])[];

interface EncodedBatch {
  readonly messages: Messages;
  /** The cached response for watch ID 0. */
  response: readonly Buffer[] | undefined;
}

/** Consecutive events in the format of a watch. Their size in protobuf decides where a fragment ends. */
interface Part {
  readonly bytes: Buffer;
  readonly protobufBytes: number;
}

function partsOf(changes: readonly KeyChange[], options: EventOptions): Part[] {
  return eventsIn(changes, options).map((part) => ({
    bytes: options.isJson ? jsonEventsOf(part) : part,
    protobufBytes: part.length,
  }));
}

/** Returns the cached encodings of `key`, indexed by `optionsKeyOf`. */
function encodingsOf<Key extends object, Encoding>(cache: WeakMap<Key, Encoding[]>, key: Key): Encoding[] {
  let encodings = cache.get(key);
  if (encodings === undefined) {
    encodings = [];
    cache.set(key, encodings);
  }
  return encodings;
}

function writeFields(watchId: bigint, isFragment: boolean): void {
  fields.int64(watchIdField, Number(watchId >> 32n), Number(watchId & 0xffffffffn));
  fields.boolean(fragmentField, isFragment);
}

/** Returns the encoder of events with these options. Equal options get the same function. */
export function partEncoderOf(options: EventOptions): PartEncoder {
  const kind = optionsKeyOf(options);
  const encode: PartEncoder = (changes) => eventsIn(changes, options);
  partEncoders[kind] ??= options.isJson ? (changes) => encode(changes).map(jsonEventsOf) : encode;
  return partEncoders[kind];
}

function optionsKeyOf({
  wantsPuts,
  wantsDeletes,
  wantsPrevious,
  allowsFragments,
  isJson,
}: EventOptions): number {
  return (
    Number(wantsPuts) |
    (Number(wantsDeletes) << 1) |
    (Number(wantsPrevious) << 2) |
    (Number(allowsFragments) << 3) |
    (Number(isJson) << 4)
  );
}

function eventsIn(changes: readonly KeyChange[], options: EventOptions): Buffer[] {
  const parts: Buffer[] = [];
  for (const change of changes) {
    if (change.state === undefined ? !options.wantsDeletes : !options.wantsPuts) continue;
    const before = events.length;
    writeEvent(change, options.wantsPrevious);
    if (!options.allowsFragments || before === 0 || events.length <= limits.etcdRequestBytesMax) continue;
    // The event that exceeded the size limit starts the next fragment.
    const whole = events.take();
    parts.push(whole.subarray(0, before));
    events.raw(whole.subarray(before));
  }
  if (events.length > 0) parts.push(events.take());
  return parts;
}

function writeEvent({ revision, key, state, previous }: KeyChange, wantsPrevious: boolean): void {
  const event = events.begin(eventsField);
  events.number(1, state === undefined ? deleted : 0);
  const kv = events.begin(2);
  if (state === undefined) {
    events.bytes(1, key);
    events.number(3, revision);
  } else writeKeyValue(events, key, state);
  events.end(kv);
  if (wantsPrevious && previous !== undefined) {
    const before = events.begin(3);
    writeKeyValue(events, key, previous);
    events.end(before);
  }
  events.end(event);
}

function writeKeyValue(out: ProtobufWriter, key: Buffer, state: KeyState): void {
  out.bytes(1, key);
  out.number(2, state.created);
  out.number(3, state.modified);
  out.number(4, state.version);
  if (hasText(state.type)) out.bytes(5, state.value);
  else out.text(5, `(${state.type})`);
  if (state.lease !== undefined) out.int64(6, state.lease.readUInt32BE(0), state.lease.readUInt32BE(4));
}

/** Shorter events are copied, so that their message needs only one write. */
const copiedBytesMax = 4_096;
/** A smaller event is encoded again for each key range, which is faster than a write of its own. */
const sharedBytesMin = 16_384;
const partEncoders: PartEncoder[] = [];
const events = new ProtobufWriter(65_536);
const fields = new ProtobufWriter(65_536);
const deleted = 1;
/** The protobuf field numbers of WatchResponse. */
const watchIdField = 2;
const fragmentField = 7;
const eventsField = 11;
