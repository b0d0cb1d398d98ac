import { Crc64 } from "../../../src/rdb/crc64.ts";

/**
 * Builds a RESTORE payload from a value in an encoding of older Redis releases, by adding type, version and
 * checksum. Strings in this file are latin1.
 */
export function payload(type: number, body: Buffer, version = 9): Buffer {
  const bytes = Buffer.concat([Buffer.from([type]), body, Buffer.from([version, 0]), Buffer.alloc(8)]);
  const checksum = new Crc64();
  checksum.add(bytes, 0, bytes.length - 8);
  checksum.write(bytes, bytes.length - 8);
  return bytes;
}

/** Encodes a length-prefixed string, without compression. */
export function text(bytes: Buffer | string): Buffer {
  const body = typeof bytes === "string" ? Buffer.from(bytes, "latin1") : bytes;
  return Buffer.concat([length(body.length), body]);
}

export function length(value: number): Buffer {
  const long = Buffer.from([0x80, 0, 0, 0, 0]);
  long.writeUInt32BE(value, 1);
  return value < 64 ? Buffer.from([value]) : long;
}

/** Encodes a ziplist, as described in src/rdb/packed/ziplist.ts. Bigints become integer entries. */
export function ziplist(entries: readonly (string | bigint)[]): Buffer {
  const parts: Buffer[] = [];
  let before = 0;
  let at = 10;
  let last = 10;
  for (const entry of entries) {
    const long = Buffer.from([0xfe, 0, 0, 0, 0]);
    long.writeUInt32LE(before, 1);
    const part = Buffer.concat([
      before < 254 ? Buffer.from([before]) : long,
      typeof entry === "bigint" ? ziplistNumber(entry) : ziplistText(entry),
    ]);
    parts.push(part);
    last = at;
    before = part.length;
    at += part.length;
  }
  const head = Buffer.alloc(10);
  head.writeUInt32LE(at + 1, 0);
  head.writeUInt32LE(last, 4);
  head.writeUInt16LE(entries.length, 8);
  return Buffer.concat([head, ...parts, Buffer.from([0xff])]);
}

function ziplistText(entry: string): Buffer {
  const body = Buffer.from(entry, "latin1");
  const size = body.length;
  const long = Buffer.from([0x80, 0, 0, 0, 0]);
  long.writeUInt32BE(size, 1);
  const head = size < 64 ? Buffer.from([size]) : Buffer.from([0x40 | (size >> 8), size & 255]);
  return Buffer.concat([size < 16_384 ? head : long, body]);
}

function ziplistNumber(entry: bigint): Buffer {
  if (entry >= 0n && entry <= 12n) return Buffer.from([0xf1 + Number(entry)]);
  const forms = [
    [0xfe, 1],
    [0xc0, 2],
    [0xf0, 3],
    [0xd0, 4],
    [0xe0, 8],
  ] as const;
  const [form, size] = forms.find(([, bytes]) => BigInt.asIntN(bytes * 8, entry) === entry)!;
  const all = Buffer.alloc(8);
  all.writeBigInt64LE(entry);
  return Buffer.concat([Buffer.from([form]), all.subarray(0, size)]);
}

/**
 * Encodes a zipmap, as described in src/rdb/packed/zipmap.ts. Each value is followed by `unused` bytes of
 * padding.
 */
export function zipmap(fields: readonly (readonly [string, string])[], unused: number): Buffer {
  const parts = fields.flatMap(([field, value]) => [
    zipmapLength(field.length),
    Buffer.from(field, "latin1"),
    zipmapLength(value.length),
    Buffer.from([unused]),
    Buffer.from(value, "latin1"),
    Buffer.alloc(unused, "?"),
  ]);
  return Buffer.concat([Buffer.from([fields.length]), ...parts, Buffer.from([0xff])]);
}

function zipmapLength(size: number): Buffer {
  const long = Buffer.from([0xfe, 0, 0, 0, 0]);
  long.writeUInt32LE(size, 1);
  return size < 254 ? Buffer.from([size]) : long;
}
