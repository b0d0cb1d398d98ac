import { KvorumError } from "../../../base/errors.ts";

// Client libraries recognize the texts of these errors, so they are those of Redis.

export function missingKey(): KvorumError {
  return new KvorumError("ERR", "could not perform this operation on a key that doesn't exist");
}

/** The error for a legacy path without a suitable match. `alternative` describes the unsuitable ones. */
export function missingPath(alternative?: string): KvorumError {
  return new KvorumError(
    "ERR",
    `Path does not exist${alternative === undefined ? "" : ` or ${alternative}`}`,
  );
}

export function wrongValueType(expected: string): KvorumError {
  return new KvorumError("WRONGTYPE", `wrong type of path value - expected ${expected}`);
}

export function wrongKeyType(): KvorumError {
  return new KvorumError("WRONGTYPE", "Existing key has wrong Redis type");
}
