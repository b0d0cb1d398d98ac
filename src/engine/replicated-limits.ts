import { limits } from "../base/limits.ts";
import { introducedIn } from "./version.ts";

/**
 * The limits that decided the results of log entries before `introducedIn.productionSizes`. These values must
 * never change: a command that they rejected has to be rejected again when its entry is replayed.
 */
const originalLimits = {
  // Requests
  elementBytesMax: 8_388_608,

  // Transactions and scripts
  transactionWorkMax: 20_000_000,

  // Individual commands
  bitopBytesMax: 33_554_432,
};

/** The limits that depend on the engine version. `limits` documents each one and has its current value. */
export type ReplicatedLimits = Readonly<typeof originalLimits>;

const currentLimits = Object.fromEntries(
  Object.keys(originalLimits).map((name) => [name, limits[name as keyof ReplicatedLimits]]),
) as ReplicatedLimits;

/** Returns the limits under which an engine version applies log entries. */
export function limitsOf(version: number): ReplicatedLimits {
  return version >= introducedIn.productionSizes ? currentLimits : originalLimits;
}
