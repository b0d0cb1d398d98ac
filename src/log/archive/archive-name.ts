/** The subfolder of `backup-dir` that contains the archived log. */
export const archiveFolder = "log";

/** The fields of an archive file's header that are also in its name. */
export interface ArchiveName {
  /** The member that wrote the file. */
  readonly nodeId: string;
  readonly clusterId: string;
  /** The Raft group; 0 in the first shard. */
  readonly group: number;
  /** The file has the entries after `previousIndex`, up to `lastIndex`. If both are equal, it only records coverage. */
  readonly previousIndex: number;
  readonly lastIndex: number;
  /** No entry after `lastIndex` was committed before this wall time, in Unix milliseconds. */
  readonly coveredWallMs: number;
}

/** Returns the name of an archive file. The names of one member and Raft group sort by log index. */
export function archiveName(file: ArchiveName): string {
  return `${archivePrefix(file, file.previousIndex)}-${padded(file.lastIndex)}-${file.coveredWallMs}.kvlog`;
}

/** Identifies the sequence of files that one member writes for one Raft group. */
export type ArchiveWriter = Pick<ArchiveName, "nodeId" | "clusterId" | "group">;

/** Returns how the names of a writer's files begin, or of those with the given `previousIndex`. */
export function archivePrefix({ nodeId, clusterId, group }: ArchiveWriter, previousIndex?: number): string {
  return `${nodeId}-${clusterId}-${group}-${previousIndex === undefined ? "" : padded(previousIndex)}`;
}

function padded(index: number): string {
  return String(index).padStart(15, "0");
}

/** Parses the name of an archive file. Returns undefined for any other name. */
export function parseArchiveName(name: string): ArchiveName | undefined {
  const match = /^(.+)-([0-9a-f]{32})-(\d{1,16})-(\d{15})-(\d{15})-(\d{1,15})\.kvlog$/.exec(name);
  if (match === null) return undefined;
  return {
    nodeId: match[1]!,
    clusterId: match[2]!,
    group: Number(match[3]),
    previousIndex: Number(match[4]),
    lastIndex: Number(match[5]),
    coveredWallMs: Number(match[6]),
  };
}
