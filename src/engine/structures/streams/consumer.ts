import { viewOf } from "../../../base/words.ts";
import { Span } from "../../storage/trees/item.ts";
import { takeNumber } from "./group.ts";
import type { Stream } from "./stream.ts";

/**
 * A consumer of a group. One object reads one consumer after another. Its row is:
 *
 *     0  u32  number of the consumer
 *     4  f64  cluster time of its last attempt to get entries
 *    12  f64  cluster time when it last got one; -1: never
 */
export class Consumer {
  number = 0;
  seenAt = 0;
  activeAt: number = never;
  readonly name: Span = new Span();

  /** Finds the consumer with a name in the group with a number. Returns false if there is none. */
  find(stream: Stream, group: number, name: Span): boolean {
    if (!stream.seek(-group, name)) return false;
    this.read(stream);
    return true;
  }

  /** Reads the current row of a stream, which is that of a consumer. */
  read({ tree }: Stream): void {
    const { leaf } = tree;
    leaf.readKey(leaf.at, this.name);
    leaf.readValue(leaf.at, row);
    this.number = row.view.getUint32(row.from, true);
    this.seenAt = row.view.getFloat64(row.from + 4, true);
    this.activeAt = row.view.getFloat64(row.from + 12, true);
  }

  /**
   * Adds a consumer with a new name. The caller has called `Stream.touch`, and calls `Stream.save`
   * afterwards.
   */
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
