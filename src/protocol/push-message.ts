import { copyBytes } from "../base/words.ts";
import { writeNumber, writeText } from "./text-bytes.ts";

/**
 * A message to clients that answers no command, such as one of a channel. It is encoded once, however many clients get it:
 * RESP2 has no push messages and sends an array, so the two versions of RESP differ only in the first byte.
 */
export class PushMessage {
  /** The message in RESP without its first byte. */
  readonly body: Buffer;

  private constructor(body: Buffer) {
    this.body = body;
  }

  /** `array` is the message as an array in RESP. */
  static fromArray(array: Buffer): PushMessage {
    return new PushMessage(array.subarray(1));
  }

  /** A message of a channel. It is written straight into its buffer, since PUBLISH does little else. */
  static published(kind: "message" | "smessage" | "pmessage", ...parts: readonly Buffer[]): PushMessage {
    const head = heads[kind];
    let size = head.length;
    for (const { length } of parts) size += String(length).length + length + 5;
    const body = Buffer.allocUnsafe(size);
    let at = writeText(body, 0, head);
    for (const part of parts) {
      at = writeNumber(body, at + writeText(body, at, "$"), part.length);
      at += writeText(body, at, "\r\n");
      copyBytes(part, 0, part.length, body, at);
      at += part.length + writeText(body, at + part.length, "\r\n");
    }
    return new PushMessage(body);
  }
}

/** What stands in front of pattern, channel and message. */
const heads = {
  message: "3\r\n$7\r\nmessage\r\n",
  smessage: "3\r\n$8\r\nsmessage\r\n",
  pmessage: "4\r\n$8\r\npmessage\r\n",
} as const;
