import { KvorumError } from "../../base/errors.ts";
import type { StreamId } from "../../base/stream-id.ts";
import type { StreamSink, StreamState, ValueSink } from "../../rdb/value.ts";

/** Separates the fields and values of a stream entry. It cannot occur in latin1 text. */
const separator = "\u0100";

/** Collects a list or a stream in memory. Throws `KvorumError` for a value of another type. */
export class Sequence implements ValueSink {
  /** The items of a list as latin1 text, or the contents of a stream's entries. */
  readonly items: string[] = [];
  readonly ids: StreamId[] = [];
  state: StreamState | undefined;
  readonly #kind: string;
  readonly #reserve: (bytes: number) => void;

  /** `reserve` receives the size of each element, and may throw. */
  constructor(kind: "list" | "stream", reserve: (bytes: number) => void) {
    this.#kind = kind;
    this.#reserve = reserve;
  }

  begin(kind: string): void {
    if (kind !== this.#kind) this.unknown();
  }

  item(bytes: Buffer, from: number, to: number): void {
    this.#reserve(to - from);
    this.items.push(bytes.toString("latin1", from, to));
  }

  stream(): StreamSink {
    this.begin("stream");
    return {
      entry: ({ id, texts }) => {
        // The separator makes each character take two bytes.
        this.#reserve(texts.reduce((sum, { length }) => sum + 2 * (length + 1), 0));
        this.ids.push(id);
        this.items.push(texts.map((text) => text.toString("latin1")).join(separator));
      },
      end: (state) => (this.state = state),
    };
  }

  unknown(): never {
    throw new KvorumError("ERR", "the key has another type");
  }

  field(): void {}
  value(): void {}
  member(): void {}
  end(): void {}
}

/** Returns the fields and values of an element of `Sequence.items`. */
export function textsOfEntry(item: string): Buffer[] {
  return item.split(separator).map((text) => Buffer.from(text, "latin1"));
}
