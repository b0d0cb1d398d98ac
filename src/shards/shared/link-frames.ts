import { CorruptFrameError, FieldReader } from "../../peers/fields.ts";
import { type RelayRecords, readRelayRecords } from "../../pubsub/relay-records.ts";

/** The tunnel service for Pub/Sub between shards. */
export const pubsubService = "pubsub";

/** The types of the frames between a member and its gateway in another shard. */
export const linkFrames = {
  /** Pub/Sub records (`RelayRecords`). */
  records: 1,
  /** Records that waited for a connection, after their age in ms. */
  delayed: 2,
  /** Asks for a `pong`. The payload is the number of the shard that the gateway must belong to. */
  ping: 3,
  pong: 4,
  /** Asks for a `receipt` once the shard has delivered the earlier messages. */
  receiptRequest: 5,
  receipt: 6,
} as const;

export function encodeNumber(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32LE(value);
  return bytes;
}

/**
 * Parses a frame. `read` reads its first fields, and returns the handlers for the records that follow them.
 * Returns false if the payload is invalid.
 */
export function readFrame(payload: Buffer, read: (fields: FieldReader) => Partial<RelayRecords>): boolean {
  const fields = new FieldReader();
  fields.begin(payload, 0, payload.length);
  try {
    readRelayRecords(fields, { ...ignored, ...read(fields) });
    return true;
  } catch (error) {
    if (error instanceof CorruptFrameError) return false;
    throw error;
  }
}

const ignored: RelayRecords = {
  begins() {},
  counts() {},
  publishes() {},
  marks() {},
  requestsReceipt() {},
  confirms() {},
};
