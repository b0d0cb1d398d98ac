import { limits } from "../../base/limits.ts";
import type { PushMessage } from "../../protocol/push-message.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { Server } from "../server.ts";
import { ClientObserver } from "./client-observer.ts";
import type { Connection } from "./connection.ts";

/** The reply buffer of a client. It keeps push messages and MONITOR lines out of incomplete replies. */
export class ClientReplies extends ReplyWriter {
  override readonly observer: ClientObserver;
  /** Total reply bytes that server-handled commands such as INFO have written in the running transaction. */
  ownReplyBytes = 0;
  /** Total bytes passed to the client's stream. */
  sentBytes = 0;
  /** Whether any output waits for `releaseHeld`. */
  hasHeld = false;
  /** Bytes of the held push messages. */
  heldBytes = 0;
  /** The push messages and MONITOR lines that wait until the current reply is complete. */
  #held: (PushMessage | string)[] = [];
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

  /** Writes a push message, immediately or after the reply that is being written. */
  override pushMessage(message: PushMessage): void {
    if (this.observer.isReplying) {
      this.#hold(message);
      this.heldBytes += message.length;
    } else super.pushMessage(message);
  }

  /** Writes a MONITOR line, ordered like a push message. */
  monitorLine(line: string): void {
    if (this.observer.isReplying) this.#hold(line);
    else this.simple(line);
  }

  #hold(output: PushMessage | string): void {
    this.#held.push(output);
    this.hasHeld = true;
  }

  /** Discards the MONITOR lines of a transaction that was rolled back. */
  discardHeldLines(): void {
    this.#held = this.#held.filter((output) => typeof output !== "string");
  }

  /** Writes the held output after a reply, unless an enclosing reply is still incomplete. */
  releaseHeld(): void {
    if (this.observer.isReplying) return;
    this.hasHeld = false;
    this.heldBytes = 0;
    for (const output of this.#held.splice(0)) {
      if (typeof output === "string") this.simple(output);
      else super.pushMessage(output);
    }
  }
}
