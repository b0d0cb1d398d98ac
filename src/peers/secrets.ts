import { limits } from "../base/limits.ts";
import type { Hello } from "./hello.ts";

/** The secrets with which a node authenticates its peers: the current one and, during a rotation, the previous one. */
export class ClusterSecrets {
  readonly current: string;
  /** The current secret, followed by the previous one if there is one. */
  readonly all: readonly string[];
  /** The processes of earlier releases (by `Hello.run`) that have rejected the previous secret. */
  readonly #rejectedPrevious = new Set<string>();

  /** An empty `previous` means that there is none. */
  constructor(current: string, previous: string = "") {
    this.current = current;
    this.all = previous === "" || previous === current ? [current] : [current, previous];
  }

  get hasPrevious(): boolean {
    return this.all.length > 1;
  }

  /**
   * Returns the secrets to prove to a dialer. An earlier release accepts only one proof, so it gets the
   * previous secret first, and the other one after each rejection.
   */
  offeredTo({ twoProofs, run }: Hello): readonly string[] {
    if (twoProofs || !this.hasPrevious) return this.all;
    return this.#rejectedPrevious.has(run) ? [this.current] : this.all.slice(1);
  }

  /** Records that a dialer has rejected the secrets that `offeredTo` returned. */
  rejectedBy({ run }: Hello, offered: readonly string[]): void {
    if (offered.includes(this.current)) {
      this.#rejectedPrevious.delete(run);
      return;
    }
    // These dialers are not authenticated, so their number must be bounded.
    if (this.#rejectedPrevious.size >= limits.peerGreetingsMax) this.#rejectedPrevious.clear();
    this.#rejectedPrevious.add(run);
  }
}
