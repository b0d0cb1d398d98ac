import { entryKinds } from "../../../src/log/entry.ts";
import type { Entry } from "../../../src/raft/types.ts";
import { entry } from "./harness.ts";

/** Returns a payload of zeros, except for the given bytes. */
export function sparse(length: number, ...bytes: readonly (readonly [at: number, byte: number])[]): Buffer {
  const payload = Buffer.alloc(length);
  for (const [at, byte] of bytes) payload[at] = byte;
  return payload;
}

/**
 * Payloads that are hard to distinguish from the damage of a crash or a flipped bit: empty, all zeros, a
 * single set bit, only the record marker byte, and lengths near a sector boundary.
 */
export const hardPayloads: readonly Buffer[] = [
  sparse(0),
  sparse(1),
  sparse(63),
  sparse(64),
  Buffer.from([0xa7]),
  sparse(447),
  sparse(448),
  sparse(600),
  sparse(600, [300, 1]),
  sparse(1100, [600, 128], [700, 1]),
  Buffer.alloc(700, 0xa7),
  Buffer.alloc(900, "text"),
];

/** Creates one entry per payload, starting at `index`. */
export function entriesOf(payloads: readonly Buffer[], index = 1, term = 1): Entry[] {
  return payloads.map((payload, i) => {
    const kind = payload.length === 0 ? entryKinds.noop : entryKinds.commands;
    return entry(index + i, term, payload, kind);
  });
}
