import type { ClientCore } from "../../../src/client/api/core.ts";
import { KvClientError } from "../../../src/client/errors.ts";
import { sleep } from "../../../src/platform/clock.ts";
import type { Reply } from "../../../src/protocol/reply.ts";
import type { RequestArgument } from "../../../src/protocol/request-encoder.ts";
import type { SimClock } from "../../machine/clock.ts";
import type { Prng } from "../../prng.ts";
import { clientPort } from "../node-server.ts";

export interface CallerParts {
  readonly client: () => ClientCore;
  readonly clock: SimClock;
  readonly random: Prng;
  readonly hosts: readonly string[];
}

const sessionMs = 60_000;
/** The timeout, in addition to the time for which a command may block. */
const timeoutMs = 2_000;
const retryMs = 200;
/**
 * Errors of a command that was executed or never will be. After any other error, the same sequence number is
 * retried.
 */
const final: ReadonlySet<string> = new Set(
  "ERR WRONGTYPE NOGROUP UNBLOCKED NOSESSION OUTDATED_SEQUENCE REPLY_NOT_KEPT".split(" "),
);
/** Matches the error that means that an earlier attempt arrived late and now blocks in place of this one. */
const isOvertaken = /sent again on another connection/;

/**
 * Sends blocking writes to any member, on dedicated connections. Like KvClient's writes, each has a sequence
 * number, so it is retried until it gets a reply.
 */
export class NumberedCalls {
  readonly #parts: CallerParts;
  #session: Reply | undefined;
  #sequence = 0;

  constructor(parts: CallerParts) {
    this.#parts = parts;
  }

  /** Sends a numbered write until it gets a reply. `waitMs` is how long the command may block. */
  async ask(words: readonly RequestArgument[], waitMs: number): Promise<Reply> {
    this.#session ??= await this.#parts
      .client()
      .run({ kind: "harmless", words: ["SESSION", "OPEN", sessionMs], convert: (id) => id }, undefined);
    const sequence = ++this.#sequence;
    const numbered = ["SESSION", "ID", String(this.#session), sequence, sequence, ...words];
    for (;;) {
      try {
        return await this.once(numbered, waitMs);
      } catch (error) {
        const isFinal = !(error instanceof KvClientError) || final.has(error.code);
        if (isFinal && !isOvertaken.test((error as Error).message)) {
          this.#session = undefined;
          this.#sequence = 0;
          throw error;
        }
        await sleep(this.#parts.clock, retryMs);
      }
    }
  }

  /** Sends a command once, without a sequence number. */
  async once(words: readonly RequestArgument[], waitMs: number): Promise<Reply> {
    const { client, random, hosts } = this.#parts;
    const node = `${random.pick(hosts)}:${clientPort}`;
    const connection = await client().acquire({ node, timeout: timeoutMs });
    try {
      return await connection.send(words, { timeout: waitMs + timeoutMs });
    } finally {
      connection.release();
    }
  }
}
