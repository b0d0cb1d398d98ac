import assert from "node:assert/strict";
import type { Engine } from "../../../src/engine/engine.ts";
import type { Callers } from "../../../src/engine/state/waiters/callers.ts";
import { ReplyWriter } from "../../../src/protocol/reply-writer.ts";
import { decode, EngineClient, show, type Word } from "./harness.ts";

/** Simulated clients that run blocking commands on an engine. `replies` holds the outcome of each. */
export class WaitingClients implements Callers {
  readonly engine: EngineClient;
  /** The reply to each client's command, by client name. It is "waits" while the command is blocked. */
  readonly replies: Map<string, string> = new Map();
  readonly #names = new Map<number, string>();
  readonly #out = new ReplyWriter();

  constructor(engine?: Engine) {
    this.engine = new EngineClient(engine);
    this.engine.engine.waiters.callers = this;
  }

  /** Executes a blocking command for the client `name` of a cluster member. Returns its reply, or "waits". */
  call(name: string, words: readonly Word[], member = "n1"): string {
    const { engine } = this.engine;
    const replies = this.engine.replies("KVORUM", "WAIT", member, 0, ...words);
    const outcome = engine.waiters.call.takeOutcome();
    if (outcome.name === "blocked") this.#names.set(outcome.id, name);
    const reply = outcome.name === "blocked" ? "waits" : replies.map(show).join(" ");
    this.replies.set(name, reply);
    return reply;
  }

  /** Returns the ID of a client's blocked command. */
  idOf(name: string): number {
    return [...this.#names].find(([, each]) => each === name)![0];
  }

  /** Confirms the offer of a client, as its member would. */
  confirm(name: string): void {
    const id = this.idOf(name);
    const { state } = this.engine.engine.waiters.find(id)!;
    assert.ok(state.name !== "queued");
    this.engine.run("KVORUM", "CONFIRM", id, state.revision);
  }

  dismissed(waiter: { readonly id: number }, error: string): void {
    this.outOf().error(error);
    this.answered(waiter);
  }

  offered(): void {}

  outOf(): ReplyWriter {
    this.#out.protocol = this.engine.protocol;
    return this.#out;
  }

  answered({ id }: { readonly id: number }): void {
    this.replies.set(this.#names.get(id)!, decode(this.#out).map(show).join(" "));
    this.#names.delete(id);
  }

  removed({ id }: { readonly id: number }): void {
    this.replies.set(this.#names.get(id)!, "removed");
    this.#names.delete(id);
  }
}
