import { viewOf } from "../../../base/words.ts";
import { Span } from "../../storage/trees/item.ts";
import { takeNumber } from "./group.ts";
import type { Stream } from "./stream.ts";

/**
 * A reusable view of one consumer of a consumer group. The layout of its row's value:
 *
 *     0  u32  internal number of the consumer (rows.ts)
 *     4  f64  cluster time of its last attempt to read entries
 *    12  f64  cluster time when it last received an entry; -1 if never
 */
export class Consumer {
  number = 0;
  seenAt = 0;
  activeAt: number = never;
  readonly name: Span = new Span();

  /** Loads the consumer `name` of the group numbered `group`. Returns false if there is none. */
  find(stream: Stream, group: number, name: Span): boolean {
    if (!stream.seek(-group, name)) return false;
    this.read(stream);
    return true;
  }

  /** Loads the consumer from the row at the stream's cursor. */
  read({ tree }: Stream): void {
    const { leaf } = tree;
    leaf.readKey(leaf.at, this.name);
    leaf.readValue(leaf.at, row);
    this.number = row.view.getUint32(row.from, true);
    this.seenAt = row.view.getFloat64(row.from + 4, true);
    this.activeAt = row.view.getFloat64(row.from + 12, true);
  }

  /** Adds a consumer whose name is not in use. Call `Stream.touch` before and `Stream.save` afterwards. */
  add(stream: Stream, group: number, name: Span, now: number): void {
    this.number = takeNumber(stream, name);
    this.seenAt = now;
    this.activeAt = never;
    this.write(stream, group, name);
  }

  /** Writes the row of the consumer with this name. */
  write(stream: Stream, group: number, name: Span): void {
    view.setUint32(0, this.number, true);
    view.setFloat64(4, this.seenAt, true);
    view.setFloat64(12, this.activeAt, true);
    stream.write(stream.seek(-group, name), written);
  }
}

/** The `activeAt` of a consumer that has not received an entry yet. */
export const never = -1;

const row: Span = new Span();
const bytes: Buffer = Buffer.alloc(20);
const view: DataView = viewOf(bytes);
const written: Span = new Span().set(bytes, 0, bytes.length, view);
