import type { Reader } from "./sockets.ts";

const headerBytes = 9;
const noBytes = Buffer.alloc(0);

/** Builds an HTTP/2 frame. Members use the same format among themselves. */
export function frame(type: number, flags: number, stream: number, payload: Buffer = noBytes): Buffer {
  const bytes = Buffer.allocUnsafe(headerBytes + payload.length);
  bytes.writeUIntBE(payload.length, 0, 3);
  bytes[3] = type;
  bytes[4] = flags;
  bytes.writeUInt32BE(stream, 5);
  bytes.set(payload, headerBytes);
  return bytes;
}

/** Reads frames after a preface of `prefaceBytes`. A payload is valid only during the call of `take`. */
export function frameReader(
  prefaceBytes: number,
  take: (type: number, stream: number, payload: Buffer) => void,
): Reader {
  let start = prefaceBytes;
  return (bytes, end) => {
    if (end < start) return 0;
    let at = start;
    start = 0;
    while (at + headerBytes <= end) {
      const next = at + headerBytes + bytes.readUIntBE(at, 3);
      if (next > end) break;
      take(bytes[at + 3]!, bytes.readUInt32BE(at + 5), bytes.subarray(at + headerBytes, next));
      at = next;
    }
    return at;
  };
}
