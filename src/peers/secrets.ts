import { limits } from "../base/limits.ts";
import { hmac } from "../platform/hmac.ts";
import type { Hello } from "./hello.ts";

/**
 * Returns the secret that all members of a cluster can derive from their data directories, and no other node. Unlike a
 * password, it never changes, so members stay connected while passwords are rotated.
 */
export function clusterKeyOf(identity: {
  readonly clusterId: string;
  readonly hashKey: readonly number[];
}): string {
  return hmac(identity.hashKey.join(" "), `cluster key ${identity.clusterId}`);
}

/**
 * The secrets with which a node authenticates its peers: the current one and, during a rotation, the previous one.
 * Without a current one, members prove the cluster key, and other nodes the empty secret.
 */
export class ClusterSecrets {
  readonly current: string;
  /** The current secret, followed by the previous one if there is one. */
  readonly #configured: readonly string[];
  readonly #key: () => string | undefined;
  /** The processes of earlier releases (by `Hello.run`) that have rejected the previous secret. */
  readonly #rejectedPrevious = new Set<string>();

  /** An empty `previous` means that there is none. `key` returns the result of `clusterKeyOf`, once it is known. */
  constructor(current: string, previous: string = "", key: () => string | undefined = () => undefined) {
    this.current = current;
    this.#configured = previous === "" || previous === current ? [current] : [current, previous];
    this.#key = key;
  }

  get hasPrevious(): boolean {
    return this.#configured.length > 1;
  }

  /** The secrets in the order in which a dialer prefers them. */
  get all(): readonly string[] {
    return [...this.#keys, ...this.#configured];
  }

  isPrevious(secret: string): boolean {
    return secret === this.#configured[1];
  }

  /**
   * Returns the secrets to prove to a dialer. Release 0.6.0 reads only the first two. An earlier release accepts only
   * one proof, so it gets the previous secret first, and the other one after each rejection.
   */
  offeredTo({ twoProofs, run }: Hello): readonly string[] {
    if (twoProofs) return [...this.#configured, ...this.#keys];
    return this.hasPrevious && !this.#rejectedPrevious.has(run) ? this.#configured.slice(1) : [this.current];
  }

  get #keys(): string[] {
    const key = this.current === "" ? this.#key() : undefined;
    return key === undefined ? [] : [key];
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
