import { basename, dirname, extname, join } from "node:path";
import { listIfExists } from "../log/file-helpers.ts";
import { systemDisk } from "../platform/disk/disk-system.ts";

/** Returns the file for one shard of the backup `name`: "monday.shard-1.kvorum" for "monday.kvorum". */
export function shardFileOf(name: string, shard: number): string {
  const extension = extname(name);
  return `${name.slice(0, name.length - extension.length)}.shard-${shard}${extension}`;
}

/** Whether `file` is the file for a shard of the backup `name`. */
export function isFileOfSet(file: string, name: string): boolean {
  const shard = [...file.matchAll(/\.shard-(\d+)/g)].at(-1)?.[1];
  return shard !== undefined && file === shardFileOf(name, Number(shard));
}

/** Returns the existing files of the shards of the backup `name`. */
export async function filesOfSet(name: string): Promise<string[]> {
  const directory = dirname(name);
  return (await listIfExists(systemDisk, directory))
    .filter((found) => isFileOfSet(found, basename(name)))
    .map((found) => join(directory, found));
}
