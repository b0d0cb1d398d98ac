import { KvorumError } from "../../base/errors.ts";

/** Throws KvorumError for a malformed snapshot chunk. `what` describes the problem at byte `at`. */
export function refuseChunk(at: number, what: string): never {
  throw new KvorumError("ERR", `malformed chunk of a snapshot: at byte ${at}: ${what}`);
}
