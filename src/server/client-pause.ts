import type { Clock, Timer } from "../platform/clock.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Command } from "../protocol/commands/definition.ts";
import type { Store } from "../replica/contract.ts";
import { type HeldClient, WaitList } from "../replica/hold.ts";
import { longTimer } from "./long-timer.ts";

/** The CLIENT PAUSE mode: pause all commands, or only those that may write. */
type PauseKind = "all" | "write";

/** CLIENT PAUSE: holds the commands of this node's clients for a while, for example before a planned failover. */
export class ClientPause {
  readonly #clock: Clock;
  readonly #held: WaitList;
  #kind: PauseKind | undefined;
  #endMs = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#held = new WaitList(clock, "pause");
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
    this.#held.release();
  }

  get isOn(): boolean {
    return this.#kind !== undefined;
  }

  /** Whether a command has to wait. If so, it is held until the pause ends. */
  holds(client: HeldClient, mayWrite: boolean): boolean {
    if (this.#kind === undefined) return false;
    if (this.#kind === "write" && !mayWrite) return false;
    this.#held.add(client);
    return true;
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
