export const backupExtension = ".kvorum";

/** The history to which a backup or an archive file belongs: a cluster, and the Raft group of one of its shards. */
export interface Owner {
  readonly clusterId: string;
  readonly group: number;
}

/** Returns the node ID under which a member writes backups and archive files. No configured ID contains "~". */
export function writerIdOf(
  nodeId: string,
  { copyId, forkIndex = 0 }: { readonly copyId?: string; readonly forkIndex?: number },
): string {
  return copyId === undefined ? nodeId : `copy-${copyId}-${forkIndex}~${nodeId}`;
}

/** Returns the fork index within a result of `writerIdOf`, or -1 if the writer is not a copy. */
export function forkIndexOf(writerId: string): number {
  return Number(/^copy-\w+-(\d+)~/.exec(writerId)?.[1] ?? -1);
}

/** Returns the node ID within a result of `writerIdOf`. */
export function nodeIdOf(writerId: string): string {
  return writerId.slice(writerId.indexOf("~") + 1);
}

export interface BackupName {
  /** See `writerIdOf`. */
  readonly nodeId: string;
  readonly ms: number;
  /** Absent in the names that releases up to 0.3.0 have written. */
  readonly owner?: Owner;
}

/**
 * Returns the name of a scheduled backup, such as "n1-2026-12-23T03-15-00.123Z-CLUSTER-GROUP.kvorum". Not every file
 * system allows colons.
 */
export function backupName(nodeId: string, ms: number, owner?: Owner): string {
  const suffix = owner === undefined ? "" : `-${owner.clusterId}-${owner.group}`;
  return `${nodeId}-${new Date(ms).toISOString().replaceAll(":", "-")}${suffix}${backupExtension}`;
}

/** Parses the name of a scheduled backup. Returns undefined for any other name. */
export function parseBackupName(name: string): BackupName | undefined {
  const [, nodeId = "", day, hour, minute, second, clusterId, group] =
    /^(.+)-(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d\.\d{3}Z)(?:-([0-9a-f]{32})-(\d{1,16}))?\.kvorum$/.exec(
      name,
    ) ?? [];
  const ms = Date.parse(`${day}T${hour}:${minute}:${second}`);
  if (Number.isNaN(ms)) return undefined;
  return { nodeId, ms, ...(clusterId !== undefined && { owner: { clusterId, group: Number(group) } }) };
}
