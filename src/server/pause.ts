import type { Clock, Timer } from "../platform/clock.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Command } from "../protocol/commands/row.ts";
import type { Store } from "../replica/contract.ts";

/** What a pause holds up: everything, or only what may write. */
type PauseKind = "all" | "write";

/** A client whose command waits for the end of the pause. */
interface Held {
  drain(): void;
}

/** CLIENT PAUSE: holds up the commands of this node's clients for a while, as before a planned move to another node. */
export class Pause {
  readonly #clock: Clock;
  readonly #held = new Set<Held>();
  #kind: PauseKind | undefined;
  #endMs = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Begins a pause. One that runs already is never shortened, and never held up less. */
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
    for (const client of held) client.drain();
  }

  get isOn(): boolean {
    return this.#kind !== undefined;
  }

  /** Whether a command has to wait. `client` is told when the pause ends. */
  holds(client: Held, mayWrite: boolean): boolean {
    if (this.#kind === undefined) return false;
    if (this.#kind === "write" && !mayWrite) return false;
    this.#held.add(client);
    return true;
  }

  /** Whether a command of this client waits for the end of the pause. */
  has(client: Held): boolean {
    return this.#held.has(client);
  }

  forget(client: Held): void {
    this.#held.delete(client);
  }

  /** A timer of Node.js takes 31 bits of milliseconds, and a pause may be longer. */
  #wait(): void {
    const restMs = this.#endMs - this.#clock.monotonicMs();
    this.#timer = this.#clock.after(Math.min(Math.max(0, restMs), timerMsMax), () => {
      if (this.#clock.monotonicMs() < this.#endMs) this.#wait();
      else this.end();
    });
  }
}

const timerMsMax = 2 ** 31 - 1;

/** Whether other clients may see what a command does. A script that is only loaded changes no key, and Redis lets it pass. */
export function isSeenByOthers(store: Store, command: Command, args: Arguments): boolean {
  const { fullName, isWrite, publishes, pausesAsWrite } = command;
  if (fullName === "script|load" || store.isReadOnlyScript(command, args)) return false;
  return isWrite || publishes !== undefined || pausesAsWrite === true;
}
