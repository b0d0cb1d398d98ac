/**
 * Feature flags for a percentage of users. Each server keeps them in memory and sees a change within milliseconds:
 *
 *     node dist/examples/feature-flags.js
 *     redis-cli set flags/dark-mode 20
 */
import { createHash } from "node:crypto";
import { KvClient } from "kvorum";

await using client = new KvClient(process.env.KVORUM_CONNECT);
/** The percentage of users for each flag. */
await using flags = await client.config<Record<string, number>>("flags/");

/** Reads only local memory, so it is cheap enough for every request. */
function isOn(flag: string, user: string): boolean {
  return percentileOf(flag, user) < (flags.current[flag] ?? 0);
}

/**
 * Returns a stable number from 0 to 99 for a user, so that users keep a feature when its percentage grows.
 */
function percentileOf(flag: string, user: string): number {
  return createHash("sha256").update(`${flag}/${user}`).digest().readUInt32BE() % 100;
}

function show(): void {
  const users = Array.from({ length: 1_000 }, (_, i) => `user-${i}`);
  console.log(`dark-mode is on for ${users.filter((user) => isOn("dark-mode", user)).length} of 1000 users`);
}

show();
for await (const _ of flags.changes()) show();
