import { limits } from "../base/limits.ts";
import { type FieldReader, FieldWriter, FrameDamage } from "../peers/fields.ts";
import type { TopicKind } from "./contract.ts";
import type { SharedSetting } from "./shared-settings.ts";

/** What members tell each other about messages and subscribers. */
export interface RelayedWords {
  /** All counts of the sender follow: those from before are void. */
  begins(): void;
  /** How many clients of the sender have subscribed to a topic. `name` is latin1 text. */
  counts(kind: TopicKind, name: string, count: number): void;
  /** A client has changed a setting that holds at all members. */
  sets(setting: SharedSetting): void;
  /** A client of the sender has published a message. */
  publishes(kind: "channel" | "shard", channel: Buffer, message: Buffer): void;
}

const begin = 0;
const count = 1;
const publish = 2;
const set = 3;
const kinds: readonly TopicKind[] = ["channel", "pattern", "shard"];

/** Writes words one behind the other, for members that take relayed messages of format 1 (peers/hello.ts). */
export class WordWriter implements RelayedWords {
  readonly #fields = new FieldWriter();

  constructor() {
    this.#fields.begin(0);
  }

  get bytes(): number {
    return this.#fields.length;
  }

  begins(): void {
    this.#fields.u8(begin);
  }

  counts(kind: TopicKind, name: string, subscribers: number): void {
    this.#fields.u8(count);
    this.#fields.u8(kinds.indexOf(kind));
    this.#fields.text(Buffer.from(name, "latin1"));
    this.#fields.u32(subscribers);
  }

  sets({ name, value, setAtMs }: SharedSetting): void {
    this.#fields.u8(set);
    this.#fields.text(Buffer.from(name, "latin1"));
    this.#fields.text(Buffer.from(value, "latin1"));
    this.#fields.u48(setAtMs);
  }

  publishes(kind: "channel" | "shard", channel: Buffer, message: Buffer): void {
    this.#fields.u8(publish);
    this.#fields.u8(kinds.indexOf(kind));
    this.#fields.text(channel);
    this.#fields.text(message);
  }

  /** Returns what was written, and begins anew. */
  take(): Buffer {
    const [bytes] = this.#fields.parts();
    this.#fields.begin(0);
    return bytes!;
  }
}

const settingBytesMax = 256;

/** Reads the words of another member. Throws FrameDamage if they are not valid. */
export function readWords(fields: FieldReader, to: RelayedWords): void {
  while (fields.left > 0) {
    const word = fields.u8();
    if (word === begin) {
      to.begins();
      continue;
    }
    if (word === set) {
      const text = (): string => fields.text(settingBytesMax).toString("latin1");
      to.sets({ name: text(), value: text(), setAtMs: fields.u48() });
      continue;
    }
    const kind = kinds[fields.u8()];
    if (kind === undefined || word > publish) throw new FrameDamage(`an unknown word ${word}`);
    const name = fields.text(limits.elementBytesMax);
    if (word === count) to.counts(kind, name.toString("latin1"), fields.u32());
    else to.publishes(kind === "shard" ? "shard" : "channel", name, fields.text(limits.elementBytesMax));
  }
}
