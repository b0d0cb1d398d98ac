import { createHash } from "node:crypto";
import type { RequestBody } from "../net/http-exchange.ts";

/**
 * Reads upload data at `offset` into `into`, and resolves with the filled part. Rejects if no byte can be
 * read.
 */
export type ReadInto = (offset: number, into: Buffer) => Promise<Buffer>;

/** The body of a request. It can be read repeatedly, so it never has to be in memory as a whole. */
export interface Body extends RequestBody {
  /**
   * The length and checksum headers, which let the server reject a corrupt body. Buckets with Object Lock
   * require Content-MD5.
   */
  readonly headers: Readonly<Record<string, string>>;
}

export function textBody(text: string): Promise<Body> {
  return bodyOf(() => [Buffer.from(text)]);
}

/**
 * Creates a body from the byte range [start, end). It is read in chunks through `buffer`: once for the
 * checksums, and again for each attempt to send it.
 */
export function rangeBody(read: ReadInto, start: number, end: number, buffer: Buffer): Promise<Body> {
  return bodyOf(async function* () {
    for (let at = start; at < end;) {
      const piece = await read(at, buffer.subarray(0, end - at));
      at += piece.length;
      yield piece;
    }
  });
}

async function bodyOf(pieces: Body["pieces"]): Promise<Body> {
  const [md5, sha256] = [createHash("md5"), createHash("sha256")];
  let length = 0;
  for await (const piece of pieces()) {
    md5.update(piece);
    sha256.update(piece);
    length += piece.length;
  }
  const headers = {
    "content-length": `${length}`,
    "content-md5": md5.digest("base64"),
    "x-amz-content-sha256": sha256.digest("hex"),
  };
  return { headers, pieces };
}
