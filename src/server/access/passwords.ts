import { createHash, createHmac, randomBytes, scrypt, timingSafeEqual } from "node:crypto";
import { limits } from "../../base/limits.ts";
import { HostTurns } from "./host-turns.ts";

/**
 * Hashes passwords slowly, so that stolen hashes are of little use, and checks them. One is hashed at a time: all threads that Node.js
 * has for this also write to the disk. A password that was right once is recognised quickly, since clients open many connections.
 */
export class Passwords {
  /** Marks of passwords that were right, with a key that only this process knows. */
  readonly #known: Set<string> = new Set();
  readonly #key: Buffer = randomBytes(32);
  readonly #turns = new HostTurns();
  /** Slow hashes under way, by mark: the connections of a pool log in side by side, and share one. */
  readonly #underWay = new Map<string, Promise<Buffer>>();

  /** The hash of a new password, with a salt of its own. */
  async hash(password: Buffer): Promise<string> {
    const salt = randomBytes(16);
    const digest = await this.#turns.run(thisNode, () => slowDigest(password, salt));
    return `scrypt-${salt.toString("hex")}-${digest.toString("hex")}`;
  }

  /**
   * Finds the hash of a password among others; undefined: there is none. `host` is who asks. Rejects with BUSY if too many wait for
   * that.
   */
  async find(
    password: Buffer,
    hashes: Iterable<string>,
    host: string = thisNode,
  ): Promise<string | undefined> {
    const quick = createHash("sha256").update(password).digest();
    const markOf = (hash: string): string =>
      createHmac("sha256", this.#key).update(quick).update(hash).digest("base64");
    const slow: string[] = [];
    for (const hash of hashes) {
      if (!isSlow(hash)) {
        if (timingSafeEqual(quick, Buffer.from(hash, "hex"))) return hash;
      } else if (this.#known.has(markOf(hash))) return hash;
      else slow.push(hash);
    }
    for (const hash of slow) {
      const [, salt, digest] = hash.split("-");
      const mark = markOf(hash);
      const found = await this.#digest(mark, host, password, Buffer.from(salt!, "hex"));
      if (!timingSafeEqual(found, Buffer.from(digest!, "hex"))) continue;
      if (this.#known.size >= limits.passwordsKnownMax) this.#known.clear();
      this.#known.add(mark);
      return hash;
    }
    return undefined;
  }

  /**
   * Whether a password has one of the hashes of a user. A wrong one takes a slow hash also where there is none to compare it with, so
   * that the time does not tell who is a user.
   */
  async isRight(name: string, password: Buffer, hashes: readonly string[], host: string): Promise<boolean> {
    const salt = createHmac("sha256", this.#key).update(name).digest("hex");
    const all = hashes.some(isSlow) ? hashes : [...hashes, `scrypt-${salt}-${"0".repeat(64)}`];
    return (await this.find(password, all, host)) !== undefined;
  }

  #digest(mark: string, host: string, password: Buffer, salt: Buffer): Promise<Buffer> {
    const key = `${host} ${mark}`;
    const digest =
      this.#underWay.get(key) ??
      this.#turns.run(host, () => slowDigest(password, salt)).finally(() => this.#underWay.delete(key));
    this.#underWay.set(key, digest);
    return digest;
  }
}

/** Stands for a host where users are changed. */
const thisNode = "";

function isSlow(hash: string): boolean {
  return hash.startsWith("scrypt-");
}

/** About 30 ms and 16 MiB for each guess: Node.js' own costs. */
function slowDigest(password: Buffer, salt: Buffer): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    scrypt(password, salt, 32, (error, digest) => (error === null ? resolve(digest) : reject(error)));
  });
}
