import type { Meter } from "../../base/meter.ts";
import { QUESTION_MARK } from "../characters.ts";
import { parsePath } from "./parse-path.ts";
import type { Path } from "./path.ts";

interface Entry {
  readonly text: Buffer;
  readonly path: Path;
  readonly steps: number;
}

/** Recently used short paths, by the hash of their text. Applications repeat a few paths, and parsing costs as much as a read. */
const entries: (Entry | undefined)[] = Array.from({ length: 1_024 });
const cachedBytesMax = 128;

/** Like `parsePath`, with the same step count, but usually faster. */
export function cachedPath(bytes: Buffer, from: number, to: number, meter: Meter): Path {
  if (to - from > cachedBytesMax) return parsePath(bytes, from, to, meter);
  let hash = 0;
  for (let i = from; i < to; i++) hash = Math.imul(hash + bytes[i]!, 0x9e3779b1);
  const entry = entries[hash >>> 22];
  // Near the limit, parse again: a member without this entry would stop within the path, at a lower count.
  if (
    entry !== undefined &&
    isText(entry.text, bytes, from, to) &&
    meter.steps + entry.steps <= meter.limits.steps
  ) {
    meter.spend(entry.steps);
    return entry.path;
  }
  const before = meter.steps;
  const path = parsePath(bytes, from, to, meter);
  const text = Buffer.allocUnsafeSlow(to - from);
  bytes.copy(text, 0, from, to);
  // The literals of a filter would keep pooled buffers alive.
  if (!text.includes(QUESTION_MARK)) entries[hash >>> 22] = { text, path, steps: meter.steps - before };
  return path;
}

function isText(text: Buffer, bytes: Buffer, from: number, to: number): boolean {
  if (text.length !== to - from) return false;
  for (let i = 0; i < text.length; i++) if (text[i] !== bytes[from + i]) return false;
  return true;
}
