import { limits } from "../../base/limits.ts";
import type { MemberStatus } from "../contract.ts";

const ticksAt = 0;
/** Twice the term, plus 1 for a leader. One cell holds both, so that they are always read together. */
const roleAt = 1;
const commandMsMaxAt = 2;

/**
 * The main thread's latest `MemberStatus`, in shared memory, so that the liveness thread can read it while
 * the main thread is blocked.
 */
export class SharedStatus {
  readonly buffer: SharedArrayBuffer;
  readonly #cells: BigInt64Array;

  /** Pass the `buffer` of the main thread's instance to read it in another thread. */
  constructor(buffer: SharedArrayBuffer = new SharedArrayBuffer(3 * BigInt64Array.BYTES_PER_ELEMENT)) {
    this.buffer = buffer;
    this.#cells = new BigInt64Array(buffer);
  }

  write({ term, isLeader, commandMsMax }: MemberStatus): void {
    Atomics.store(this.#cells, roleAt, BigInt(2 * term + Number(isLeader)));
    Atomics.store(this.#cells, commandMsMaxAt, BigInt(commandMsMax));
    Atomics.add(this.#cells, ticksAt, 1n);
  }

  /** Returns the last status, and the number of calls of `write`. */
  read(): MemberStatus & { readonly ticks: number } {
    const role = this.#load(roleAt);
    return {
      term: Math.floor(role / 2),
      isLeader: role % 2 === 1,
      commandMsMax: this.#load(commandMsMaxAt) || limits.hungCommandMsMin,
      ticks: this.#load(ticksAt),
    };
  }

  #load(index: number): number {
    return Number(Atomics.load(this.#cells, index));
  }
}
