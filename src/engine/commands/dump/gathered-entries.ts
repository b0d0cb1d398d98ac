import { StreamId, streamIdBytes } from "../../../base/stream-id.ts";
import { copyBytes, viewOf } from "../../../base/words.ts";
import type { NewEntry } from "../../../rdb/packed/stream-node.ts";
import type { StreamEntry } from "../../../rdb/value.ts";
import { Span } from "../../storage/trees/item.ts";
import { GatheredMembers } from "../set/gathered-members.ts";

/**
 * The entries of a stream that RESTORE has decoded, packed outside the JavaScript heap:
 *
 *     ID | u32 number of strings | (u32 length | bytes)…
 */
export class GatheredEntries {
  readonly #packed = new GatheredMembers();
  readonly #span = new Span();
  readonly #id = new StreamId();
  #buffer: Buffer = Buffer.allocUnsafeSlow(1_024);
  #view: DataView = viewOf(this.#buffer);
  #start = new Int32Array(0);
  #end = new Int32Array(0);

  get count(): number {
    return this.#packed.count;
  }

  add({ id, texts }: StreamEntry): void {
    const size = texts.reduce((sum, { length }) => sum + 4 + length, streamIdBytes + 4);
    if (size > this.#buffer.length) {
      this.#buffer = Buffer.allocUnsafeSlow(size);
      this.#view = viewOf(this.#buffer);
    }
    id.write(this.#view, 0);
    this.#view.setUint32(streamIdBytes, texts.length);
    let at = streamIdBytes + 4;
    for (const text of texts) {
      this.#view.setUint32(at, text.length);
      copyBytes(text, 0, text.length, this.#buffer, at + 4);
      at += 4 + text.length;
    }
    this.#packed.add(this.#span.set(this.#buffer, 0, size, this.#view));
  }

  /** Returns the entry at `index`. It is valid until the next call. */
  read(index: number): NewEntry {
    const { bytes, view, from } = this.#packed.read(index, this.#span);
    const count = view.getUint32(from + streamIdBytes);
    if (count > this.#start.length) [this.#start, this.#end] = [new Int32Array(count), new Int32Array(count)];
    const [start, end] = [this.#start, this.#end];
    for (let i = 0, at = from + streamIdBytes + 4; i < count; at = end[i++]!) {
      start[i] = at + 4;
      end[i] = at + 4 + view.getUint32(at);
    }
    return { id: this.#id.read(view, from), texts: { bytes, start, end }, first: 0, fields: count / 2 };
  }
}
