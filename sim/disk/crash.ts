import type { Prng } from "../prng.ts";

/**
 * What a crash leaves on the disk. After every kind except "process", whatever remains is durable.
 *
 * - process: only the process died. No completed change is lost, but unsynced changes are still not durable.
 *   A prefix of a write in flight has been written.
 * - all-kept, all-lost: the machine stopped, and all or none of the unsynced changes had reached the disk.
 * - subset: an arbitrary subset of unsynced sectors survives, of any age and file; likewise sizes, names and
 *   removals.
 * - torn: each file's last unsynced write ends at an arbitrary byte; otherwise as "subset".
 *
 * Calls in flight count as unsynced, even for files opened for synchronous writes.
 */
export type CrashKind = "process" | "all-kept" | "all-lost" | "subset" | "torn";

/** The kinds of crashes in which the whole machine stops. */
export const stopKinds: readonly CrashKind[] = ["all-kept", "all-lost", "subset", "torn"];
export const crashKinds: readonly CrashKind[] = ["process", ...stopKinds];

export interface CrashOptions {
  /** The seed that decides what survives. Defaults to a draw from the disk's own generator. */
  readonly seed?: number;
  /**
   * The number of bytes of the interrupted write that survive a "process" or "torn" crash. Random by default.
   */
  readonly tornAt?: number;
}

/** The parameters of one crash. */
export interface Crash {
  readonly kind: CrashKind;
  readonly random: Prng;
  readonly tornAt: number | undefined;
}

/** Returns a function that decides, independently on each call, whether an unsynced change survives. */
export function survival({ kind, random }: Crash): () => boolean {
  if (kind === "all-lost") return () => false;
  if (kind === "all-kept") return () => true;
  // With even odds alone, a crash would hardly ever keep almost everything or almost nothing.
  const odds = random.pick([0.05, 0.5, 0.95]);
  return () => random.chance(odds);
}

/** Returns the length of the prefix that was written of an interrupted write of `length` bytes. */
export function tornBytes({ random, tornAt }: Crash, length: number): number {
  return tornAt === undefined ? random.below(length + 1) : Math.min(tornAt, length);
}
