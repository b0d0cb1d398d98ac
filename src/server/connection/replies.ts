import { limits } from "../../base/limits.ts";
import type { PushMessage } from "../../protocol/push-message.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { Server } from "../server.ts";
import { ClientObserver } from "./client-observer.ts";
import type { Connection } from "./connection.ts";
import { ReplyQueue } from "./reply-queue.ts";

/** A push message, a MONITOR line, or an invalidation of CLIENT TRACKING. */
type HeldOutput = PushMessage | string | { readonly invalidation: PushMessage };

/**
 * The reply buffer of a client, and the only path for its push messages and MONITOR lines.
 *
 * The engine and the replica may remove a reply from the buffer, to postpone it or to replace it with an error.
 * Messages therefore stay outside the buffer from the start of a command until the connection calls `releaseHeld`.
 */
export class ClientReplies extends ReplyWriter {
  override readonly observer: ClientObserver;
  readonly queue: ReplyQueue = new ReplyQueue(this);
  /** Total reply bytes that server-handled commands such as INFO have written in the running transaction. */
  ownReplyBytes = 0;
  /** Total bytes passed to the client's stream. */
  sentBytes = 0;
  /** Whether a command has started since the last `releaseHeld`, so that the end of the buffer may still be removed. */
  isHolding = false;
  /** Whether such a command has read keys that the client may cache. */
  hasCacheableReply = false;
  /** Bytes of the held push messages. */
  heldBytes = 0;
  /** The push messages and MONITOR lines that wait for `releaseHeld`. */
  #held: HeldOutput[] = [];
  readonly #server: Server;
  readonly #connection: Connection;

  constructor(connection: Connection) {
    super(connection.server.outputPool);
    this.#server = connection.server;
    this.#connection = connection;
    this.observer = new ClientObserver(connection, this);
  }

  /**
   * The size at which a reply stops growing. A low `maxmemory-clients` reduces it, because a larger reply
   * would disconnect the client anyway.
   */
  protected override get bytesMax(): number {
    const { clientBytesMax } = this.#server.settings;
    const bytesMin = this.#server.ownLimits.outputBytesMax / 4;
    return Math.min(limits.outputBytesMax, Math.max(clientBytesMax, bytesMin));
  }

  override get isForClient(): boolean {
    return true;
  }

  override get mayLend(): boolean {
    return !this.observer.isInTransaction && !this.#connection.speaksText;
  }

  override error(text: string): void {
    super.error(text);
    this.observer.onError(text);
  }

  override refuse(text: string): void {
    const encoded = this.#connection.link?.encodeRefusal(text);
    if (encoded === undefined) {
      this.error(text);
      return;
    }
    this.errors++;
    this.raw(encoded);
    this.observer.onError(text);
  }

  override truncate(length: number): void {
    super.truncate(length);
    this.observer.hasUnclaimedReply = false;
  }

  override cut(length: number): Buffer {
    // A blocking command, which is always the last one, may never be answered. Do not wait for its reply.
    if (this.hasCacheableReply) this.queue.postponeRead(this.queue.owed - (this.#connection.mayWait ? 1 : 0));
    return super.cut(length);
  }

  /** Writes a push message, immediately or after the reply of the running command. */
  override pushMessage(message: PushMessage): void {
    if (this.isHolding) {
      this.#held.push(message);
      this.heldBytes += message.length;
    } else super.pushMessage(message);
  }

  /** Like `pushMessage`, but writes the message again after any postponed reply to a read. */
  pushInvalidation(invalidation: PushMessage): void {
    if (this.isHolding) {
      this.#held.push({ invalidation });
      this.heldBytes += invalidation.length;
    } else {
      super.pushMessage(invalidation);
      this.queue.repeatAfterReads(invalidation);
    }
  }

  /** Writes a MONITOR line, ordered like a push message. */
  monitorLine(line: string): void {
    if (this.isHolding) this.#held.push(line);
    else this.simple(line);
  }

  /** Discards the MONITOR lines of a transaction that was rolled back. */
  discardHeldLines(): void {
    this.#held = this.#held.filter((output) => typeof output !== "string");
  }

  /** Writes the held output, unless a reply is incomplete. Call it only where no complete reply can be removed any more. */
  releaseHeld(): void {
    if (!this.isHolding || this.observer.isReplying) return;
    this.isHolding = false;
    this.hasCacheableReply = false;
    if (this.#held.length === 0) return;
    this.heldBytes = 0;
    for (const output of this.#held.splice(0)) {
      if (typeof output === "string") this.simple(output);
      else if ("invalidation" in output) this.pushInvalidation(output.invalidation);
      else super.pushMessage(output);
    }
  }
}
