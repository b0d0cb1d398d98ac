import { limits } from "../../../base/limits.ts";
import type { FieldReader, FieldWriter } from "../../../peers/fields.ts";

/** A shard has two feeds: its keyspace events, and all changed keys for CLIENT TRACKING. */
export type FeedName = "keyspace-events" | "changed-keys";

export const feedFrames = {
  /** From the reader: a `FeedRequest` as JSON. */
  request: 1,
  /** The reply. Its one byte says whether the backlog has everything after `FeedRequest.after`. */
  start: 2,
  /** The revision up to which the feed is now complete, the age of the records in ms, and the records. */
  records: 3,
  /** A flush has found no keys. It has no revision, so it is not in the backlog. */
  emptyFlush: 4,
} as const;

export interface FeedRequest {
  readonly shard: number;
  /** The last revision that the reader has received. Without it, the feed begins `ageMs` ago. */
  readonly after: number | undefined;
  readonly ageMs: number;
  /** Whether the shard was created within `ageMs`, so that even the entries which a member has replayed are recent. */
  readonly isNewShard: boolean;
}

export interface FeedRecord {
  readonly revision: number;
  readonly db: number;
  /** Undefined if all keys have changed. */
  readonly key: Buffer | undefined;
  /** The name of the event, or for a changed key the NOLOOP client that has changed it, if any. */
  readonly label: string;
}

export function writeRecord(fields: FieldWriter, { revision, db, key, label }: FeedRecord): void {
  fields.u48(revision);
  fields.u8(db);
  fields.flag(key !== undefined);
  if (key !== undefined) fields.text(key);
  fields.text(label === "" ? noLabel : Buffer.from(label, "latin1"));
}

/** Throws CorruptFrameError if the record is invalid. Its key is a view of the frame. */
export function readRecord(fields: FieldReader): FeedRecord {
  return {
    revision: fields.u48(),
    db: fields.u8(),
    key: fields.flag() ? fields.text(limits.peerRelayBytesMax) : undefined,
    label: fields.text(limits.peerRelayBytesMax).toString("latin1"),
  };
}

const noLabel = Buffer.alloc(0);
