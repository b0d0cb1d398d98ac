import { limits } from "../../base/limits.ts";
import { bytesOf, type RetainedFile } from "./plan.ts";

/** The space on the volume of a member. */
export interface VolumeSpace {
  /** Infinity if the file system does not report it. */
  readonly freeBytes: number;
  /** The space that must stay free. */
  readonly reserveBytes: number;
  /** The sizes of the retained logs of the other shards on the volume. */
  readonly neighborBytes: readonly number[];
}

/** Returns the free space for the next snapshot, and for the log until then or the copy that a split makes. */
export function reserveFor(dataBytes: number): number {
  return limits.retentionFreeBytesMin + 2 * dataBytes;
}

/**
 * Returns the size limit of a member's retained files. `configuredBytes` is `log-retention-size`. Its default does
 * not depend on the current data, which a mistake may have deleted.
 */
export function retainedBytesMax(
  files: readonly RetainedFile[],
  configuredBytes: number,
  { freeBytes, reserveBytes, neighborBytes }: VolumeSpace,
): number {
  const availableBytes = neighborBytes.reduce((sum, bytes) => sum + bytes, freeBytes + bytesOf(files));
  const defaultBytes = Number.isFinite(availableBytes)
    ? fairShare(availableBytes * limits.retentionDiskShare, neighborBytes)
    : limits.retentionFallbackBytes;
  const snapshotBytes = Math.max(
    0,
    ...files.filter(({ kind }) => kind === "snapshot").map(({ bytes }) => bytes),
  );
  return Math.min(
    configuredBytes || Math.max(defaultBytes, limits.retentionSnapshotFactor * snapshotBytes),
    fairShare(Math.max(0, availableBytes - reserveBytes), neighborBytes),
  );
}

/** Divides a budget by max-min fairness: a member gets an equal share, plus its part of what smaller ones do not use. */
function fairShare(budgetBytes: number, neighborBytes: readonly number[]): number {
  return neighborBytes
    .toSorted((a, b) => a - b)
    .reduce((rest, bytes, at) => rest - Math.min(bytes, rest / (neighborBytes.length + 1 - at)), budgetBytes);
}
