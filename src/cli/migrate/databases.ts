import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";

/** With --delete, a source without keys would empty the cluster. It has more likely lost them. */
export function refusalToEmpty(): KvorumError {
  return new KvorumError("ERR", "the source has no keys: with --delete, all keys of the cluster would go");
}

/** Throws KvorumError for a database that only the source has. */
export function checkDatabase(db: number): void {
  if (db < limits.databases) return;
  throw new KvorumError(
    "ERR",
    `there are keys in database ${db}, and kvorum has databases 0 to ${limits.databases - 1}`,
  );
}
