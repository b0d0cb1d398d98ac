/**
 * TTLs above this (about 140,000 years) mean no expiry. It is half the maximum expiry time that a server
 * accepts.
 */
const foreverMs = Number.MAX_SAFE_INTEGER / 2;

/**
 * Converts a TTL in units of `unitMs` to the option for the client's `set`. The TTL may be a string, since it
 * often comes from configuration; 0 or no value means no expiry. Throws `TypeError` if it is not numeric.
 */
export function ttlOptionOf(ttl: unknown, unitMs: number): { ttl?: number } {
  if (ttl === undefined || ttl === null || ttl === false || ttl === "") return {};
  const isNumeric = typeof ttl === "number" || typeof ttl === "string" || typeof ttl === "bigint";
  const ms = isNumeric ? Number(ttl) * unitMs : Number.NaN;
  if (Number.isNaN(ms)) {
    const unit = unitMs === 1 ? "milliseconds" : "seconds";
    throw new TypeError(`ttl must be a number of ${unit}, got ${isNumeric ? `"${ttl}"` : `a ${typeof ttl}`}`);
  }
  return ms === 0 || ms > foreverMs ? {} : { ttl: Math.max(1, Math.ceil(ms)) };
}
