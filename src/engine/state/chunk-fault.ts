import { KvorumError } from "../../base/errors.ts";

/** Throws KvorumError for a chunk that cannot be read. `what` says what is wrong at byte `at`. */
export function refuseChunk(at: number, what: string): never {
  throw new KvorumError("ERR", `malformed chunk of a snapshot: at byte ${at}: ${what}`);
}
