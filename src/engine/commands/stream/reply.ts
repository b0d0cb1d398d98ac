import type { StreamId } from "../../../base/stream-id.ts";
import { unsigned } from "../../../base/stream-id.ts";
import { viewOf } from "../../../base/words.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { writeNumber, writeText } from "../../../protocol/text-bytes.ts";
import { type Block, EntryText } from "../../structures/streams/block.ts";

/** Writes an id as a bulk string: `ms-sequence`. */
export function replyId(out: ReplyWriter, id: StreamId): void {
  let end = writeHalf(0, id.msHigh, id.msLow);
  text[end++] = dash;
  end = writeHalf(end, id.high, id.low);
  out.bulk(text, 0, end, textView);
}

function writeHalf(at: number, high: number, low: number): number {
  const value = high === 0 ? low >>> 0 : unsigned(high, low);
  return typeof value === "number" ? writeNumber(text, at, value) : at + writeText(text, at, String(value));
}

/**
 * Writes an entry with its fields and values, and returns its approximate size in bytes. The size is computed
 * even if `out` discards the reply, so that all cluster members count the same work for a write.
 * The caller adds `extra` more elements to the entry's array.
 */
export function replyEntry(out: ReplyWriter, block: Block, extra: number = 0): number {
  let bytes = bytesAround;
  out.array(2 + extra);
  replyId(out, block.id);
  out.array(2 * block.fields);
  for (let left = block.fields; left > 0; left--) {
    block.readField(part);
    out.bulk(part.bytes, part.from, part.to, part.view);
    bytes += bytesAround + part.length;
    block.readValue(part);
    out.bulk(part.bytes, part.from, part.to, part.view);
    bytes += part.length;
  }
  return bytes;
}

/** The estimated bytes of RESP framing per entry, and per field-value pair. */
const bytesAround = 16;

const dash = 45;
/** A scratch buffer for formatting an ID, which is two numbers of up to 20 digits. */
const text: Buffer = Buffer.alloc(48);
const textView: DataView = viewOf(text);
const part: EntryText = new EntryText();
