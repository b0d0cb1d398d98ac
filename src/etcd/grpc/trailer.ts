import type { Header } from "../http2/known-fields.ts";

// Headers of gRPC's answers, packed for HTTP/2 (RFC 7541).

/** ":status 200" has the place 8 in the table that all connections share. */
const status200 = 0x88;

function field(name: string, value: string): Buffer {
  return Buffer.concat([text(name), text(value)]);
}

function text(value: string): Buffer {
  const bytes = Buffer.from(value, "latin1");
  if (bytes.length < 127) return Buffer.concat([Buffer.from([bytes.length]), bytes]);
  // Longer lengths go on in groups of seven bits.
  const length = [127];
  let rest = bytes.length - 127;
  for (; rest > 127; rest >>>= 7) length.push((rest & 127) | 128);
  return Buffer.concat([Buffer.from([...length, rest]), bytes]);
}

/** An error may repeat what the client sent. Escaped, it must fit into one frame of 16 KiB. */
const messageBytesMax = 1_024;
const none: Buffer = Buffer.alloc(0);
const notKept: Buffer = Buffer.alloc(1);

/** The header in front of the first message. */
export const firstHeader: Header = {
  start: Buffer.from([status200]),
  field: field("content-type", "application/grpc"),
};

/** The header behind the last message, if all went well. */
export const okTrailer: Header = { start: none, field: field("grpc-status", "0") };

/** The header that ends a call with an error. `isOnly`: nothing was sent before. */
export function errorTrailer(code: number, message: string, isOnly: boolean): Header {
  const escaped = encodeURI(Buffer.from(message).toString("utf8", 0, messageBytesMax)).replaceAll("%20", " ");
  // A zero in front of each field: the client need not keep it.
  const parts = [notKept, field("grpc-status", String(code)), notKept, field("grpc-message", escaped)];
  const first = isOnly ? [firstHeader.start, notKept, firstHeader.field] : [];
  return { start: Buffer.concat([...first, ...parts]), field: none };
}
