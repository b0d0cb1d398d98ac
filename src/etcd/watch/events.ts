import { limits } from "../../base/limits.ts";
import { ProtobufWriter } from "../../base/protobuf.ts";
import type { KeyChange, KeyState } from "../../engine/state/history/change-reader.ts";
import type { ChangeBatch } from "../../watches/contract.ts";
import type { Answers } from "../calls/answers.ts";

/** Which changes a watch wants, and how. */
export interface Wishes {
  readonly wantsPuts: boolean;
  readonly wantsDeletes: boolean;
  /** With the key as it was before. */
  readonly wantsPrevious: boolean;
  /** A long message may come in parts. */
  readonly takesParts: boolean;
}

/**
 * Turns changes into messages for watches. Ten thousand watches of one prefix get the same batch, so what is made of it is kept
 * with it: the events for each kind of wishes, and the whole message for watches with the number 0, which most clients have.
 */
export class WatchEvents {
  readonly #answers: Answers;
  readonly #made = new WeakMap<ChangeBatch, Made[]>();

  constructor(answers: Answers) {
    this.#answers = answers;
  }

  /** The messages, each in its frame, for a watch. There are none if it wants none of the changes. */
  framesOf(batch: ChangeBatch, watchId: bigint, wishes: Wishes): readonly Buffer[] {
    const kind = kindOf(wishes);
    let kinds = this.#made.get(batch);
    if (kinds === undefined) {
      kinds = [];
      this.#made.set(batch, kinds);
    }
    kinds[kind] ??= { parts: eventsIn(batch, wishes), frames: undefined };
    const made = kinds[kind];
    if (watchId !== 0n) return this.#frames(batch, made.parts, watchId);
    made.frames ??= this.#frames(batch, made.parts, 0n);
    return made.frames;
  }

  #frames({ changes }: ChangeBatch, parts: readonly Buffer[], watchId: bigint): Buffer[] {
    // The last revision that the message has: what came after it is still to be told.
    const { revision } = changes.at(-1)!;
    return parts.map((events, i) => {
      fields.int64(watchIdField, Number(watchId >> 32n), Number(watchId & 0xffffffffn));
      fields.boolean(fragmentField, i < parts.length - 1);
      fields.raw(events);
      const { buffer, length } = this.#answers.frame(revision, fields.buffer, 0, fields.length);
      fields.clear();
      return Buffer.from(buffer.subarray(0, length));
    });
  }
}

interface Made {
  /** Events as they stand in a message; several parts if the client takes them and they are long. */
  readonly parts: readonly Buffer[];
  /** The messages for watches with the number 0. */
  frames: readonly Buffer[] | undefined;
}

function kindOf({ wantsPuts, wantsDeletes, wantsPrevious, takesParts }: Wishes): number {
  return (
    Number(wantsPuts) | (Number(wantsDeletes) << 1) | (Number(wantsPrevious) << 2) | (Number(takesParts) << 3)
  );
}

function eventsIn({ changes }: ChangeBatch, wishes: Wishes): Buffer[] {
  const parts: Buffer[] = [];
  for (const change of changes) {
    if (change.state === undefined ? !wishes.wantsDeletes : !wishes.wantsPuts) continue;
    const before = events.length;
    writeEvent(change, wishes.wantsPrevious);
    if (!wishes.takesParts || before === 0 || events.length <= limits.etcdRequestBytesMax) continue;
    // The event that was one too many begins the next part.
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

const events = new ProtobufWriter(65_536);
const fields = new ProtobufWriter(65_536);
const deleted = 1;
/** Fields of a WatchResponse. */
const watchIdField = 2;
const fragmentField = 7;
const eventsField = 11;
