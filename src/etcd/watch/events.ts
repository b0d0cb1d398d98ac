import { limits } from "../../base/limits.ts";
import { copyForQueue } from "../../base/memory/allocations.ts";
import { ProtobufWriter } from "../../base/protobuf.ts";
import type { KeyChange, KeyState } from "../../engine/state/history/change-reader.ts";
import type { ChangeBatch, PartEncoder } from "../../watches/contract.ts";
import type { ResponseEncoder } from "../calls/answers.ts";
import { jsonEncoderOf, watchLineOf } from "./json-events.ts";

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
 * watch ID 0, which most clients use.
 */
export class WatchEvents {
  readonly #answers: ResponseEncoder;
  readonly #encoded = new WeakMap<ChangeBatch, EncodedBatch[]>();

  constructor(answers: ResponseEncoder) {
    this.#answers = answers;
  }

  /**
   * Returns the framed gRPC messages for one watch. The result is empty if the watch filters out all changes.
   */
  framesOf(batch: ChangeBatch, watchId: bigint, options: EventOptions): readonly Buffer[] {
    const encoded = this.#encodingOf(batch, options);
    if (watchId !== 0n) return this.#frames(batch, encoded.parts, watchId, !options.isJson);
    encoded.frames ??= this.#frames(batch, encoded.parts, 0n, false);
    return encoded.frames;
  }

  /**
   * Returns the bytes to send for a large revision, whose events are already encoded in `batch.parts`: gRPC
   * messages, or lines of JSON. All watches share the buffers that contain events.
   */
  largeResponseOf(batch: ChangeBatch, watchId: bigint, options: EventOptions): Buffer[] {
    const parts = batch.parts!.encoded.get(partEncoderOf(options))!;
    if (parts.length === 0) return [];
    const messages = options.allowsFragments ? parts.map((part) => [part]) : [parts];
    return messages.flatMap((message, i) => {
      writeFields(watchId, i < messages.length - 1);
      const { revision } = batch.changes[0]!;
      const head = fields.take();
      if (!options.isJson) return [this.#answers.frameStart(revision, [head, ...message]), head, ...message];
      return watchLineOf(Buffer.concat([this.#answers.frameStart(revision, [head]), head]), message);
    });
  }

  #encodingOf(batch: ChangeBatch, options: EventOptions): EncodedBatch {
    const kind = optionsKeyOf(options);
    let encodings = this.#encoded.get(batch);
    if (encodings === undefined) {
      encodings = [];
      this.#encoded.set(batch, encodings);
    }
    encodings[kind] ??= { parts: eventsIn(batch.changes, options), frames: undefined };
    return encodings[kind];
  }

  /** With `mayShare`, a message can span several buffers, so that large events are not copied for each watch. */
  #frames({ changes }: ChangeBatch, parts: readonly Buffer[], watchId: bigint, mayShare: boolean): Buffer[] {
    // The header carries the last revision in this batch, since later changes have not been delivered yet.
    const { revision } = changes.at(-1)!;
    return parts.flatMap((events, i) => {
      writeFields(watchId, i < parts.length - 1);
      if (mayShare && events.length > copiedBytesMax) {
        const head = fields.take();
        return [this.#answers.frameStart(revision, [head, events]), head, events];
      }
      fields.raw(events);
      const { buffer, length } = this.#answers.frame(revision, fields.buffer, 0, fields.length);
      fields.clear();
      return copyForQueue(buffer.subarray(0, length));
    });
  }
}

interface EncodedBatch {
  /** The encoded events. There are several parts if they are large and the watch accepts fragments. */
  readonly parts: readonly Buffer[];
  /** The cached frames for watch ID 0. */
  frames: readonly Buffer[] | undefined;
}

function writeFields(watchId: bigint, isFragment: boolean): void {
  fields.int64(watchIdField, Number(watchId >> 32n), Number(watchId & 0xffffffffn));
  fields.boolean(fragmentField, isFragment);
}

/** Returns the encoder of events with these options. Equal options get the same function. */
export function partEncoderOf(options: EventOptions): PartEncoder {
  const kind = 2 * optionsKeyOf(options) + Number(options.isJson);
  const encode: PartEncoder = (changes) => eventsIn(changes, options);
  partEncoders[kind] ??= options.isJson ? jsonEncoderOf(encode) : encode;
  return partEncoders[kind];
}

function optionsKeyOf({ wantsPuts, wantsDeletes, wantsPrevious, allowsFragments }: EventOptions): number {
  return (
    Number(wantsPuts) |
    (Number(wantsDeletes) << 1) |
    (Number(wantsPrevious) << 2) |
    (Number(allowsFragments) << 3)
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
  if (state.type === "string") out.bytes(5, state.value);
  else out.text(5, `(${state.type})`);
  if (state.lease !== undefined) out.int64(6, state.lease.readUInt32BE(0), state.lease.readUInt32BE(4));
}

/** Shorter events are copied, so that their message needs only one write. */
const copiedBytesMax = 4_096;
const partEncoders: PartEncoder[] = [];
const events = new ProtobufWriter(65_536);
const fields = new ProtobufWriter(65_536);
const deleted = 1;
/** The protobuf field numbers of WatchResponse. */
const watchIdField = 2;
const fragmentField = 7;
const eventsField = 11;
