import type { IncomingMessage } from "node:http";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { ReadableFile } from "../disk/disk.ts";
import { isS3Code } from "./errors.ts";
import type { S3Requests } from "./requests.ts";

/**
 * Reads an S3 object like a file. Sequential reads need at most two requests; after a lost connection the download resumes where it
 * stopped. Reads fail if the object was replaced meanwhile.
 */
export class ObjectReader implements ReadableFile {
  readonly path: string;
  readonly #requests: S3Requests;
  readonly #key: string;
  readonly #size: number;
  readonly #etag: string;
  #download: Download | undefined;

  private constructor(requests: S3Requests, key: string, path: string, response: IncomingMessage) {
    this.path = path;
    this.#requests = requests;
    this.#key = key;
    this.#size = sizeOf(response, path);
    this.#etag = response.headers.etag ?? "*";
    this.#download = downloadOf(response);
  }

  /** Starts downloading the object `key`. `path` identifies it in error messages. */
  static async open(requests: S3Requests, key: string, path: string): Promise<ReadableFile> {
    // Many callers read only a header, and abandoning the rest of a response would close its connection.
    const request = {
      method: "GET",
      key,
      headers: { range: `bytes=0-${limits.snapshotReadBytes - 1}` },
    } as const;
    try {
      return new ObjectReader(requests, key, path, await requests.retrying(() => requests.send(request)));
    } catch (error) {
      // Only an empty object has no byte at offset 0.
      if (!isS3Code(error, "InvalidRange", "status 416")) throw error;
      return { path, size: async () => 0, read: async () => 0, close: async () => {} };
    }
  }

  async size(): Promise<number> {
    return this.#size;
  }

  async read(into: Buffer, at: number, length: number, position: number): Promise<number> {
    const wanted = Math.min(length, this.#size - position);
    let done = 0;
    while (done < wanted) done += await this.#readSome(into, at + done, wanted - done, position + done);
    return done;
  }

  #readSome(into: Buffer, at: number, length: number, position: number): Promise<number> {
    return this.#requests.retrying(async () => {
      try {
        return (await this.#bytesAt(position)).copy(into, at, 0, length);
      } catch (error) {
        await this.close();
        throw error;
      }
    });
  }

  async close(): Promise<void> {
    const download = this.#download;
    if (download === undefined) return;
    this.#download = undefined;
    const { response, chunks, chunk, offset, end } = download;
    // A connection is reused only after its response was read to the end.
    if (response.complete || offset + chunk.length === end)
      while (
        await chunks.next().then(
          ({ done }) => !done,
          () => false,
        )
      );
    response.destroy();
  }

  /** Resolves with at least one byte of the object, starting at `position`. */
  async #bytesAt(position: number): Promise<Buffer> {
    if (this.#download === undefined || position < this.#download.offset || position >= this.#download.end) {
      await this.close();
      const headers = { range: `bytes=${position}-`, "if-match": this.#etag };
      this.#download = downloadOf(await this.#requests.send({ method: "GET", key: this.#key, headers }));
    }
    const download = this.#download;
    while (download.offset + download.chunk.length <= position) {
      const { done, value } = await download.chunks.next();
      if (done === true) throw new Error("the response is incomplete");
      download.offset += download.chunk.length;
      download.chunk = value;
    }
    return download.chunk.subarray(position - download.offset);
  }
}

interface Download {
  readonly response: IncomingMessage;
  readonly chunks: AsyncIterator<Buffer>;
  /** The last received chunk, and its offset in the object. */
  chunk: Buffer;
  offset: number;
  /** The offset in the object at which the response ends. */
  readonly end: number;
}

function downloadOf(response: IncomingMessage): Download {
  // A server that ignores the range sends the whole object.
  const [offset = 0, last = Number.POSITIVE_INFINITY] =
    response.headers["content-range"]?.match(/\d+/g)?.map(Number) ?? [];
  return {
    response,
    chunks: response[Symbol.asyncIterator](),
    chunk: Buffer.alloc(0),
    offset,
    end: last + 1,
  };
}

function sizeOf(response: IncomingMessage, path: string): number {
  const size = Number(response.headers["content-range"]?.split("/")[1] ?? response.headers["content-length"]);
  if (Number.isSafeInteger(size)) return size;
  response.destroy();
  throw new KvorumError(
    "ERR",
    `the server does not report the size of ${path}: download it, and restore the file`,
  );
}
