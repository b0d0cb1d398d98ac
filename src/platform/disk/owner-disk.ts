import type { BigIntStats, Stats } from "node:fs";
import { lstat, readdir, stat } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { KvorumError } from "../../base/errors.ts";
import type { Disk } from "./disk.ts";
import { systemDisk, systemDiskOwnedBy } from "./disk-system.ts";

/**
 * Returns the Disk with which a command changes the data directory of a stopped member. If root runs it in the
 * directory of another user, new files belong to that user, so that the member can read them. A directory that
 * does not exist yet gets the owner of its parent.
 *
 * Rejects with KvorumError if that user has made a symbolic link to a file of somebody else, which root would change.
 */
export async function diskForOwnerOf(directory: string): Promise<Disk> {
  if (process.geteuid?.() !== 0) return systemDisk;
  const path = resolve(directory);
  for (let parent = dirname(path); parent !== dirname(parent); parent = dirname(parent)) await follow(parent);
  await refuseForeignLinks(path, new Set());
  const owner = await ownerOf(path);
  return owner.uid === 0 ? systemDisk : systemDiskOwnedBy(owner);
}

async function ownerOf(directory: string): Promise<Stats> {
  const own = await stat(directory).catch(() => undefined);
  if (own === undefined) return nearestExisting(dirname(directory));
  // A volume can belong to root, and admit the member through its group.
  return own.uid === 0 ? lstat(join(directory, "identity.json")).catch(() => own) : own;
}

/** A parent is no data directory, so an identity file in it says nothing: in /tmp, any user could have created it. */
function nearestExisting(directory: string): Promise<Stats> {
  return stat(directory).catch(() => nearestExisting(dirname(directory)));
}

/** Checks a path and everything below it. `visited` has the directories that were seen, because links can form a cycle. */
async function refuseForeignLinks(path: string, visited: Set<string>): Promise<void> {
  const target = await follow(path);
  if (!target?.isDirectory() || visited.has(`${target.dev} ${target.ino}`)) return;
  visited.add(`${target.dev} ${target.ino}`);
  for (const name of await readdir(path).catch(() => [])) await refuseForeignLinks(join(path, name), visited);
}

/** Returns what a path leads to, if anything. Rejects if it is a link of a user other than root and its target's owner. */
async function follow(path: string): Promise<BigIntStats | undefined> {
  const [entry, target] = await Promise.all(
    [lstat(path, { bigint: true }), stat(path, { bigint: true })].map((read) => read.catch(() => undefined)),
  );
  if (entry === undefined || target === undefined || entry.uid === 0n || entry.uid === target.uid)
    return target;
  throw new KvorumError(
    "ERR",
    `nothing was changed: ${path} is a symbolic link of user ${entry.uid} to a file of user ${target.uid}; run this command as user ${entry.uid}, or remove the link`,
  );
}
