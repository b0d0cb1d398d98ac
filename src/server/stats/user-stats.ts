import { isUtf8 } from "node:buffer";
import { limits } from "../../base/limits.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { commands } from "../../protocol/commands/table.ts";

/** The commands that this member has executed for one user. */
export class UserUsage {
  calls = 0;
  /** Their execution time. For small, fast commands, it is estimated from samples. */
  spentMs = 0;
  /** Number of executions since the last sample, by command ID. */
  readonly #untimedCalls = new Uint8Array(commands.length);

  /**
   * Decides whether to time an execution of a small, fast command, which all users together have called `allCalls`
   * times. Returns the number of executions that the sample represents, or 0 to skip it. The first executions are all
   * timed; then the interval between samples grows with the number of calls, so that rare commands and users have
   * statistics and frequent ones cost little.
   */
  sampleWeight({ id }: Command, allCalls: number): number {
    const weight = this.#untimedCalls[id]! + 1;
    const calls = weight * samplesMin;
    const isSampled = weight >= sampleIntervalMax || calls > allCalls || calls > this.calls;
    this.#untimedCalls[id] = isSampled ? 0 : weight;
    return isSampled ? weight : 0;
  }

  reset(): void {
    this.calls = 0;
    this.spentMs = 0;
    this.#untimedCalls.fill(0);
  }
}

/** Number of executions that are all timed before sampling starts. */
const samplesMin = 32;
/**
 * The longest interval between samples, in executions. It is prime, so that each element of a short repeating
 * sequence gets sampled.
 */
const sampleIntervalMax = 251;

/** The name of the entry for all users beyond `limits.userStatsMax`. No user has it, because it contains a space. */
const otherUsers = "(other users)";

/** The usage of each user, in a bounded number of entries. */
export class UserStats {
  readonly #users = new Map<string, UserUsage>();
  readonly #others = new UserUsage();
  #existing: ReadonlyMap<string, unknown> | undefined;

  /** The users that have executed a command. Their names are binary strings. */
  get all(): (readonly [name: string, usage: UserUsage])[] {
    return [...this.#users, [otherUsers, this.#others] as const].filter(([, { calls }]) => calls > 0);
  }

  /** Returns the entry of a user. It stays valid for as long as the user exists. */
  of(name: string): UserUsage {
    if (this.#users.size < limits.userStatsMax) return this.#users.getOrInsertComputed(name, newUsage);
    return this.#users.get(name) ?? this.#others;
  }

  /** Frees the entries of deleted users. `existing` must be a new map after each change. */
  retain(existing: ReadonlyMap<string, unknown>): void {
    if (existing === this.#existing) return;
    this.#existing = existing;
    for (const name of this.#users.keys()) if (!existing.has(name)) this.#users.delete(name);
  }

  reset(): void {
    for (const usage of [...this.#users.values(), this.#others]) usage.reset();
  }
}

/** Decodes a user's name. One that is not UTF-8 is shown in hexadecimal, so that different users have different labels. */
export function userLabel(name: string): string {
  const bytes = Buffer.from(name, "latin1");
  return isUtf8(bytes) ? bytes.toString() : `hex ${bytes.toString("hex")}`;
}

function newUsage(): UserUsage {
  return new UserUsage();
}
