/** A message that a script has sent with PUBLISH or SPUBLISH. */
export interface ScriptMessage {
  readonly kind: "channel" | "shard";
  readonly channel: Buffer;
  readonly message: Buffer;
}

/** Keeps the messages of scripts until their transaction can no longer be undone. Every member tells its own subscribers. */
export class ScriptMessages {
  deliver: (message: ScriptMessage) => void = () => {};
  readonly #pending: ScriptMessage[] = [];

  add(message: ScriptMessage): void {
    this.#pending.push(message);
  }

  /** Called at the end of each transaction. */
  end(isCommitted: boolean): void {
    if (this.#pending.length === 0) return;
    const messages = this.#pending.splice(0);
    if (isCommitted) for (const message of messages) this.deliver(message);
  }
}
