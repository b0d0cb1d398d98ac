import { KvorumError } from "../../base/errors.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";

/** A large value is read in pages of about so many bytes, and at most so many elements. */
const pageBytes = 262_144; // 256 KiB
const pageElementsMax = 10_000;

/** Chooses how many elements of one value are asked for at a time. */
export class PageSize {
  #elements = 100;

  /** Asks for a page, and for a smaller one if kvorum refuses that for its size. Throws KvorumError for another error. */
  async read(ask: (elements: number) => Promise<Reply>): Promise<Reply> {
    for (;;) {
      const reply = await ask(this.#elements);
      if (!isTooLarge(reply) || this.#elements === 1) return valid(reply);
      this.#elements = Math.ceil(this.#elements / 10);
    }
  }

  /** The last page had so many elements, with these texts. */
  learn(elements: number, texts: readonly Buffer[]): void {
    const bytes = texts.reduce((sum, { length }) => sum + length, 0);
    const fitting = Math.floor((pageBytes * elements) / (bytes + 1));
    this.#elements = Math.max(1, Math.min(fitting, this.#elements * 10, pageElementsMax));
  }
}

/** Whether kvorum refuses a command, since its value or its reply is too large. */
export function isTooLarge(reply: Reply): boolean {
  return reply instanceof ReplyError && reply.code === "TOO_LARGE";
}

/** Throws KvorumError for an error, which must not be taken for the end of a value. */
export function valid(reply: Reply): Reply {
  if (reply instanceof ReplyError) throw new KvorumError("ERR", reply.message);
  return reply;
}

export type Facts = Readonly<Record<string, Reply | undefined>>;

/** The fields of a reply by name. RESP3 has them in a map, RESP2 in a list of names and values. Throws KvorumError for an error. */
export function factsOf(reply: Reply): Facts {
  const words = reply instanceof Map ? [...reply].flat() : (valid(reply) as readonly Reply[]);
  return Object.fromEntries(words.flatMap((word, i) => (i % 2 === 0 ? [[String(word), words[i + 1]]] : [])));
}
