import { scryptSync } from "node:crypto";
import type { User } from "../../engine/state/users/user.ts";
import { defaultUser } from "../../engine/state/users/users.ts";
import { hmac, isSameDigest } from "../../platform/hmac.ts";
import type { Random } from "../../platform/random.ts";
import type { ServerContext } from "../../server/context.ts";

/**
 * Creates and verifies auth tokens. The signing key is not in the store, so a backup cannot be used to forge
 * one.
 */
export class Tokens {
  readonly #server: ServerContext;
  readonly #random: Random;
  readonly #clusterSecret: string;
  readonly #ownSecret: string;
  /**
   * The cached scrypt hash of `requirepass` (`secret`), and the salt and password that it was computed from
   * (`source`).
   */
  #stretched = { source: "", secret: "" };

  constructor(server: ServerContext, random: Random, clusterSecret: string) {
    this.#server = server;
    this.#random = random;
    this.#clusterSecret = clusterSecret;
    this.#ownSecret = random.bytes(32).toString("hex");
  }

  /**
   * Creates a token for a user who has authenticated under `name`. While the cluster secret is rotated, it has
   * a signature for each secret, so that all members accept it.
   */
  make(name: string, user: User): string {
    const nonce = this.#random.bytes(16).toString("hex");
    return `${Buffer.from(name).toString("base64url")}.${nonce}.${this.#signaturesOf(user, nonce).join(".")}`;
  }

  /** Returns the user of a token, or undefined if the token is invalid or the password has changed. */
  ownerOf(token: string, userNamed: (name: string) => User | undefined): User | undefined {
    const [encoded = "", nonce = "", ...given] = token.split(".", 4);
    const user = userNamed(Buffer.from(encoded, "base64url").toString());
    if (!user?.rules.isOn) return undefined;
    const isValid = this.#signaturesOf(user, nonce).some((own) =>
      given.some((one) => isSameDigest(one, own)),
    );
    return isValid ? user : undefined;
  }

  /**
   * Returns a token's HMACs. They cover the user's passwords, so changing them invalidates the token. The one
   * for the previous cluster secret comes first, because members that do not have the new secret yet know only that.
   */
  #signaturesOf({ name, rules }: User, nonce: string): string[] {
    const { access, settings } = this.#server;
    const passwords =
      name === defaultUser && !access.isDefaultChanged
        ? [access.requirepass.hash ?? settings.requirepass]
        : [...rules.passwords];
    const text = JSON.stringify(["etcd token", name, passwords, nonce]);
    return [settings.previousClusterSecret, this.#secret]
      .filter((key) => key !== "")
      .map((key) => hmac(key, text));
  }

  /**
   * The signing key: the cluster secret, else the scrypt hash of `requirepass`, else a random per-process
   * key. scrypt is needed because a token signed with the plain password would let its holder test millions
   * of guesses per second.
   */
  get #secret(): string {
    if (this.#clusterSecret !== "") return this.#clusterSecret;
    const { settings, parts } = this.#server;
    if (settings.requirepass === "") return this.#ownSecret;
    const salt = `etcd token ${parts.clusterId()}`;
    const source = `${salt} ${settings.requirepass}`;
    if (this.#stretched.source !== source)
      this.#stretched = { source, secret: scryptSync(settings.requirepass, salt, 32).toString("hex") };
    return this.#stretched.secret;
  }
}
