/** A message that a script has sent with PUBLISH or SPUBLISH. */
export interface ScriptMessage {
  readonly kind: "channel" | "shard";
  readonly channel: Buffer;
  readonly message: Buffer;
}

/**
 * Holds the Pub/Sub messages that scripts and transactions publish until the transaction commits. They are
 * sent in order, also relative to keyspace events. Each member delivers a script's messages to its own
 * subscribers.
 */
export class ScriptMessages {
  deliver: (message: ScriptMessage) => void = () => {};
  readonly #countChanges: () => number;
  /** The queued messages, each with the number of key changes that its transaction had made before it. */
  readonly #pending: { readonly send: () => void; readonly changes: number }[] = [];
  #sent = 0;

  constructor(countChanges: () => number) {
    this.#countChanges = countChanges;
  }

  /** Whether the running transaction has published a message. */
  get hasPending(): boolean {
    return this.#pending.length > 0;
  }

  add(message: ScriptMessage): void {
    this.whenCommitted(() => this.deliver(message));
  }

  /** Calls `send` when the running transaction commits, and never if it is undone. */
  whenCommitted(send: () => void): void {
    this.#pending.push({ send, changes: this.#countChanges() });
  }

  /**
   * Sends the messages that the transaction published before its key change with the index `change`. A
   * listener calls this before it sends the keyspace event for that change.
   */
  sendBefore(change: number): void {
    const pending = this.#pending;
    while (this.#sent < pending.length && pending[this.#sent]!.changes <= change)
      pending[this.#sent++]!.send();
  }

  /** Called at the end of each transaction, after listeners have received its changes. */
  end(isCommitted: boolean): void {
    if (this.#pending.length === 0) return;
    if (isCommitted) this.sendBefore(Number.POSITIVE_INFINITY);
    this.#pending.length = 0;
    this.#sent = 0;
  }
}
