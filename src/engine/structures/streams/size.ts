import { StreamId } from "../../../base/stream-id.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { slotBytes } from "../../storage/memory/size-classes.ts";
import { Span } from "../../storage/trees/item.ts";
import { Block } from "./block.ts";
import { Group, readFirstId } from "./group.ts";
import { idempotencyKeyBytes } from "./idempotent-ids.ts";
import { blocksPart } from "./rows.ts";
import { Stream } from "./stream.ts";

/**
 * An estimate of the bytes that a stream's rows would take if newly allocated; the actual slots differ
 * between members. Reads `samples` blocks and extrapolates.
 */
export function rowBytesOf(keyspace: Keyspace, handle: number, samples: number = defaultSamples): number {
  stream.openRecord(keyspace, handle);
  const { tree } = stream;
  const others = stream.rowsBefore(blocksPart);
  const blocks = tree.count - others;
  const otherBytes = others * bytesPerRow + idempotencyKeyBytes(stream);
  if (blocks === 0) return otherBytes;
  const sampled = Math.min(blocks - 1, samples);
  let bytes = 0;
  let isShortened = false;
  stream.firstBlock();
  for (let left = sampled; left > 0; left--, tree.leaf.forward(), tree.settle()) {
    bytes += blockBytes();
    isShortened ||= hasEmptiedEntry();
  }
  // Consumers delete from the first blocks, which are then not typical. Earlier engine versions never shorten a block.
  if (isShortened) {
    bytes = 0;
    for (let i = 0; i < sampled; i++) {
      tree.seekRank(others + Math.floor(((i + 0.5) * (blocks - 1)) / sampled));
      tree.settle();
      bytes += blockBytes();
    }
  }
  const full = sampled === 0 ? 0 : Math.round((bytes / sampled) * (blocks - 1));
  stream.lastBlock();
  return full + blockBytes() + otherBytes;
}

/**
 * Estimates how many entries of the stream in argument `keyAt` are new to the group in argument `groupAt`.
 * Returns the stream's length if the group or its lag is unknown.
 */
export function undeliveredAt(keyspace: Keyspace, args: Arguments, keyAt: number, groupAt?: number): number {
  const { bytes, start, end } = args;
  if (!stream.openRecord(keyspace, keyspace.peek(bytes, start[keyAt]!, end[keyAt]!))) return 0;
  const { length } = stream.metadata;
  if (length === 0 || groupAt === undefined) return length;
  if (!group.find(stream, groupName.set(bytes, start[groupAt]!, end[groupAt]!))) return length;
  if (stream.metadata.lastId.compare(group.lastId) <= 0) return 0;
  // ENTRIESREAD can make the lag wrong.
  const lag = Number(group.lag(stream, readFirstId(stream, firstId)) ?? 0);
  return lag > 0 ? lag : length;
}

/** Whether the open block has a deleted entry whose fields were freed. */
function hasEmptiedEntry(): boolean {
  if (block.deleted === 0) return false;
  for (block.first(); block.fields > 0;) if (!block.next()) return false;
  return true;
}

function blockBytes(): number {
  block.open(stream.tree.leaf);
  // A growing block is allocated an eighth more than it needs and fills part of that, so add a sixteenth.
  return slotBytes(block.size + (block.size >> 4) + blockOverheadBytes);
}

/** An upper bound for the rows of a pending entry in the indexes of its group and its consumer. */
export const pendingEntryBytes = 128;
/** The overhead of a block: its node, its row, and the inner item that points to it. */
const blockOverheadBytes = 60;
/** Estimated bytes per row other than a block: the average of a pending entry's two rows. */
export const bytesPerRow = 40;
/** The number of blocks that MEMORY USAGE samples, as in Redis. */
const defaultSamples = 5;

const stream: Stream = new Stream();
const block: Block = new Block();
const group: Group = new Group();
const groupName: Span = new Span();
const firstId: StreamId = new StreamId();
