import { PushMessage } from "../protocol/push-message.ts";
import { ReplyWriter } from "../protocol/reply-writer.ts";

/** Tells clients to drop their copies of some keys, or of all. Encoded once for each version of RESP, however many clients get it. */
export class Invalidation {
  /** Keys as latin1 text; undefined: all keys. */
  readonly #keys: readonly string[] | undefined;
  #push: PushMessage | undefined;
  #message: PushMessage | undefined;

  constructor(keys: readonly string[] | undefined) {
    this.#keys = keys;
  }

  /** For RESP3. */
  get push(): PushMessage {
    this.#push ??= this.#encode(3, ["invalidate"]);
    return this.#push;
  }

  /** For RESP2: a message of a channel. */
  get message(): PushMessage {
    this.#message ??= this.#encode(2, ["message", "__redis__:invalidate"]);
    return this.#message;
  }

  #encode(protocol: number, words: readonly string[]): PushMessage {
    writer.protocol = protocol;
    writer.push(words.length + 1);
    for (const word of words) writer.bulkText(word);
    if (this.#keys === undefined) writer.null();
    else {
      writer.array(this.#keys.length);
      for (const key of this.#keys) writer.bulkText(key);
    }
    return PushMessage.fromArray(writer.cut(0));
  }
}

const writer = new ReplyWriter();
