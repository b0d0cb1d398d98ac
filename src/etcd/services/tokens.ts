import { scryptSync } from "node:crypto";
import type { User } from "../../engine/state/users/rights.ts";
import { defaultUser } from "../../engine/state/users/users.ts";
import { hmac, isSameDigest } from "../../platform/hmac.ts";
import type { Random } from "../../platform/random.ts";
import type { ServerContext } from "../../server/context.ts";

/** Makes and checks tokens. Their key is not in the store, so a backup does not help to make one. */
export class Tokens {
  readonly #server: ServerContext;
  readonly #random: Random;
  readonly #clusterSecret: string;
  readonly #ownSecret: string;
  /** The last slow hash of `requirepass`, with what it was made from. */
  #stretched = { source: "", secret: "" };

  constructor(server: ServerContext, random: Random, clusterSecret: string) {
    this.#server = server;
    this.#random = random;
    this.#clusterSecret = clusterSecret;
    this.#ownSecret = random.bytes(32).toString("hex");
  }

  /** A token for a user who has logged in by this name. */
  make(name: string, user: User): string {
    const nonce = this.#random.bytes(16).toString("hex");
    return `${Buffer.from(name).toString("base64url")}.${nonce}.${this.#proofOf(user, nonce)}`;
  }

  /** The user of a token; undefined: the token is wrong, or has ended. */
  ownerOf(token: string, userNamed: (name: string) => User | undefined): User | undefined {
    const [encoded = "", nonce = "", proof = ""] = token.split(".");
    const user = userNamed(Buffer.from(encoded, "base64url").toString());
    return user?.rules.isOn && isSameDigest(proof, this.#proofOf(user, nonce)) ? user : undefined;
  }

  /** The passwords are part of the proof, so a token ends when they change. */
  #proofOf({ name, rules }: User, nonce: string): string {
    const { access, settings } = this.#server;
    const passwords =
      name === defaultUser && !access.isDefaultChanged ? [settings.requirepass] : [...rules.passwords];
    return hmac(this.#secret, JSON.stringify(["etcd token", name, passwords, nonce]));
  }

  /**
   * Members without a secret may share only `requirepass`. Its slow hash is the key then: a token that the password itself had
   * signed would let its holder try millions of guesses a second.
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
