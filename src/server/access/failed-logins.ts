import { limits } from "../../base/limits.ts";
import { hostOf } from "./host.ts";

/**
 * Slows down the search for a password: after some wrong ones in a row from one address, each further answer to that address comes
 * later than the one before. A right password ends that.
 */
export class FailedLogins {
  /** Wrong passwords in a row, by address without the port, with the time of the last one. */
  readonly #failures: Map<string, { count: number; atMs: number }> = new Map();

  /** Notes a wrong password. Returns after how many ms to answer. */
  failed(address: string, nowMs: number): number {
    const host = hostOf(address);
    const before = this.#failures.get(host);
    const isNear = before !== undefined && nowMs - before.atMs < forgottenAfterMs;
    const count = isNear ? before.count + 1 : 1;
    this.#failures.delete(host);
    this.#failures.set(host, { count, atMs: nowMs });
    for (const oldest of this.#failures.keys()) {
      if (this.#failures.size <= limits.addressesRemembered) break;
      this.#failures.delete(oldest);
    }
    return count <= freeFailures ? 0 : Math.min(longestMs, 2 ** (count - freeFailures) * 50);
  }

  succeeded(address: string): void {
    if (this.#failures.size > 0) this.#failures.delete(hostOf(address));
  }
}

/** Somebody who mistypes a password waits for nothing. */
const freeFailures = 5;
/** Long enough against guessing, and short for a program that has an old password and asks again and again. */
const longestMs = 1_000;
const forgottenAfterMs = 60_000;
