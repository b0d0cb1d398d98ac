import { type EvictionSettings, mayEvict } from "../../settings/database-limits.ts";
import type { ServerSettings } from "../../settings/settings.ts";

/**
 * A maxmemory below this does not count as a small cache. Redis has no space for data at such limits either, and
 * its users set `maxmemory 1` to reject every write.
 */
export const smallestCacheBytes = 1_048_576;

/** With less space than this for data, the operator has probably overlooked the memory of the process. */
const roomBytesMin = 16 * 2 ** 20;

/**
 * Returns how much of the empty process' `bytes` counts toward an explicit maxmemory. That is 0 if the limit applies
 * to the data, and for an evicting node whose limit is within `bytes`, which would otherwise evict every key.
 */
export function countedBaseline(
  settings: Pick<ServerSettings, "maxmemoryBytes" | "maxmemoryScope"> & EvictionSettings,
  bytes: number,
): number {
  const { maxmemoryBytes, maxmemoryScope } = settings;
  const isSmall = maxmemoryBytes >= smallestCacheBytes && maxmemoryBytes <= bytes;
  return maxmemoryScope === "data" || (isSmall && mayEvict(settings)) ? 0 : bytes;
}

/** Returns a warning if the process takes all or nearly all of maxmemory. */
export function noRoomWarning(maxmemoryBytes: number, baselineBytes: number): string | undefined {
  const roomBytes = maxmemoryBytes - baselineBytes;
  if (maxmemoryBytes === 0 || baselineBytes === 0 || roomBytes >= roomBytesMin) return undefined;
  const room = roomBytes > 0 ? `only ${Math.ceil(roomBytes / 2 ** 20)} MiB` : "no room";
  return `maxmemory leaves ${room} for data, because it includes ${Math.round(baselineBytes / 2 ** 20)} MiB for the process: raise it, or add --maxmemory-scope data to limit only the data, as Redis does`;
}
