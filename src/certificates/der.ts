/**
 * Encodes one ASN.1 value in DER, the binary format of certificates: tag, length, content. This file covers
 * only what `certificate.ts` needs, because a library would add seventeen more packages to every installation
 * of the client.
 */
export function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  if (content.length < 128) return Buffer.concat([Buffer.from([tag, content.length]), content]);
  const length = Buffer.from(hexOf(content.length), "hex");
  return Buffer.concat([Buffer.from([tag, 128 | length.length]), length, content]);
}

export const sequence = (...parts: readonly Uint8Array[]): Buffer => der(0x30, ...parts);
export const set = (...parts: readonly Uint8Array[]): Buffer => der(0x31, ...parts);
export const octets = (bytes: Uint8Array): Buffer => der(0x04, bytes);
export const text = (value: string): Buffer => der(0x0c, Buffer.from(value));
export const yes: Buffer = der(0x01, Buffer.from([255]));

/** Encodes a positive big-endian INTEGER. A leading zero byte keeps it from being read as negative. */
export function integer(bytes: Uint8Array): Buffer {
  return der(0x02, bytes[0]! < 128 ? bytes : Buffer.concat([Buffer.alloc(1), bytes]));
}

/** Encodes a BIT STRING whose last `unused` bits are padding. */
export function bits(bytes: Uint8Array, unused: number = 0): Buffer {
  return der(0x03, Buffer.from([unused]), bytes);
}

/**
 * Encodes an OBJECT IDENTIFIER such as "2.5.29.17". The first two numbers share a byte; the others use seven
 * bits per byte.
 */
export function objectId(dotted: string): Buffer {
  const [first, second, ...rest] = dotted.split(".").map(Number) as [number, number, ...number[]];
  const bytes = rest.flatMap((number) => {
    const groups = [number % 128];
    for (let more = Math.floor(number / 128); more > 0; more = Math.floor(more / 128))
      groups.unshift(128 + (more % 128));
    return groups;
  });
  return der(0x06, Buffer.from([first * 40 + second, ...bytes]));
}

/** Encodes a time with second precision: UTCTime before 2050, GeneralizedTime from then on. */
export function time(date: Date): Buffer {
  const digits = date.toISOString().replace(/[-:T]|\..*/g, "");
  const isShort = date.getUTCFullYear() < 2050;
  return der(isShort ? 0x17 : 0x18, Buffer.from(`${isShort ? digits.slice(2) : digits}Z`));
}

function hexOf(value: number): string {
  const hex = value.toString(16);
  return hex.length % 2 === 0 ? hex : `0${hex}`;
}
