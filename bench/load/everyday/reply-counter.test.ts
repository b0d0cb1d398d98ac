import assert from "node:assert/strict";
import { test } from "node:test";
import { ReplyCounter } from "./reply-counter.ts";

test("the end of the replies is found wherever the stream is split", () => {
  const bytes = Buffer.from(
    "+OK\r\n:-12\r\n$12\r\n-a\r\n*9\r\n$-1\n\r\n*2\r\n*0\r\n*1\r\n$0\r\n\r\n%1\r\n$1\r\nk\r\n$1\r\nv\r\n",
  );
  for (let at = 0; at < bytes.length; at++) {
    const counter = new ReplyCounter(5);
    assert.equal(counter.push(bytes.subarray(0, at)), false, `after ${at} bytes`);
    assert.equal(counter.push(bytes.subarray(at)), true, `split at ${at}`);
  }
});

test("an error or nil fails the load, also inside an array", () => {
  for (const reply of ["-ERR no\r\n", "$-1\r\n", "*-1\r\n", "*2\r\n+OK\r\n-WRONGTYPE\r\n"])
    assert.throws(() => new ReplyCounter(1).push(Buffer.from(reply)), /unexpected error or nil/);
});
