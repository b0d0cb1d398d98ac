import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { Clock } from "../clock.ts";
import type { ReadableFile } from "../disk/disk.ts";
import { type ReadInto, rangeBody, textBody } from "./body.ts";
import type { S3Access } from "./location.ts";
import { ObjectReader } from "./object-reader.ts";
import { S3Requests } from "./requests.ts";
import { valuesOf } from "./xml.ts";

interface ListedObject {
  readonly name: string;
  readonly isEmpty: boolean;
}

/**
 * A client for one bucket on AWS, MinIO or another S3-compatible server. Its promises reject with
 * KvorumError.
 */
export class S3Bucket {
  readonly #name: string;
  readonly #requests: S3Requests;

  constructor(name: string, access: S3Access, clock: Clock) {
    this.#name = name;
    this.#requests = new S3Requests(name, access, clock);
  }

  /** Aborts all running requests. */
  close(): void {
    this.#requests.close();
  }

  /** Lists the keys that start with `prefix`, in byte order. */
  async list(prefix: string): Promise<string[]> {
    const keys: string[] = [];
    for await (const xml of this.#pages({ prefix })) keys.push(...valuesOf(xml, "Key"));
    return keys;
  }

  /** Lists the objects directly in a folder, whose `prefix` is empty or ends with "/". */
  async listFolder(prefix: string): Promise<ListedObject[]> {
    const all = [];
    for await (const { objects } of this.folderPages(prefix)) all.push(...objects);
    return all;
  }

  /** Lists the objects in a folder whose names start with `prefix` page by page. Some servers ignore `after`. */
  async *folderPages(
    folder: string,
    prefix: string = "",
    after: string = "",
  ): AsyncGenerator<{ readonly objects: ListedObject[]; readonly hasMore: boolean }> {
    const start = after !== "" && { "start-after": `${folder}${after}` };
    for await (const xml of this.#pages({ prefix: `${folder}${prefix}`, delimiter: "/", ...start })) {
      const objects = [];
      for (const [object] of xml.matchAll(/<Contents>.*?<\/Contents>/gs)) {
        const name = valuesOf(object, "Key")[0]?.slice(folder.length) ?? "";
        // Consoles create a folder as an object whose key is the prefix.
        if (/^[^/]+$/.test(name)) objects.push({ name, isEmpty: valuesOf(object, "Size")[0] === "0" });
      }
      yield { objects, hasMore: Boolean(valuesOf(xml, "NextContinuationToken")[0]) };
    }
  }

  async *#pages(filter: Readonly<Record<string, string>>): AsyncGenerator<string, void, undefined> {
    let token = "";
    do {
      const more: Record<string, string> = token === "" ? {} : { "continuation-token": token };
      const { xml } = await this.#requests.call({
        method: "GET",
        query: { "list-type": "2", ...filter, ...more },
      });
      yield xml;
      [token = ""] = valuesOf(xml, "NextContinuationToken");
    } while (token !== "");
  }

  async remove(key: string): Promise<void> {
    await this.#requests.call({ method: "DELETE", key });
  }

  /**
   * Uploads an object atomically, using a multipart upload if it is large. Memory use does not depend on its
   * size.
   */
  async upload(key: string, bytes: number, read: ReadInto): Promise<void> {
    const requests = this.#requests;
    const buffer = Buffer.allocUnsafeSlow(limits.s3PieceBytes);
    const partBytes = Math.max(limits.s3PartBytes, Math.ceil(bytes / limits.s3PartsMax));
    if (bytes <= partBytes) {
      await requests.call({ method: "PUT", key, body: await rangeBody(read, 0, bytes, buffer) });
      return;
    }
    const begun = await requests.call({ method: "POST", key, query: { uploads: "" } });
    const [uploadId] = valuesOf(begun.xml, "UploadId");
    if (uploadId === undefined) throw this.#unconfirmed(key);
    try {
      const parts: string[] = [];
      for (let at = 0; at < bytes; at += partBytes) {
        const body = await rangeBody(read, at, Math.min(bytes, at + partBytes), buffer);
        const partNumber = `${parts.length + 1}`;
        const { headers } = await requests.call({
          method: "PUT",
          key,
          query: { partNumber, uploadId },
          body,
        });
        parts.push(`<Part><PartNumber>${partNumber}</PartNumber><ETag>${headers.etag ?? ""}</ETag></Part>`);
      }
      const body = await textBody(`<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`);
      const { xml } = await requests.call({ method: "POST", key, query: { uploadId }, body });
      // S3 sends status 200 before it has assembled the parts, so only the body confirms success.
      if (!xml.includes("<CompleteMultipartUpload")) throw this.#unconfirmed(key);
    } catch (error) {
      await this.#abort(key, uploadId).catch(() => {});
      throw error;
    }
  }

  /**
   * Aborts multipart uploads left over from a crash. Their parts are not listed as objects, but are still
   * billed.
   */
  async dropUnfinished(prefix: string, isOurs: (key: string) => boolean): Promise<void> {
    const { xml } = await this.#requests.call({ method: "GET", query: { prefix, uploads: "" } });
    for (const [upload] of xml.matchAll(/<Upload>.*?<\/Upload>/gs)) {
      const [[key], [uploadId]] = [valuesOf(upload, "Key"), valuesOf(upload, "UploadId")];
      if (key !== undefined && uploadId !== undefined && isOurs(key)) await this.#abort(key, uploadId);
    }
  }

  /** Opens an object for sequential reading. */
  open(key: string): Promise<ReadableFile> {
    return ObjectReader.open(this.#requests, key, `s3://${this.#name}/${key}`);
  }

  async #abort(key: string, uploadId: string): Promise<void> {
    await this.#requests.call({ method: "DELETE", key, query: { uploadId } });
  }

  #unconfirmed(key: string): KvorumError {
    const what = `the server did not confirm the multipart upload of s3://${this.#name}/${key}`;
    return new KvorumError("ERR", `${what}: check that AWS_ENDPOINT_URL names an S3 server`);
  }
}
