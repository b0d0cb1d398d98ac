import { Meter } from "../base/meter.ts";
import { readU32, writeU32 } from "../base/numbers.ts";
import { Builder } from "./builder.ts";
import { endOf } from "./node.ts";
import { parseJson } from "./parse.ts";
import { Printer, textBytesOf } from "./print.ts";

/**
 * A document is the size of its compact text as a u32, followed by its root node (node.ts). The text can be six times as
 * large as the node, so its size is limited too, and is known without printing it.
 */
export const documentHeadBytes = 4;

/** Returns the document for JSON text. Throws KvorumError if the text is invalid or exceeds a limit. */
export function encodeDocument(text: Buffer, from: number, to: number, meter: Meter = new Meter()): Buffer {
  const out = new Builder().reset(meter);
  out.extend(documentHeadBytes);
  const root = parseJson(text, from, to, out);
  return completeDocument(out.bytes, root, meter);
}

/** Writes the header before the node at `root`, and returns both. Throws KvorumError if the text is too large. */
export function completeDocument(bytes: Buffer, root: number, meter: Meter): Buffer {
  const end = endOf(bytes, root);
  const textBytes = textBytesOf(bytes, root, end, meter) - 1;
  meter.checkDocument(textBytes);
  setTextBytes(bytes, root - documentHeadBytes, textBytes);
  return bytes.subarray(root - documentHeadBytes, end);
}

/** The size of the compact text of the document at `at`. */
export function textBytesAt(bytes: Buffer, at: number): number {
  return readU32(bytes, at);
}

export function setTextBytes(bytes: Buffer, at: number, textBytes: number): void {
  writeU32(bytes, at, textBytes);
}

/** Returns the compact text of the document at `at`, or at most its first `prefixBytes`. */
export function documentText(
  bytes: Buffer,
  at: number,
  prefixBytes: number = Number.POSITIVE_INFINITY,
): Buffer {
  const out = new Printer();
  out.wantedBytes = prefixBytes;
  out.reserve(Math.min(textBytesAt(bytes, at), prefixBytes));
  out.value(bytes, at + documentHeadBytes);
  return out.bytes.subarray(0, Math.min(out.length, prefixBytes));
}
