import assert from "node:assert/strict";
import { test } from "node:test";
import { elementsOf, ReplyFrames } from "./reply-frames.ts";

const replies = [
  "+OK\r\n",
  "-ERR $3 *2\r\n",
  ":-12\r\n",
  "$-1\r\n",
  "*-1\r\n",
  "*0\r\n",
  "_\r\n",
  "$0\r\n\r\n",
  "$12\r\n\r\n*3\r\n$-1\r\n\xff\r\n",
  "=7\r\ntxt:a\r\n\r\n",
  "*3\r\n*0\r\n$-1\r\n*2\r\n,1.5\r\n#t\r\n",
  "%2\r\n+a\r\n~1\r\n(123\r\n+b\r\n%0\r\n",
];

test("replies are split correctly wherever the input is divided", () => {
  const bytes = Buffer.from(replies.join(""), "latin1");
  for (let size = 1; size <= bytes.length; size++) {
    const frames = new ReplyFrames();
    const found: string[] = [];
    for (let at = 0; at < bytes.length; at += size)
      frames.push(bytes.subarray(at, at + size), (reply) => found.push(reply.toString("latin1")));
    assert.deepEqual(found, replies);
    assert.equal(frames.partialBytes, 0);
  }
});

test("the elements of an array keep their encoding", () => {
  const array = Buffer.from(`*${replies.length}\r\n${replies.join("")}`, "latin1");
  assert.deepEqual(
    elementsOf(array).map((element) => element.toString("latin1")),
    replies,
  );
});
