import assert from "node:assert/strict";
import { test } from "node:test";
import { viewOf } from "../words.ts";
import { xxh3, xxh3InParts } from "./xxh3.ts";

/** The replies of Redis 8.8 to DIGEST, by the length of the value. Each method of XXH3 has its first and last. */
const digests: Readonly<Record<number, string>> = {
  0: "2d06800538d394c2",
  1: "777245c091a2d1cc",
  3: "7e5b6da5b60b1010",
  4: "daa60fae33730bb2",
  8: "23ebe9f0b2f1908f",
  9: "a700ddacd2c84cc3",
  16: "9d93a4ad4b5185bb",
  17: "b1c4721c9be7fcd3",
  32: "5b327750060b3aa3",
  33: "ae4901bcdcacea84",
  128: "f56478a96e8d4fa2",
  129: "b2c452d491504c40",
  240: "5aa7b3e0757367e2",
  241: "c1bea4ba2f7ae1d0",
  1024: "80fa226601a23490",
  1025: "8fd730490956cb54",
  5000: "d15df9e91b24347b",
};

test("xxh3 equals the DIGEST of Redis", () => {
  const view = viewOf(Buffer.from(Array.from({ length: 5_001 }, (_, i) => (i * i + 200) % 251)));
  for (const [length, digest] of Object.entries(digests))
    assert.equal(
      xxh3(view, 1, 1 + Number(length))
        .toString(16)
        .padStart(16, "0"),
      digest,
      length,
    );
});

test("an input that is read in parts of 32 KiB has the same hash", () => {
  const bytes = Buffer.alloc(70_000, "The period of this text is 37 bytes. ");
  for (const length of [241, 32_767, 32_768, 32_769, 32_832, 65_536, 70_000]) {
    const read = (from: number, to: number): Buffer => {
      assert.ok(from <= to && to <= Math.min(length, from + 32_768));
      return bytes.subarray(from, to);
    };
    assert.equal(xxh3InParts(length, read), xxh3(viewOf(bytes), 0, length), `${length}`);
  }
});
