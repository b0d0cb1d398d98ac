import type { Meter } from "../base/meter.ts";
import { stepsPerNameByte, stepsPerSkip } from "./costs.ts";

/**
 * The stored form of a JSON value, called a node. It is identified by its offset in a buffer, and begins with a tag:
 *
 *     tag           then                            value
 *     0x00 + n      n bytes                         a plain string of up to 127 bytes
 *     0x80 + n      n bytes                         an integer, as text
 *     0xa0 + n      n bytes                         a double, as its shortest text
 *     0xc0 to 0xc2                                  null, false, true
 *     0xd0 + form   u8 size, payload                a payload of up to 255 bytes
 *     0xe0 + form   u32 size, [u32 count], payload  a longer one. Only arrays and objects have the count
 *
 * A string is unescaped UTF-8. The payload of an array is its elements, and that of an object is alternating names and
 * values. Every node has the shortest possible header, so a value has only one stored form.
 */
export const tags = {
  integer: 0x80,
  double: 0xa0,
  null: 0xc0,
  false: 0xc1,
  true: 0xc2,
  short: 0xd0,
  long: 0xe0,
} as const;

/** The kinds of node that have a size. A plain string has no character that JSON text must escape. */
export const forms = { plainString: 0, escapedString: 1, array: 2, object: 3 } as const;
export type Form = (typeof forms)[keyof typeof forms];

export const shortBytesMax = 255;

/** The type of a value, as JSON.TYPE names it. "number" is a double. */
export type NodeType = "null" | "boolean" | "integer" | "number" | "string" | "array" | "object";

const typesByTag: readonly NodeType[] = Array.from({ length: 256 }, (_, tag) => {
  if (tag < tags.integer) return "string";
  if (tag < tags.null) return tag < tags.double ? "integer" : "number";
  if (tag < tags.short) return tag === tags.null ? "null" : "boolean";
  return (["string", "string", "array", "object"] as const)[tag & 3]!;
});

export function typeAt(bytes: Buffer, at: number): NodeType {
  return typesByTag[bytes[at]!]!;
}

/** The form of a string, array or object. */
export function formAt(bytes: Buffer, at: number): Form {
  const tag = bytes[at]!;
  return tag < tags.integer ? forms.plainString : ((tag & 3) as Form);
}

export function isContainer(bytes: Buffer, at: number): boolean {
  const tag = bytes[at]!;
  return tag >= tags.short && (tag & 3) >= forms.array;
}

export function isNumber(bytes: Buffer, at: number): boolean {
  const tag = bytes[at]!;
  return tag >= tags.integer && tag < tags.null;
}

/** The size of the header of a node with a payload of `size` bytes. */
export function headerBytesOf(form: Form, size: number): number {
  if (size > shortBytesMax) return form >= forms.array ? 9 : 5;
  return form === forms.plainString && size < tags.integer ? 1 : 2;
}

/** The offset of a node's payload: its text, or its first child. */
export function payloadOf(bytes: Buffer, at: number): number {
  const tag = bytes[at]!;
  if (tag < tags.short) return at + 1;
  if (tag < tags.long) return at + 2;
  return at + ((tag & 3) >= forms.array ? 9 : 5);
}

/** The offset after a node, where its next sibling begins. */
export function endOf(bytes: Buffer, at: number): number {
  const tag = bytes[at]!;
  if (tag < tags.integer) return at + 1 + tag;
  if (tag < tags.short) return at + 1 + (tag < tags.null ? tag & 31 : 0);
  return payloadOf(bytes, at) + (tag < tags.long ? bytes[at + 1]! : readSize(bytes, at + 1));
}

/** The number of elements of an array, or of members of an object. */
export function countOf(bytes: Buffer, at: number, meter: Meter): number {
  if (bytes[at]! >= tags.long) return readSize(bytes, at + 5);
  let children = 0;
  for (let child = at + 2, end = endOf(bytes, at); child < end; child = endOf(bytes, child)) children++;
  meter.spend(children * stepsPerSkip);
  return formAt(bytes, at) === forms.object ? children >> 1 : children;
}

/** The offset after `count` siblings that begin at `at`. */
export function skip(bytes: Buffer, at: number, count: number, meter: Meter): number {
  meter.spend(count * stepsPerSkip);
  let next = at;
  for (let left = count; left > 0; left--) next = endOf(bytes, next);
  return next;
}

/** Returns the value of a member of the object at `at`, or -1. `name` has one character per byte. */
export function findMember(bytes: Buffer, at: number, name: string, meter: Meter): number {
  const { length } = name;
  const end = endOf(bytes, at);
  let steps = 0;
  let found = -1;
  for (let key = payloadOf(bytes, at); key < end && found < 0;) {
    const tag = bytes[key]!;
    const value = tag < tags.integer ? key + 1 + tag : endOf(bytes, key);
    steps += 2 * stepsPerSkip;
    if (tag < tags.integer ? tag === length : value - payloadOf(bytes, key) === length) {
      // Names often share a prefix, so compare from the end.
      let left = length;
      while (left > 0 && bytes[value - length + left - 1] === name.charCodeAt(left - 1)) left--;
      steps += (length - left) * stepsPerNameByte;
      if (left === 0) found = value;
    }
    key = endOf(bytes, value);
  }
  meter.spend(steps);
  return found;
}

/** The deepest nesting of arrays and objects among the siblings in [from, to); 0 if there are none. */
export function depthOf(bytes: Buffer, from: number, to: number, meter: Meter): number {
  let depth = 0;
  let count = 0;
  for (let at = from; at < to; at = endOf(bytes, at), count++)
    if (isContainer(bytes, at))
      depth = Math.max(depth, 1 + depthOf(bytes, payloadOf(bytes, at), endOf(bytes, at), meter));
  meter.spend(2 * count * stepsPerSkip);
  return depth;
}

function readSize(bytes: Buffer, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}
