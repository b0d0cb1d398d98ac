import { KvorumError } from "../base/errors.ts";

/**
 * Throws KvorumError for corrupt or unsupported data, with the same prefix as the RESTORE error of Redis.
 * `what` describes the problem at byte offset `at` of the payload or file.
 */
export function refuseData(at: number, what: string): never {
  throw new KvorumError("ERR", `Bad data format: ${what}, at byte ${at}`);
}
