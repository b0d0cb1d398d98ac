/**
 * The RDB versions that can be written. 9 was introduced by Redis 5, 10 by 7.0, 11 by 7.2, 12 by 7.4, 14 by
 * 8.8, and 80 by Valkey 9. Valkey reads the versions up to 11 and its own.
 */
export type RdbVersion = 9 | 10 | 11 | 12 | 14 | 80;

export const redis7Version = 12;
export const redis8Version = 14;
export const valkeyVersion = 80;

/**
 * The set of type codes and opcodes in use. Redis and Valkey have assigned different meanings to the same
 * codes since RDB version 11.
 */
export type Dialect = "redis7" | "redis8" | "valkey";

/** Returns the dialect of an RDB version, or undefined if kvorum cannot read that version. */
export function dialectOf(version: number): Dialect | undefined {
  if (version <= redis7Version) return "redis7";
  if (version <= redis8Version) return "redis8";
  return version === valkeyVersion ? "valkey" : undefined;
}
