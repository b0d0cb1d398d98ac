import { assert } from "../../base/assert.ts";
import { Fifo } from "../../base/fifo.ts";
import { limits } from "../../base/limits.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";

/**
 * Keeps the replies to a client in the order of its commands. The replica writes its replies into `out`, at once or later.
 * When the connection answers a command before that, its reply is held until the replica has answered the earlier commands:
 *
 *     commands   SET a 1   MULTI   INCR a   EXEC   PING
 *     replica    owes 1                     owes 2
 *     held                 behind 1         …      behind 2
 */
export class ReplyQueue {
  /** Number of commands that were taken and whose replies are still to come. */
  owed = 0;
  /** Memory of the held replies. */
  heldBytes = 0;
  readonly #out: ReplyWriter;
  readonly #held: Fifo<HeldReply> = new Fifo();
  /** Number of owed replies that were given, since the connection began. */
  #given = 0;

  constructor(out: ReplyWriter) {
    this.#out = out;
  }

  /** Whether the held replies have reached their limit: the next local command has to wait for the replies before it. */
  get isFull(): boolean {
    return this.heldBytes >= limits.heldReplyBytesMax;
  }

  /** Notes a command that was taken and will be answered later. */
  owe(): void {
    this.owed++;
  }

  /** The oldest owed reply is complete in `out`: appends the held replies that follow it. */
  answered(): void {
    assert(this.owed > 0, "only a command that awaits its reply is answered");
    this.owed--;
    this.#given++;
    for (let next = this.#held.peek(); next?.behind === this.#given; next = this.#held.peek()) {
      this.#held.shift();
      this.heldBytes -= memoryOf(next);
      this.#out.raw(next.reply);
    }
  }

  /** Cuts the reply to the latest command, which begins at `before`, out of `out` and holds it behind all owed replies. */
  hold(before: number): void {
    assert(this.owed > 0, "a reply is held only while earlier ones are outstanding");
    const held = { behind: this.#given + this.owed, reply: this.#out.cut(before) };
    this.#held.push(held);
    this.heldBytes += memoryOf(held);
  }
}

interface HeldReply {
  /** Number of the owed reply that comes right before this one, counted since the connection began. */
  readonly behind: number;
  readonly reply: Buffer;
}

/** Memory of a held reply: its bytes and two objects. */
function memoryOf({ reply }: HeldReply): number {
  return reply.length + 192;
}
