import { join } from "node:path";
import { type Release, releases } from "../../support/old-release.ts";

/** A cluster of three machines that was killed while it ran a release. */
export interface Recording {
  readonly release: Release;
  /** 0 if the machines ran without `--shards`. */
  readonly shards: number;
  /** The `engine-version-max` of the machines, if any. */
  readonly hold?: number;
}

/** The first engine version whose release has each feature. */
export const since = { dataTypes: 7, shards: 8, archives: 9, documents: 9, hold: 11, search: 12 } as const;

/** The engine version of 0.4.0, below which no release could be held. */
const holdMin = 10;

export const recordings: readonly Recording[] = releases.flatMap((release) => {
  const holds = releases
    .map(({ engineVersion }) => engineVersion)
    .filter((hold) => release.engineVersion >= since.hold && hold >= holdMin && hold < release.engineVersion);
  return [
    { release, shards: 0 },
    ...(release.engineVersion >= since.shards ? [{ release, shards: 2 }] : []),
    ...holds.map((hold, i) => ({ release, shards: i % 2 === 0 ? 0 : 2, hold })),
  ];
});

/** One recording of each release at its own engine version, with shards if it has them, and the last one under a hold. */
export const mainRecordings: readonly Recording[] = [
  ...releases.map(
    (one) => recordings.findLast(({ release, hold }) => release === one && hold === undefined)!,
  ),
  recordings.findLast(({ hold }) => hold !== undefined)!,
];

export function nameOf({ release, shards, hold }: Recording): string {
  return [release.name, ...(shards > 0 ? ["split"] : []), ...(hold ? [`hold-${hold}`] : [])].join("-");
}

/** Returns the path of the archive with the recording's files, which README.md describes. */
export function fileOf(recording: Recording): string {
  return join(import.meta.dirname, "../../../../test/releases/recorded", `${nameOf(recording)}.tar.xz`);
}

/** The file `replies.json` of a recording. */
export interface Replies {
  /** The commands that read all data. */
  readonly reads: readonly string[];
  /** The release's replies to them at each of three moments. */
  readonly atBackup: readonly string[];
  readonly atRestorePoint: readonly string[];
  readonly atKill: readonly string[];
  /** A time between the second moment and the next write. */
  readonly restorePoint: string;
}
