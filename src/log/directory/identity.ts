import { join } from "node:path";
import { KvorumError } from "../../base/errors.ts";
import { reached } from "../../base/reached.ts";
import type { Disk } from "../../platform/disk/disk.ts";
import type { Random } from "../../platform/random.ts";
import { corruptionHelp } from "../fault.ts";
import { readSmallFile, replaceSmallFile, type SmallFile } from "./small-file.ts";

/** Names the node and the cluster to which a data directory belongs. */
export interface Identity {
  /** 32 hexadecimal digits. */
  readonly clusterId: string;
  readonly nodeId: string;
  /** 16 hexadecimal digits, new for each empty directory in which the node began. */
  readonly incarnation: string;
  /** Counts the starts, from 1. */
  readonly boot: number;
  /** Key of the engine's hash: two whole numbers of 32 bits, the cluster's. */
  readonly hashKey: readonly [number, number];
  /** A backup is being restored into the directory, which is not complete yet. */
  readonly isRestoring?: true;
  /** The node's own state is being rewritten as the first node of a new cluster. The directory is not complete yet. */
  readonly isRecovering?: true;
  /** The node will join a cluster that it does not know yet: clusterId and hashKey are not final. */
  readonly isUnbound?: true;
  /** The members with which the log begins. Absent: the node alone. Empty: a leader will tell who the members are. */
  readonly founders?: readonly Founder[];
  /** The entry that made the node a member, if it has joined an existing cluster. */
  readonly joinedAt?: number;
  /**
   * The cluster has gone on without the entries of this log: the next start removes log and snapshots, and gets the state from
   * the leader.
   */
  readonly isVoid?: true;
  /**
   * Another member has seen a newer start of this node, so the directory is an older copy. Without this mark, each restart would
   * raise `boot` until the members accepted the copy.
   */
  readonly isOutdatedCopy?: true;
}

/** A founding member. `about` is its description in the configuration. */
export interface Founder {
  readonly id: string;
  readonly about: string;
}

/** The part of the identity that all members of a cluster share. */
export type ClusterIdentity = Pick<Identity, "clusterId" | "hashKey">;

/** The cluster that an unbound node joins. */
export type Binding = ClusterIdentity & { readonly founders: readonly Founder[]; readonly joinedAt?: number };

const fileName = "identity.json";
const format = 1;

/** A restore or recovery that has to be finished before a node can start; undefined: there is none. */
export function unfinishedWork({ isRestoring, isRecovering }: Identity): string | undefined {
  if (isRestoring) return "an unfinished restore: run kvorum restore again";
  return isRecovering ? "an unfinished recovery: run kvorum recover again" : undefined;
}

/** Why no node runs on an older copy of a data directory, and what to do. */
export function outdatedCopyText(directory: string): string {
  return `${directory} is an outdated copy: the other members have seen a newer start of this node. Start it with its current directory, or with an empty one and --cluster or --join`;
}

/**
 * Reads the identity; undefined if no node ever began in the directory. Throws KvorumError if the file is damaged or of a newer
 * release.
 */
export async function readIdentity(disk: Disk, directory: string): Promise<Identity | undefined> {
  const value = await readSmallFile(disk, directory, fileName, format);
  if (value === undefined) return undefined;
  if (!isIdentity(value))
    throw new KvorumError("ERR", `${directory}/${fileName} is not what kvorum writes; restore a backup`);
  const { clusterId, nodeId, incarnation, boot, hashKey } = value;
  const { isRestoring, isRecovering, isUnbound, founders, joinedAt, isVoid, isOutdatedCopy } = value;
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
    ...(joinedAt !== undefined && { joinedAt }),
    ...(isVoid && { isVoid }),
    ...(isOutdatedCopy && { isOutdatedCopy }),
  };
}

/** Saves the identity; durable when this resolves. */
export function saveIdentity(disk: Disk, directory: string, identity: Identity): Promise<void> {
  return replaceSmallFile(disk, directory, fileName, { format, ...identity });
}

/**
 * Begins one more start. Returns the identity with the next boot number; in an empty directory, a new one for `cluster`.
 * Durable when this resolves. Throws KvorumError if the directory belongs to another node, or if a restore is not finished.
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
  // An unbound node that is started without a cluster to join becomes a cluster of its own.
  const { isUnbound, ...own } = before;
  const isStillUnbound = isUnbound && cluster === "unbound";
  const identity = { ...own, ...(isStillUnbound && { isUnbound }), boot: before.boot + 1 };
  await saveIdentity(disk, directory, identity);
  return identity;
}

/**
 * Creates the identity of an empty directory. A node writes its identity first, so if other files of a node are there, it was
 * lost.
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
    `${missing}: whose files these are is not known. ${corruptionHelp(directory)}`,
  );
}

/** Files of a node in the directory. Empty folders do not count: volumes may be mounted there. */
async function filesOfNode(disk: Disk, directory: string): Promise<string[]> {
  const names = await disk.list(directory);
  const files: string[] = names.filter((name) => name === "hard-state");
  for (const folder of ["wal", "snapshots"]) {
    if (!names.includes(folder)) continue;
    for (const name of await disk.list(join(directory, folder)))
      if (name.endsWith(".log") || name.endsWith(".json")) files.push(`${folder}/${name}`);
  }
  return files;
}

/** A new identity, for a directory in which no node has started. */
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
    (value.joinedAt === undefined || Number.isSafeInteger(value.joinedAt)) &&
    (value.founders === undefined || (Array.isArray(value.founders) && value.founders.every(isFounder)))
  );
}

function isFounder(value: unknown): value is Founder {
  const { id, about } = Object(value) as Record<string, unknown>;
  return typeof id === "string" && typeof about === "string";
}

function isHex(value: unknown, digits: number): boolean {
  return typeof value === "string" && value.length === digits && /^[0-9a-f]*$/.test(value);
}
