import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { Sha1, sha1Bytes } from "./sha1.ts";

test("hashes match OpenSSL for any input length", () => {
  const sha1 = new Sha1();
  const bytes = Buffer.from(Array.from({ length: 300 }, (_, i) => (i * 167) & 255));
  const found = Buffer.alloc(sha1Bytes);
  for (let length = 0; length < 290; length++) {
    sha1.digest(bytes, 7, 7 + length, found);
    const expected = createHash("sha1")
      .update(bytes.subarray(7, 7 + length))
      .digest("hex");
    assert.equal(found.toString("hex"), expected, `${length} bytes`);
  }
});

test("a digest can be hashed again in place", () => {
  const sha1 = new Sha1();
  const bytes = Buffer.alloc(sha1Bytes, 1);
  const expected = createHash("sha1").update(bytes).digest("hex");
  sha1.digest(bytes, 0, sha1Bytes, bytes);
  assert.equal(bytes.toString("hex"), expected);
});
