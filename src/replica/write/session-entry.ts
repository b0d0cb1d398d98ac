import { batchHeaderBytes } from "../../engine/executor/batch.ts";

/**
 * The payload of an entry that opens the session that deduplicates a node's batches. Layout, by byte offset:
 *
 *     0   f64   timestamp of the entry, at the same offset as in a batch of commands
 *     8   u32   idle timeout of the session, in ms
 *     12  …     label of the session: `nodeId:incarnation:boot`, in UTF-8
 */
export interface SessionEntry {
  readonly ttlMs: number;
  readonly label: string;
}

const labelAt = batchHeaderBytes + 4;

/** Encodes the payload with a time of 0. The time is written when the entry is proposed. */
export function encodeSessionEntry({ ttlMs, label }: SessionEntry): Buffer {
  const payload = Buffer.alloc(labelAt + Buffer.byteLength(label));
  payload.writeUInt32LE(ttlMs, batchHeaderBytes);
  payload.write(label, labelAt);
  return payload;
}

export function decodeSessionEntry(payload: Buffer): SessionEntry {
  return { ttlMs: payload.readUInt32LE(batchHeaderBytes), label: payload.toString("utf8", labelAt) };
}
