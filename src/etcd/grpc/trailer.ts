import type { Header } from "../http2/known-fields.ts";

// The headers and trailers of gRPC responses, encoded with HPACK (RFC 7541).

/** ":status 200", which is index 8 in the HPACK static table. */
const status200 = 0x88;

function field(name: string, value: string): Buffer {
  return Buffer.concat([text(name), text(value)]);
}

function text(value: string): Buffer {
  const bytes = Buffer.from(value, "latin1");
  if (bytes.length < 127) return Buffer.concat([Buffer.from([bytes.length]), bytes]);
  // HPACK encodes a length of 127 or more as 127, followed by the remainder in groups of seven bits.
  const length = [127];
  let rest = bytes.length - 127;
  for (; rest > 127; rest >>>= 7) length.push((rest & 127) | 128);
  return Buffer.concat([Buffer.from([...length, rest]), bytes]);
}

/**
 * The maximum length in bytes of an error message, which may echo client input. After percent-encoding it
 * must fit in one 16 KiB frame.
 */
const messageBytesMax = 1_024;
const none: Buffer = Buffer.alloc(0);
const withoutIndexing: Buffer = Buffer.alloc(1);

/** The response header sent before the first message. */
export const firstHeader: Header = {
  start: Buffer.from([status200]),
  field: field("content-type", "application/grpc"),
};

/** The trailer of a successful call. */
export const okTrailer: Header = { start: none, field: field("grpc-status", "0") };

/**
 * Builds the trailer of a failed call. `isTrailersOnly` means that no header has been sent (a Trailers-Only
 * response).
 */
export function errorTrailer(code: number, message: string, isTrailersOnly: boolean): Header {
  const escaped = encodeURI(Buffer.from(message).toString("utf8", 0, messageBytesMax)).replaceAll("%20", " ");
  // A zero byte before each field marks it as a literal without indexing, so it stays out of the client's
  // dynamic table.
  const parts = [
    withoutIndexing,
    field("grpc-status", String(code)),
    withoutIndexing,
    field("grpc-message", escaped),
  ];
  const first = isTrailersOnly ? [firstHeader.start, withoutIndexing, firstHeader.field] : [];
  return { start: Buffer.concat([...first, ...parts]), field: none };
}
