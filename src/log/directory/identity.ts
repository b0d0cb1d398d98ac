import { join } from "node:path";
import { KvorumError } from "../../base/errors.ts";
import { isHex } from "../../base/node-id.ts";
import { reached } from "../../base/reached.ts";
import type { Disk, Inode } from "../../platform/disk/disk.ts";
import type { Random } from "../../platform/random.ts";
import { corruptionHelp } from "../fault.ts";
import { readSmallFile, replaceSmallFile, type SmallFile } from "./small-file.ts";

/** Identifies the node and the cluster to which a data directory belongs. */
export interface Identity {
  /** The cluster ID, as 32 hexadecimal digits. */
  readonly clusterId: string;
  readonly nodeId: string;
  /** Random ID (16 hexadecimal digits), generated whenever the node starts with an empty directory. */
  readonly incarnation: string;
  /** Boot counter: 1 on the first start, incremented on every restart. */
  readonly boot: number;
  /** Key of the engine's hash function: two 32-bit integers, the same on all members of the cluster. */
  readonly hashKey: readonly [number, number];
  /** Set while `kvorum restore` is writing a backup into the directory. No node can start from it. */
  readonly isRestoring?: true;
  /**
   * Set while `kvorum recover` is converting this node into the first node of a new cluster. No node can
   * start from the directory.
   */
  readonly isRecovering?: true;
  /**
   * Set while the node is waiting to join a cluster. `clusterId` and `hashKey` are placeholders until then.
   */
  readonly isUnbound?: true;
  /**
   * The initial cluster members. If absent, this node is the only one. If empty, the node learns the
   * membership from a leader.
   */
  readonly founders?: readonly Founder[];
  /**
   * Identifies the node's Raft group among the shards of its cluster. It is the number of the split that
   * created the shard, and absent for the first shard.
   */
  readonly group?: number;
  /** Log index of the membership with which a leader confirmed the join of this node; absent for a founder. */
  readonly joinedAt?: number;
  /**
   * Set if the entries in this directory's log are not part of the cluster's current history. The next
   * startup removes the log and snapshots, and fetches the state from the leader.
   */
  readonly isVoid?: true;
  /**
   * Set if a peer has seen a later boot of this node, so this directory is an outdated copy. Without this
   * flag, each restart would increment `boot` until the peers accepted the copy.
   */
  readonly isOutdatedCopy?: true;
  /** The data directory at the last start. */
  readonly inode?: Inode;
  /**
   * Random ID (8 hexadecimal digits), generated whenever the node starts in another directory than `inode`. It keeps
   * the backups of a copy apart from those of the original, which may still be running.
   */
  readonly copyId?: string;
  /**
   * The last log index that the directory had when it got `copyId`. If the original has later entries, the two have
   * diverged. Absent until the log has been opened.
   */
  readonly forkIndex?: number;
}

/** An initial cluster member. `about` is its metadata string in the Raft configuration. */
export interface Founder {
  readonly id: string;
  readonly about: string;
}

/** The part of the identity that all members of a cluster share. */
export type ClusterIdentity = Pick<Identity, "clusterId" | "hashKey">;

/** The identity fields that a node receives when it joins a cluster. */
export type Binding = ClusterIdentity &
  Pick<Identity, "joinedAt" | "group"> & { readonly founders: readonly Founder[] };

const fileName = "identity.json";
const format = 1;

/**
 * Describes an interrupted restore or recovery that must be completed before a node can start; undefined if
 * there is none.
 */
export function unfinishedWork({ isRestoring, isRecovering }: Identity): string | undefined {
  if (isRestoring) return "an unfinished restore: run kvorum restore again";
  return isRecovering ? "an unfinished recovery: run kvorum recover again" : undefined;
}

/** Error text for a node started from an outdated copy of its data directory. */
export function outdatedCopyText(directory: string): string {
  return `${directory} is an outdated copy: the other members have seen a newer start of this node. Start it with its current directory, or with an empty one and --cluster or --join`;
}

/**
 * Reads the identity; undefined if no node has ever started in the directory. Throws KvorumError if the file
 * is corrupt or was written by a newer release.
 */
export async function readIdentity(disk: Disk, directory: string): Promise<Identity | undefined> {
  const value = await readSmallFile(disk, directory, fileName, format);
  if (value === undefined) return undefined;
  if (!isIdentity(value))
    throw new KvorumError("ERR", `${directory}/${fileName} has invalid contents; restore a backup`);
  const { clusterId, nodeId, incarnation, boot, hashKey } = value;
  const { isRestoring, isRecovering, isUnbound, founders, group, joinedAt, isVoid, isOutdatedCopy } = value;
  return {
    clusterId,
    nodeId,
    incarnation,
    boot,
    hashKey,
    ...(isRestoring && { isRestoring }),
    ...(isRecovering && { isRecovering }),
    ...(isUnbound && { isUnbound }),
    ...(founders && { founders }),
    ...(group !== undefined && { group }),
    ...(joinedAt !== undefined && { joinedAt }),
    ...(isVoid && { isVoid }),
    ...(isOutdatedCopy && { isOutdatedCopy }),
    ...(value.inode && { inode: value.inode }),
    ...(value.copyId !== undefined && { copyId: value.copyId }),
    ...(value.forkIndex !== undefined && { forkIndex: value.forkIndex }),
  };
}

/** Saves the identity; durable when this resolves. */
export function saveIdentity(disk: Disk, directory: string, identity: Identity): Promise<void> {
  return replaceSmallFile(disk, directory, fileName, { format, ...identity });
}

/**
 * Increments the boot counter and returns the identity. In an empty directory, creates a new identity for
 * `cluster`. Durable when this resolves. Throws KvorumError if the directory belongs to another node or a
 * restore is incomplete.
 */
export async function openIdentity(
  disk: Disk,
  directory: string,
  nodeId: string,
  random: Random,
  cluster?: ClusterIdentity | "unbound",
): Promise<Identity> {
  const before = (await readIdentity(disk, directory)) ?? {
    ...(await firstIdentity(disk, directory, nodeId, random)),
    ...(cluster === "unbound" ? { isUnbound: true as const } : cluster),
  };
  const unfinished = unfinishedWork(before);
  if (unfinished !== undefined) throw new KvorumError("ERR", `${directory} holds ${unfinished}`);
  if (before.nodeId !== nodeId) {
    reached("foreign-directory-refused");
    const owner = `${directory} belongs to node ${before.nodeId}, not to ${nodeId}`;
    throw new KvorumError("ERR", `${owner}: start with --id ${before.nodeId}, or with another --data`);
  }
  // A node that was waiting to join a cluster, but is now started without one, bootstraps its own cluster.
  const { isUnbound, forkIndex, ...own } = before;
  const isStillUnbound = isUnbound && cluster === "unbound";
  const inode = await disk.inodeOf?.(directory);
  const identity = {
    ...own,
    ...(isStillUnbound && { isUnbound }),
    ...(inode && { inode }),
    ...(isCopy(before.inode, inode)
      ? { copyId: random.bytes(4).toString("hex") }
      : forkIndex !== undefined && { forkIndex }),
    boot: before.boot + 1,
  };
  await saveIdentity(disk, directory, identity);
  return identity;
}

/** Whether the directory was copied or moved, and its log has not been opened since. */
export function isNewCopy({ copyId, forkIndex }: Identity): boolean {
  return copyId !== undefined && forkIndex === undefined;
}

function isCopy(before: Inode | undefined, now: Inode | undefined): boolean {
  if (before === undefined || now === undefined) return false;
  // Some network and FUSE file systems assign new inode numbers at each mount.
  const hasTimes = before.createdNs !== undefined && now.createdNs !== undefined;
  return hasTimes ? before.createdNs !== now.createdNs : before.number !== now.number;
}

/**
 * Creates the identity for an empty directory. A node writes identity.json before anything else, so if other
 * data files exist, the identity was lost and this throws.
 */
async function firstIdentity(
  disk: Disk,
  directory: string,
  nodeId: string,
  random: Random,
): Promise<Identity> {
  const others = await filesOfNode(disk, directory);
  if (others.length === 0) return newIdentity(nodeId, random);
  const missing = `${join(directory, fileName)} is missing, though there is ${others[0]}`;
  throw new KvorumError(
    "ERR",
    `${missing}: the owner of these files is unknown. ${corruptionHelp(directory)}`,
  );
}

/**
 * Lists the node's data files in the directory. Empty subdirectories are ignored, because they may be mount
 * points.
 */
export async function filesOfNode(disk: Disk, directory: string): Promise<string[]> {
  const names = await disk.list(directory);
  const files: string[] = names.filter((name) => name === "hard-state");
  for (const folder of ["wal", "snapshots"]) {
    if (!names.includes(folder)) continue;
    for (const name of await disk.list(join(directory, folder)))
      if (name.endsWith(".log") || name.endsWith(".json")) files.push(`${folder}/${name}`);
  }
  return files;
}

/** Generates a new node and cluster identity for an unused data directory. */
export function newIdentity(
  nodeId: string,
  random: Random,
  hashKey: readonly [number, number] = [random.uint32() | 0, random.uint32() | 0],
): Identity {
  const hex = (bytes: number): string => random.bytes(bytes).toString("hex");
  return { clusterId: hex(16), nodeId, incarnation: hex(8), boot: 0, hashKey };
}

function isIdentity(value: SmallFile): value is SmallFile & Identity {
  const { clusterId, nodeId, incarnation, boot, hashKey } = value;
  return (
    isHex(clusterId, 32) &&
    typeof nodeId === "string" &&
    nodeId !== "" &&
    isHex(incarnation, 16) &&
    Number.isSafeInteger(boot) &&
    Array.isArray(hashKey) &&
    hashKey.length === 2 &&
    hashKey.every((word) => Number.isInteger(word) && word === (word | 0)) &&
    (value.isRestoring === undefined || value.isRestoring === true) &&
    (value.isRecovering === undefined || value.isRecovering === true) &&
    (value.isUnbound === undefined || value.isUnbound === true) &&
    (value.isVoid === undefined || value.isVoid === true) &&
    (value.isOutdatedCopy === undefined || value.isOutdatedCopy === true) &&
    (value.copyId === undefined || isHex(value.copyId, 8)) &&
    (value.forkIndex === undefined || Number.isSafeInteger(value.forkIndex)) &&
    (value.group === undefined || Number.isSafeInteger(value.group)) &&
    (value.joinedAt === undefined || Number.isSafeInteger(value.joinedAt)) &&
    (value.founders === undefined || (Array.isArray(value.founders) && value.founders.every(isFounder)))
  );
}

function isFounder(value: unknown): value is Founder {
  const { id, about } = Object(value) as Record<string, unknown>;
  return typeof id === "string" && typeof about === "string";
}
