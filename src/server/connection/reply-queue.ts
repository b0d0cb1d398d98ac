import { assert } from "../../base/assert.ts";
import { Fifo } from "../../base/fifo.ts";
import { limits } from "../../base/limits.ts";
import type { PushMessage } from "../../protocol/push-message.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";

/**
 * Keeps a client's replies in command order. The replica writes its replies into `out`, immediately or later.
 * If the connection answers a command locally while earlier replies are outstanding ("owed"), that reply is
 * held until they are written. For example:
 *
 *   SET a 1   owed reply 1
 *   MULTI     held until after reply 1
 *   INCR a    held until after reply 1 (QUEUED)
 *   EXEC      owed reply 2
 *   PING      held until after reply 2
 *
 * It also repeats the invalidations that overtake the reply to a read, since a client could otherwise cache that
 * reply forever.
 */
export class ReplyQueue {
  /** The number of accepted commands whose replies are outstanding. */
  owed = 0;
  /** Memory of the held replies and invalidations. */
  heldBytes = 0;
  readonly #out: ReplyWriter;
  readonly #held: Fifo<HeldReply> = new Fifo();
  /** Number of replies that were outstanding and have been written, since the connection opened. */
  #writtenCount = 0;
  /** The value of `#writtenCount` at which all postponed replies to reads are written. */
  #postponedUntil = 0;
  #repeated: Fifo<{ readonly after: number; readonly message: PushMessage }> | undefined;

  constructor(out: ReplyWriter) {
    this.#out = out;
  }

  /**
   * Whether the held replies have reached their limit, so that the next local command has to wait for earlier
   * replies.
   */
  get isFull(): boolean {
    return this.heldBytes >= limits.heldReplyBytesMax;
  }

  /** Records an accepted command that will be answered later. */
  owe(): void {
    this.owed++;
  }

  /**
   * Called when the oldest outstanding reply is complete in `out`. Appends the held replies that follow it.
   */
  answered(): void {
    assert(this.owed > 0, "only a command that awaits its reply is answered");
    this.owed--;
    this.#writtenCount++;
    for (let next = this.#held.peek(); next?.after === this.#writtenCount; next = this.#held.peek()) {
      this.#held.shift();
      this.heldBytes -= memoryOf(next.reply);
      this.#out.raw(next.reply);
    }
    while (this.#repeated?.peek()?.after === this.#writtenCount) {
      const { message } = this.#repeated.shift()!;
      this.heldBytes -= memoryOf(message);
      this.#out.pushMessage(message);
    }
  }

  /** Records that one of the next `count` replies belongs to a read that has been executed already. */
  postponeRead(count: number): void {
    this.#postponedUntil = Math.max(this.#postponedUntil, this.#writtenCount + count);
  }

  /** Writes an invalidation again after the postponed replies to reads, if there are any. */
  repeatAfterReads(message: PushMessage): void {
    if (this.#postponedUntil <= this.#writtenCount) return;
    this.#repeated ??= new Fifo();
    this.#repeated.push({ after: this.#postponedUntil, message });
    this.heldBytes += memoryOf(message);
  }

  /**
   * Removes the latest reply, which starts at offset `before`, from `out` and holds it until all outstanding
   * replies are written.
   */
  hold(before: number): void {
    assert(this.owed > 0, "a reply is held only while earlier ones are outstanding");
    const held = { after: this.#writtenCount + this.owed, reply: this.#out.cut(before) };
    this.#held.push(held);
    this.heldBytes += memoryOf(held.reply);
  }
}

interface HeldReply {
  /** The sequence number of the outstanding reply that must be written before this one. */
  readonly after: number;
  readonly reply: Buffer;
}

/** Memory of a held reply or message: its bytes and two objects. */
function memoryOf({ length }: Buffer | PushMessage): number {
  return length + 192;
}
