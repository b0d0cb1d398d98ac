import { hmac } from "../platform/hmac.ts";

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

  /** The secrets to prove to a dialer. Release 0.6.0 reads only the first two. */
  get offered(): readonly string[] {
    return [...this.#configured, ...this.#keys];
  }

  get #keys(): string[] {
    const key = this.current === "" ? this.#key() : undefined;
    return key === undefined ? [] : [key];
  }
}
