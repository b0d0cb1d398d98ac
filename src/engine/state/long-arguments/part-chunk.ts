import { limits } from "../../../base/limits.ts";
import { readU32, readU48, writeU32, writeU48 } from "../../../base/numbers.ts";
import { refuseChunk } from "../chunk-fault.ts";
import type { LongArgument, LongArguments } from "./long-arguments.ts";

/** The size of a chunk's fixed header, which precedes the argument ID. See ../../snapshot/chunk.ts. */
const headBytes = 20;

/**
 * Yields snapshot chunks with the first `length` bytes of a large command argument that is split across log
 * entries and has only partly arrived. Those bytes never change, so they are not copied.
 */
export function* partChunks(
  kind: number,
  argument: LongArgument,
  length: number,
  deadline: number,
): Generator<readonly Buffer[]> {
  const { bytes, from, total } = argument;
  const id = Buffer.from(argument.id, "latin1");
  for (let offset = 0; offset < length; offset += limits.snapshotReadBytes) {
    const head = Buffer.alloc(headBytes);
    head[0] = kind;
    head[1] = id.length;
    writeU32(head, 2, from);
    writeU32(head, 6, total);
    writeU32(head, 10, offset);
    writeU48(head, 14, deadline);
    const end = Math.min(offset + limits.snapshotReadBytes, length);
    yield [head, id, bytes.subarray(from + offset, from + end)];
  }
}

/** Loads a snapshot chunk with the next part of a large argument. Throws KvorumError if it is corrupt. */
export function loadPart(longArguments: LongArguments, chunk: Buffer): void {
  const { id, from, total, offset, bytes } = readPart(chunk);
  if (!longArguments.add(id, from, total, offset, bytes)) refuseChunk(0, "parts of an argument are missing");
  longArguments.find(id)!.deadline = readU48(chunk, 14);
}

/** Parses a snapshot chunk with a part of a large argument. Throws KvorumError if it is corrupt. */
export function readPart(chunk: Buffer): {
  readonly id: string;
  readonly from: number;
  readonly total: number;
  readonly offset: number;
  readonly bytes: Buffer;
} {
  const bytesFrom = headBytes + (chunk[1] ?? 0);
  if (chunk.length <= bytesFrom) refuseChunk(0, "the chunk ends within its head");
  return {
    id: chunk.toString("latin1", headBytes, bytesFrom),
    from: readU32(chunk, 2),
    total: readU32(chunk, 6),
    offset: readU32(chunk, 10),
    bytes: chunk.subarray(bytesFrom),
  };
}
