import { viewOf } from "../base/words.ts";
import type { ReplyWriter } from "./reply-writer.ts";

/** A key's value and metadata at one revision. */
export interface KeyState {
  readonly value: Buffer;
  /** The key's data type. `value` is a string, the text of a JSON document, or empty for any other type. */
  readonly type: string;
  readonly created: number;
  readonly modified: number;
  readonly version: number;
  /** ID of the lease that the key is attached to, as 8 big-endian bytes. */
  readonly lease: Buffer | undefined;
}

/**
 * Writes a key's state as an array of type, value, create revision, modify revision, version and lease ID (0
 * for none). Writes null if `state` is undefined.
 */
export function writeKeyState(out: ReplyWriter, state: KeyState | undefined): void {
  if (state === undefined) {
    out.nullArray();
    return;
  }
  const { type, value } = state;
  writeKeyStateFromRange(out, type, { bytes: value, from: 0, to: value.length }, state);
}

/** Like `writeKeyState`, for a value that is a range of a larger buffer. */
export function writeKeyStateFromRange(
  out: ReplyWriter,
  type: string,
  value: { readonly bytes: Buffer; readonly from: number; readonly to: number; readonly view?: DataView },
  { created, modified, version, lease }: Omit<KeyState, "type" | "value">,
): void {
  out.array(6);
  out.bulkText(type);
  out.bulk(value.bytes, value.from, value.to, value.view);
  out.integer(created);
  out.integer(modified);
  out.integer(version);
  if (lease === undefined) out.integer(0);
  else out.bigInteger(viewOf(lease).getBigInt64(0));
}
