import assert from "node:assert/strict";
import { test } from "node:test";
import { styles, Transcoder } from "./transcoder.ts";

test("the text does not depend on where the replies are split", () => {
  const value = '€\r\n a\n b\r"😀\n';
  const replies = Buffer.from(
    `*3\r\n$${Buffer.byteLength(value)}\r\n${value}\r\n*0\r\n:-7\r\n-ERR é\r\n$0\r\n\r\n`,
  );
  for (const style of [styles.json, styles.base64, styles.events]) {
    const convert = (...parts: Buffer[]): string => {
      const transcoder = new Transcoder({ kind: "pipeline", count: 3 }, style);
      const text = parts.map((part) => transcoder.convert(part)).join("");
      assert.ok(transcoder.isComplete);
      return text;
    };
    const whole = convert(replies);
    assert.equal(convert(...Array.from(replies, (byte) => Buffer.of(byte))), whole);
    for (const at of replies.keys())
      assert.equal(convert(replies.subarray(0, at), replies.subarray(at)), whole);
  }
});
