import { PushMessage } from "../protocol/push-message.ts";
import { ReplyWriter } from "../protocol/reply-writer.ts";

/**
 * A CLIENT TRACKING invalidation message for some or all keys. It is encoded once per RESP version, however
 * many clients receive it.
 */
export class Invalidation {
  /** The invalidated keys as latin1 text, or undefined to invalidate all keys. */
  readonly #keys: readonly string[] | undefined;
  #push: PushMessage | undefined;
  #message: PushMessage | undefined;

  constructor(keys: readonly string[] | undefined) {
    this.#keys = keys;
  }

  /** The invalidation as a RESP3 push message. */
  get push(): PushMessage {
    this.#push ??= this.#encode(3, ["invalidate"]);
    return this.#push;
  }

  /** The invalidation for RESP2: a Pub/Sub message on the `__redis__:invalidate` channel. */
  get message(): PushMessage {
    this.#message ??= this.#encode(2, ["message", "__redis__:invalidate"]);
    return this.#message;
  }

  #encode(protocol: number, header: readonly string[]): PushMessage {
    writer.protocol = protocol;
    writer.push(header.length + 1);
    for (const item of header) writer.bulkText(item);
    if (this.#keys === undefined) writer.null();
    else {
      writer.array(this.#keys.length);
      for (const key of this.#keys) writer.bulkText(key);
    }
    return PushMessage.fromArray(writer.cut(0));
  }
}

const writer = new ReplyWriter();
