import { workedMs } from "../support/engine/work.ts";
import { times } from "./values.ts";

/** The result of `probeMs` on the 2 GHz Xeon for which the time bounds of these tests are given. */
const referenceMs = 60;
const bytes = Uint8Array.from({ length: 1 << 16 }, (_, i) => i % 251);

/** Measures how many times slower than the reference machine this one currently is. A faster one counts as 1. */
export function slowness(): number {
  const medianMs = times(7, probeMs).sort((a, b) => a - b)[3]!;
  return Math.max(1, medianMs / referenceMs);
}

/** Returns the CPU time of a fixed workload. It uses no code of kvorum, so a regression cannot raise the bounds. */
function probeMs(): number {
  const startMs = workedMs();
  for (let round = 0; round < 32; round++) bytes[round] = digest(0, bytes.length);
  return workedMs() - startMs;
}

function digest(from: number, to: number): number {
  const middle = (from + to) >> 1;
  return middle === from ? bytes[from]! : (31 * digest(from, middle) + digest(middle, to)) & 0xffff;
}
