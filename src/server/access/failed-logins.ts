import { createHash } from "node:crypto";
import { limits } from "../../base/limits.ts";
import { hostOf } from "./host.ts";

/**
 * Slows down the search for a password: after some wrong ones in a row for one user from one host, each further one is checked later
 * than the one before. Only the right password of that user ends that.
 */
export class FailedLogins {
  /** Wrong passwords in a row, by host and user, with the time of the last one. */
  readonly #failures: Map<string, { count: number; atMs: number }> = new Map();

  /** After how many ms to check the next password. A delay behind the check would hold up nobody: silence would mean "wrong". */
  delayMs(address: string, user: string, nowMs: number): number {
    const count = this.#failures.size === 0 ? 0 : this.#countOf(keyOf(address, user), nowMs);
    return count < freeFailures ? 0 : Math.min(longestMs, 2 ** (count - freeFailures) * 100);
  }

  failed(address: string, user: string, nowMs: number): void {
    const key = keyOf(address, user);
    const count = this.#countOf(key, nowMs) + 1;
    this.#failures.delete(key);
    this.#failures.set(key, { count, atMs: nowMs });
    for (const oldest of this.#failures.keys()) {
      if (this.#failures.size <= limits.addressesRemembered) break;
      this.#failures.delete(oldest);
    }
  }

  succeeded(address: string, user: string): void {
    if (this.#failures.size > 0) this.#failures.delete(keyOf(address, user));
  }

  #countOf(key: string, nowMs: number): number {
    const before = this.#failures.get(key);
    return before !== undefined && nowMs - before.atMs < forgottenAfterMs ? before.count : 0;
  }
}

/** A stranger chooses the name, which may be long. */
function keyOf(address: string, user: string): string {
  return `${hostOf(address)} ${createHash("sha256").update(user).digest("base64")}`;
}

/** Somebody who mistypes a password waits for nothing. */
const freeFailures = 5;
/** Long enough against guessing, and short for a program that has an old password and asks again and again. */
const longestMs = 1_000;
const forgottenAfterMs = 60_000;
