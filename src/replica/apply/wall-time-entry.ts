import { batchHeaderBytes } from "../../engine/executor/batch.ts";

/**
 * Encodes the payload of an entry that sets the offset between cluster time and wall time, which absolute expiry
 * times (EXPIREAT) follow. Layout, by byte offset:
 *
 *     0   f64   cluster time of the entry, at the same offset as in a batch of commands
 *     8   f64   wall time minus cluster time from this entry on, in whole ms
 */
export function encodeWallTimeEntry(timeMs: number, wallAheadMs: number): Buffer {
  const payload = Buffer.alloc(batchHeaderBytes + 8);
  payload.writeDoubleLE(timeMs, 0);
  payload.writeDoubleLE(wallAheadMs, batchHeaderBytes);
  return payload;
}

export function decodeWallAhead(payload: Buffer): number {
  return payload.readDoubleLE(batchHeaderBytes);
}
