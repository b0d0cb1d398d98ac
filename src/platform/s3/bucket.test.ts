import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { limits } from "../../base/limits.ts";
import { systemClock } from "../clock.ts";
import { S3Bucket } from "./bucket.ts";
import { parseS3Location, s3AccessOf } from "./location.ts";

const pauses: number[] = [];
const clock = {
  ...systemClock,
  after: (ms: number, task: () => void) => {
    pauses.push(ms);
    return systemClock.after(0, task);
  },
};

function bucketAt(endpoint: string): S3Bucket {
  const keys = { AWS_ACCESS_KEY_ID: "key", AWS_SECRET_ACCESS_KEY: "secret", AWS_ENDPOINT_URL: endpoint };
  return new S3Bucket("backups", s3AccessOf(keys)!, clock);
}

test("a request is retried while the server is overloaded, and fails if the server does not respond", async () => {
  const statuses = [503, 500, 200];
  const paths: unknown[] = [];
  const server = createServer((request, response) => {
    paths.push(request.url);
    response.writeHead(statuses.shift()!).end("<Key>a&amp;b&#39;&#x41;</Key>");
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  const bucket = bucketAt(`http://127.0.0.1:${port}/`);
  assert.deepEqual(await bucket.list("a folder/"), ["a&b'A"]);
  assert.deepEqual(paths, new Array(3).fill("/backups/?list-type=2&prefix=a%20folder%2F"));
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
  pauses.length = 0;
  await assert.rejects(
    bucket.list(""),
    /^KvorumError: http:\/\/127\.0\.0\.1:\d+ does not answer: .*ECONNREFUSED/,
  );
  assert.deepEqual(pauses, [1_000, 4_000]);
});

/** A bucket at a server that misbehaves as `listener` says. test/backup/s3.slow.test.ts uses a real server. */
async function bucketOf(t: TestContext, listener: RequestListener): Promise<S3Bucket> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => server.close().closeAllConnections());
  return bucketAt(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
}

const content = randomBytes(limits.s3PartBytes + 1_000);
const read = async (at: number, into: Buffer): Promise<Buffer> => into.subarray(0, content.copy(into, 0, at));
const begun = "<UploadId>7</UploadId>";

test("every upload and every part has a checksum, and a damaged part is sent again", async (t) => {
  const stored: Buffer[] = [];
  let damages = 1;
  const bucket = await bucketOf(t, async (request, response) => {
    const body = await buffer(request);
    if (request.method !== "PUT") return response.end(`${begun}<CompleteMultipartUploadResult/>`);
    if (damages-- > 0) body[0]! ^= 1;
    if (request.headers["content-md5"] !== createHash("md5").update(body).digest("base64"))
      return response.writeHead(400).end("<Error><Code>BadDigest</Code></Error>");
    stored.push(body);
    return response.end();
  });
  await bucket.upload("large", content.length, read);
  await bucket.upload("small", 100, read);
  assert.equal(stored.length, 3);
  assert.ok(Buffer.concat(stored).equals(Buffer.concat([content, content.subarray(0, 100)])));
});

test("a multipart upload fails and is aborted unless the server confirms it", async (t) => {
  for (const [completion, error] of [
    ["  ", /did not confirm the multipart upload/],
    ["<Error><Code>InvalidPart</Code></Error>", /InvalidPart/],
  ] as const) {
    let last = "";
    const bucket = await bucketOf(t, async (request, response) => {
      await buffer(request);
      last = `${request.method} ${request.url}`;
      response.end(last === "POST /backups/key?uploadId=7" ? completion : begun);
    });
    await assert.rejects(bucket.upload("key", content.length, read), error);
    assert.equal(last, "DELETE /backups/key?uploadId=7");
  }
});

test("an upload fails if the server refuses it unread, or if its source fails", async (t) => {
  const denying = await bucketOf(t, (_, response) =>
    response.writeHead(403).end("<Code>AccessDenied</Code>"),
  );
  await assert.rejects(denying.upload("key", limits.s3PartBytes, read), /AccessDenied/);
  const bucket = await bucketOf(t, (request, response) => request.resume().on("end", () => response.end()));
  let reads = 0;
  const failing: typeof read = (at, into) =>
    reads++ === 0 ? read(at, into) : Promise.reject(new Error("EIO"));
  await assert.rejects(bucket.upload("key", 100, failing), { message: "EIO" });
});

test("a download resumes after a lost connection, with the same version of the object", async (t) => {
  const conditions: unknown[] = [];
  const bucket = await bucketOf(t, ({ headers }, response) => {
    const from = Number(/\d+/.exec(headers.range!));
    const range = `bytes ${from}-${content.length - 1}/${content.length}`;
    response.writeHead(206, { etag: '"1"', "content-range": range, "content-length": content.length - from });
    if (conditions.push(headers["if-match"]) > 1) response.end(content.subarray(from));
    else response.write(content.subarray(0, 500_000), () => response.destroy());
  });
  const file = await bucket.open("key");
  const copy = Buffer.alloc(await file.size());
  assert.equal(await file.read(copy, 0, 600_000, 0), 600_000);
  assert.equal(await file.read(copy, 600_000, copy.length, 600_000), copy.length - 600_000);
  assert.equal(await file.read(copy, 0, 1, copy.length), 0);
  await file.close();
  assert.ok(copy.equals(content));
  assert.deepEqual(conditions, [undefined, '"1"']);
});

test("an empty object is read as an empty file", async (t) => {
  for (const body of ["<Error><Code>InvalidRange</Code></Error>", ""]) {
    const bucket = await bucketOf(t, (_, response) => response.writeHead(416).end(body));
    const file = await bucket.open("key");
    assert.deepEqual([await file.size(), await file.read(Buffer.alloc(1), 0, 1, 0)], [0, 0]);
  }
});

test("a folder is listed across pages, without its marker and subfolders", async (t) => {
  const object = (key: string, size: number): string =>
    `<Contents><Key>${key}</Key><Size>${size}</Size></Contents>`;
  const first = `${object("a/", 0)}${object("a/b", 0)}<NextContinuationToken>2</NextContinuationToken>`;
  const bucket = await bucketOf(t, ({ url }, response) =>
    response.end(
      url!.endsWith("delimiter=%2F&continuation-token=2") ? object("a/c", 1) + object("a/d/e", 1) : first,
    ),
  );
  assert.deepEqual(await bucket.listFolder("a/"), [
    { name: "b", isEmpty: true },
    { name: "c", isEmpty: false },
  ]);
});

test("bucket locations are parsed, and those that would point elsewhere are rejected", () => {
  assert.deepEqual(parseS3Location("s3://backups"), { bucket: "backups", key: "" });
  assert.deepEqual(parseS3Location("s3://backups/a/b c"), { bucket: "backups", key: "a/b c" });
  for (const text of ["s3://", "s3:backups", "s3://B/a", "s3://backups/../other", "/backups"])
    assert.equal(parseS3Location(text), undefined, text);
  assert.throws(() => bucketAt("minio:9000 "), /AWS_ENDPOINT_URL: expected http/);
});
