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
  const range = [file.previousIndex, file.lastIndex].map((index) => String(index).padStart(15, "0"));
  return `${[file.nodeId, file.clusterId, file.group, ...range, file.coveredWallMs].join("-")}.kvlog`;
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
