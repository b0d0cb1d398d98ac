import { KvorumError } from "../../base/errors.ts";
import { readU32, writeU32 } from "../../base/numbers.ts";
import { crc32 } from "../../platform/crc32.ts";

/**
 * Size of a frame header in bytes. A snapshot file is a sequence of frames:
 *
 *     header   snapshot metadata, as JSON
 *     data …   chunks of engine data
 *     end      number of bytes before this frame
 *
 * Layout of a frame (byte offset, type, content):
 *
 *      0  u32  CRC-32 of the rest of the frame
 *      4  u32  payload length
 *      8  u32  frame number, counting from 0 for the header
 *     12  u32  salt: 0 in the header frame, else that frame's CRC, to detect frames of another file
 *     16  u8   kind
 *     17  zeros
 *     20  payload
 */
export const frameHeadBytes = 20;

export const frameKinds = { header: 1, data: 2, end: 3 } as const;
export type FrameKind = (typeof frameKinds)[keyof typeof frameKinds];

/**
 * Writes a frame header except for its checksum field. Returns the header's CRC, which is the seed for the
 * payload's CRC.
 */
export function beginFrameHead(
  head: Buffer,
  kind: FrameKind,
  number: number,
  salt: number,
  payloadLength: number,
): number {
  head.fill(0);
  writeU32(head, 4, payloadLength);
  writeU32(head, 8, number);
  writeU32(head, 12, salt);
  head[16] = kind;
  return crc32(head, 4, frameHeadBytes);
}

/** Reads the payload length from a frame header. */
export function payloadLengthOf(head: Uint8Array): number {
  return readU32(head, 4);
}

/**
 * Returns the reason why a frame is invalid, or "" if it is valid. `crc` is the checksum computed from its
 * bytes.
 */
export function frameProblem(head: Buffer, crc: number, number: number, salt: number): string {
  if (crc !== readU32(head, 0)) return "its checksum is wrong";
  if (readU32(head, 8) !== number) return `frame ${readU32(head, 8)} was found instead of frame ${number}`;
  if (readU32(head, 12) !== salt) return "it belongs to another snapshot";
  return "";
}

export function snapshotCorruptError(path: string, offset: number, why: string): KvorumError {
  return new KvorumError("ERR", `snapshot ${path} is damaged at byte ${offset}: ${why}`, { kind: "damaged" });
}
