import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { placeBytes } from "../../storage/memory/size-classes.ts";
import { Block } from "./block.ts";
import { blocksPart } from "./rows.ts";
import { Stream } from "./stream.ts";

/**
 * Bytes of a stream's rows, as new ones would take on the average: the places that they have differ between members. Looks at a few
 * blocks, and takes the others to be like them.
 */
export function rowBytesOf(keyspace: Keyspace, handle: number): number {
  stream.openRecord(keyspace, handle);
  const { tree } = stream;
  const others = stream.rowsBefore(blocksPart);
  const blocks = tree.count - others;
  if (blocks === 0) return others * bytesPerRow;
  const looked = Math.min(blocks - 1, samples);
  let bytes = 0;
  stream.firstBlock();
  for (let left = looked; left > 0; left--, tree.leaf.forward(), tree.settle()) bytes += blockBytes();
  const full = looked === 0 ? 0 : Math.round((bytes / looked) * (blocks - 1));
  stream.lastBlock();
  return full + blockBytes() + others * bytesPerRow;
}

function blockBytes(): number {
  block.open(stream.tree.leaf);
  // A block that grows has an eighth to spare, most of which it uses.
  return placeBytes(block.size + (block.size >> 4) + bytesAround);
}

/** Bytes of the node and of the row around a block, and of the row that leads to it. */
const bytesAround = 60;
/** What a pending entry takes in its group and with its consumer, the half of it. */
const bytesPerRow = 40;
/** MEMORY USAGE weighs so many blocks of entries, as Redis does, and takes the others to be alike. */
const samples = 5;

const stream: Stream = new Stream();
const block: Block = new Block();
