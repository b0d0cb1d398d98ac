import { Builder } from "./builder.ts";
import { Meter } from "./meter.ts";
import { endOf } from "./node.ts";
import { parseJson } from "./parse.ts";
import { Printer } from "./print.ts";

/** Returns the stored form of JSON text. Throws KvorumError if the text is invalid or exceeds a limit. */
export function encodeDocument(text: Buffer, from: number, to: number, meter: Meter = new Meter()): Buffer {
  const out = new Builder().reset(meter);
  parseJson(text, from, to, out);
  return out.bytes.subarray(0, out.length);
}

/**
 * Returns the compact text of the node at `at`, which has up to six times its size. With `prefixBytes`, it returns at
 * most that many bytes.
 */
export function documentText(
  bytes: Buffer,
  at: number,
  prefixBytes: number = Number.POSITIVE_INFINITY,
): Buffer {
  const out = new Printer();
  const size = endOf(bytes, at) - at;
  out.wantedBytes = prefixBytes;
  out.reserve(Math.min(size + (size >> 2), prefixBytes));
  out.value(bytes, at);
  return out.bytes.subarray(0, Math.min(out.length, prefixBytes));
}
