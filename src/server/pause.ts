import type { Clock, Timer } from "../platform/clock.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Command } from "../protocol/commands/definition.ts";
import type { Store } from "../replica/contract.ts";
import { longTimer } from "./long-timer.ts";

/** The CLIENT PAUSE mode: pause all commands, or only those that may write. */
type PauseKind = "all" | "write";

/** A client whose command is held. `drain` is called when it may try again. */
export interface Waiter {
  drain(): void;
}

/** CLIENT PAUSE: holds the commands of this node's clients for a while, for example before a planned failover. */
export class Pause {
  readonly #clock: Clock;
  readonly #held = new Set<Waiter>();
  #kind: PauseKind | undefined;
  #endMs = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts a pause. A running pause is never shortened, and never relaxed from "all" to "write". */
  begin(kind: PauseKind, forMs: number): void {
    if (this.#kind !== "all") this.#kind = kind;
    this.#endMs = Math.max(this.#endMs, this.#clock.monotonicMs() + forMs);
    this.#timer?.cancel();
    this.#wait();
  }

  end(): void {
    this.#timer?.cancel();
    this.#kind = undefined;
    this.#endMs = 0;
    const held = [...this.#held];
    this.#held.clear();
    // Resume clients in the next event loop iteration: CLIENT UNPAUSE may run inside a transaction, and no
    // other command may be submitted until that ends.
    for (const client of held) this.#clock.nextTurn(() => client.drain());
  }

  get isOn(): boolean {
    return this.#kind !== undefined;
  }

  /** Whether a command has to wait. If so, `client` is notified when the pause ends. */
  holds(client: Waiter, mayWrite: boolean): boolean {
    if (this.#kind === undefined) return false;
    if (this.#kind === "write" && !mayWrite) return false;
    this.#held.add(client);
    return true;
  }

  /** Whether a command of this client waits for the end of the pause. */
  has(client: Waiter): boolean {
    return this.#held.has(client);
  }

  forget(client: Waiter): void {
    this.#held.delete(client);
  }

  #wait(): void {
    this.#timer = longTimer(this.#clock, Math.max(0, this.#endMs - this.#clock.monotonicMs()), () => {
      // A timer may fire up to a millisecond early.
      if (this.#clock.monotonicMs() < this.#endMs) this.#wait();
      else this.end();
    });
  }
}

/**
 * Whether CLIENT PAUSE WRITE holds a command because other clients can see its effect. As in Redis, SCRIPT
 * LOAD is exempt, since it changes no key.
 */
export function isSeenByOthers(store: Store, command: Command, args: Arguments): boolean {
  const { isWrite, publishes, pausesAsWrite } = command;
  if (pausesAsWrite === false || store.isReadOnlyScript(command, args)) return false;
  return isWrite || publishes !== undefined || pausesAsWrite === true;
}
