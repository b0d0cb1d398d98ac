import { KvorumError } from "../base/errors.ts";
import { readU32, writeU32 } from "../base/numbers.ts";

/**
 * The engine version that introduces each change. A change needs one if members of two releases would
 * otherwise reach different states or replies from the same log, or could not read each other's snapshots.
 *
 * A cluster keeps its version until all members know a higher one; then the leader raises it permanently with
 * a log entry. Code therefore checks `state.version >= broughtBy.something`, and keeps the old behaviour for
 * rolling upgrades.
 */
export const broughtBy = {
  /** Keys with EXAT or EXPIREAT follow corrections of wall time: deadline.ts. Snapshots have format 3. */
  calendarDeadlines: 2,
  /** A transaction that takes too much work is undone and fails with an error. See `Executor.transaction`. */
  boundedTransactions: 3,
  /** Hashes, lists, sets and sorted sets, with their commands. */
  collections: 4,
  /** The history of keys, and what is built on it. Snapshots have format 5. */
  history: 5,
  /** Values of up to limits.valueBytesMax, which come in parts. Snapshots have format 6. */
  longArguments: 6,
  /** Streams, scripts, and commands that wait for an element. Snapshots have format 7. */
  applications: 7,
  /** Limits on the stack and memory of scripts and on the work of etcd transactions; state checks. Release 0.2.0. */
  containment: 8,
} as const;

/** The highest version that this program knows. */
export const engineVersionMax: number = Math.max(...Object.values(broughtBy));

const payloadBytes = 4;

/** The payload of an entry that raises the version: u32, little endian. */
export function encodeEngineVersion(version: number): Buffer {
  const payload = Buffer.alloc(payloadBytes);
  writeU32(payload, 0, version);
  return payload;
}

/** Reads the payload of an entry that raises the version. Throws KvorumError if its length is wrong. */
export function decodeEngineVersion(payload: Buffer): number {
  if (payload.length === payloadBytes) return readU32(payload, 0);
  throw new KvorumError("ERR", `an entry with an engine version of ${payload.length} bytes`);
}
