import assert from "node:assert/strict";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { inspectBackups } from "../../src/backups/newest.ts";
import { systemClock } from "../../src/platform/clock.ts";
import { S3Bucket } from "../../src/platform/s3/bucket.ts";

test("an unreadable S3 object is ignored, unless it may be a backup", async (t) => {
  // Each object is named after the error that reading it causes.
  const server = createServer(({ url }, response) =>
    response.writeHead(400).end(`<Error><Code>${/[A-Z]\w+/.exec(url!)}</Code></Error>`),
  );
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const identity = { keyId: "key", secret: "secret", sessionToken: "" };
  const bucket = new S3Bucket("backups", { identity, endpoint, region: "us-east-1" }, systemClock);
  const ignored = [
    "InvalidRange",
    "AccessDenied",
    "InvalidObjectState",
    "InvalidRequest",
    "NoSuchKey.kvorum",
  ];
  const reported = ["InvalidRange.kvorum", "AccessDenied.kvorum", "ExpiredToken"];
  const found = await inspectBackups(bucket, [...ignored, ...reported]);
  assert.deepEqual(
    found.map(({ file }) => file),
    reported,
  );
});
