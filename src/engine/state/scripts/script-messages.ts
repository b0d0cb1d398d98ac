/** A message that a script has sent with PUBLISH or SPUBLISH. */
export interface ScriptMessage {
  readonly kind: "channel" | "shard";
  readonly channel: Buffer;
  readonly message: Buffer;
}

/**
 * Keeps the messages of scripts, and of PUBLISH between MULTI and EXEC, until their transaction can no longer be undone. They are sent
 * in their order, also among the events of keys. Every member tells its own subscribers what scripts publish.
 */
export class ScriptMessages {
  deliver: (message: ScriptMessage) => void = () => {};
  readonly #countChanges: () => number;
  /** Each message with the number of changes that its transaction had made before it. */
  readonly #pending: { readonly send: () => void; readonly changes: number }[] = [];
  #sent = 0;

  constructor(countChanges: () => number) {
    this.#countChanges = countChanges;
  }

  add(message: ScriptMessage): void {
    this.whenCommitted(() => this.deliver(message));
  }

  /** Calls `send` when the running transaction is carried out, and not at all if it is undone. */
  whenCommitted(send: () => void): void {
    this.#pending.push({ send, changes: this.#countChanges() });
  }

  /** Sends the messages that came before the change with this index. A listener calls this before it tells of that change. */
  sendBefore(change: number): void {
    const pending = this.#pending;
    while (this.#sent < pending.length && pending[this.#sent]!.changes <= change)
      pending[this.#sent++]!.send();
  }

  /** Called at the end of each transaction, after listeners have heard its changes. */
  end(isCommitted: boolean): void {
    if (this.#pending.length === 0) return;
    if (isCommitted) this.sendBefore(Number.POSITIVE_INFINITY);
    this.#pending.length = 0;
    this.#sent = 0;
  }
}
