export const backupExtension = ".kvorum";

/**
 * Returns the name of a scheduled backup, such as "n1-2026-12-23T03-15-00.123Z.kvorum". Not every file system
 * allows colons.
 */
export function backupName(nodeId: string, ms: number): string {
  return `${nodeId}-${new Date(ms).toISOString().replaceAll(":", "-")}${backupExtension}`;
}

/** Returns the node ID and the time in the name of a scheduled backup, or undefined for any other name. */
export function parseBackupName(name: string): { readonly nodeId: string; readonly ms: number } | undefined {
  const [, nodeId = "", day, hour, minute, second] =
    /^(.+)-(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d\.\d{3}Z)\.kvorum$/.exec(name) ?? [];
  const ms = Date.parse(`${day}T${hour}:${minute}:${second}`);
  return Number.isNaN(ms) ? undefined : { nodeId, ms };
}
