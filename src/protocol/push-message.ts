import { allocatePooled } from "../base/memory/allocations.ts";
import { copyBytes } from "../base/words.ts";
import { writeNumber, writeText } from "./text-bytes.ts";

/**
 * An out-of-band message to clients, such as a Pub/Sub message. It is encoded once for all receivers: RESP2
 * sends it as an array and RESP3 as a push, which differ only in the first byte.
 */
export class PushMessage {
  /** The RESP-encoded message without its leading type byte. */
  readonly body: Buffer;

  /** The parts that follow `body` in a very large message, which would take too long to join. */
  readonly rest: readonly Buffer[];

  private constructor(body: Buffer, rest: readonly Buffer[] = noParts) {
    this.body = body;
    this.rest = rest;
  }

  /** The size in bytes. */
  get length(): number {
    return this.rest.reduce((bytes, { length }) => bytes + length, this.body.length);
  }

  /** Creates a message from a RESP-encoded array, which may continue in `rest`, without copying. */
  static fromArray(array: Buffer, rest?: readonly Buffer[]): PushMessage {
    return new PushMessage(array.subarray(1), rest);
  }

  /**
   * Encodes a Pub/Sub message. It is written directly into its buffer, because this is most of the cost of
   * PUBLISH.
   */
  static published(kind: "message" | "smessage" | "pmessage", ...parts: readonly Buffer[]): PushMessage {
    const head = heads[kind];
    let size = head.length;
    for (const { length } of parts) size += String(length).length + length + 5;
    const body = allocatePooled(size);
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

const noParts: readonly Buffer[] = [];

/** The encoded prefix of each message kind, which precedes the pattern, channel and payload. */
const heads = {
  message: "3\r\n$7\r\nmessage\r\n",
  smessage: "3\r\n$8\r\nsmessage\r\n",
  pmessage: "4\r\n$8\r\npmessage\r\n",
} as const;
