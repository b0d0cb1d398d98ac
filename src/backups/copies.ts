import { basename } from "node:path";
import { KvorumError } from "../base/errors.ts";
import type { Backup } from "../log/check/shard-set.ts";
import { nodeIdOf, parseBackupName } from "../log/snapshots/backup-name.ts";

/**
 * Throws KvorumError if a backup is from a copy of a data directory, and the original went on after the copy was made. A directory
 * that was moved to another volume is a copy too, but all earlier backups precede its own.
 */
export function refuseIfDiverged(chosen: Backup, backups: readonly Backup[]): void {
  const nameOf = ({ file }: Backup): string => parseBackupName(basename(file))?.nodeId ?? "";
  const writer = nameOf(chosen);
  const nodeId = nodeIdOf(writer);
  if (writer === nodeId) return;
  const ofMember = backups.filter(
    (one) => one.meta.clusterId === chosen.meta.clusterId && nodeIdOf(nameOf(one)) === nodeId,
  );
  const own = ofMember.filter((one) => nameOf(one) === writer);
  const follows = ({ meta }: Backup): boolean =>
    own.some((one) => meta.createdWallMs > one.meta.createdWallMs || meta.index > one.meta.index);
  const rival = ofMember.find((one) => !own.includes(one) && follows(one));
  if (rival !== undefined)
    throw new KvorumError(
      "ERR",
      `${chosen.file} and ${rival.file} are from different copies of the data directory of ${nodeId}: move the backups and archive files of one of them elsewhere`,
    );
}
