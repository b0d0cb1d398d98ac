import { KvorumError } from "../base/errors.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";

/** The target size of a page in bytes, and the maximum number of elements per page. */
const pageBytes = 262_144; // 256 KiB
const pageElementsMax = 10_000;

/** Adapts the number of elements requested per page of a large value. */
export class PageSize {
  #elements = 100;

  /**
   * Requests a page, retrying with fewer elements if kvorum rejects it as too large. Throws `KvorumError` on
   * any other error.
   */
  async read(ask: (elements: number) => Promise<Reply>): Promise<Reply> {
    for (;;) {
      const reply = await ask(this.#elements);
      if (!isTooLarge(reply) || this.#elements === 1) return valid(reply);
      this.#elements = Math.ceil(this.#elements / 10);
    }
  }

  /**
   * Adjusts the page size based on the last page, which had `elements` elements with the contents `texts`.
   */
  learn(elements: number, texts: readonly Buffer[]): void {
    const bytes = texts.reduce((sum, { length }) => sum + length, 0);
    const fitting = Math.floor((pageBytes * elements) / (bytes + 1));
    this.#elements = Math.max(1, Math.min(fitting, this.#elements * 10, pageElementsMax));
  }
}

/** Whether kvorum rejected a command because its value or reply is too large. */
export function isTooLarge(reply: Reply): boolean {
  return reply instanceof ReplyError && reply.code === "TOO_LARGE";
}

/**
 * Returns `reply`, or throws `KvorumError` if it is an error, which must not be mistaken for the end of a
 * value.
 */
export function valid(reply: Reply): Reply {
  if (reply instanceof ReplyError) throw new KvorumError("ERR", reply.message);
  return reply;
}

export type ReplyFields = Readonly<Record<string, Reply | undefined>>;

/**
 * Converts a RESP3 map or a RESP2 array of names and values to an object. Throws `KvorumError` for an error
 * reply.
 */
export function replyFieldsOf(reply: Reply): ReplyFields {
  const words = reply instanceof Map ? [...reply].flat() : (valid(reply) as readonly Reply[]);
  return Object.fromEntries(words.flatMap((word, i) => (i % 2 === 0 ? [[String(word), words[i + 1]]] : [])));
}
