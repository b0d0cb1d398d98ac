import type { Databases } from "../cluster-keys.ts";

/** Returns a field of an INFO reply, or undefined if the server does not report it. */
export function infoField(info: string, name: string): string | undefined {
  return new RegExp(`^${name}:(.*)`, "m").exec(info)?.[1];
}

/** Returns the key count of each non-empty database, summed over the INFO replies of several nodes. */
export function databasesIn(infos: readonly string[]): Databases {
  const databases = new Map<number, number>();
  for (const [, db, keys] of infos.join("\n").matchAll(/^db(\d+):keys=(\d+)/gm))
    databases.set(Number(db), Number(keys) + (databases.get(Number(db)) ?? 0));
  return databases;
}
