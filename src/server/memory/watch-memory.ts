import type { KeyRange } from "../../watches/contract.ts";

/** The heap memory of a watch with a range of its own, without its keys. */
const watchBytes = 1_700;
/** A connection may take this fraction of what the others leave, so that it cannot lock them out. */
const connectionShare = 0.75;

/** Limits the memory of a node's WATCHKEYS and etcd watches, on any number of connections and streams. */
export class WatchMemory {
  readonly #bytesMax: () => number;
  readonly #byConnection = new WeakMap<object, number>();
  #bytes = 0;

  constructor(bytesMax: () => number) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the reason why a connection may not watch another range, or "" if it may. */
  refusalOf(connection: object, range: KeyRange): string {
    const own = this.#byConnection.get(connection) ?? 0;
    const bytesMax = this.#bytesMax();
    if (own + bytesOf(range) <= (bytesMax - this.#bytes + own) * connectionShare) return "";
    return `too many watches: they use ${this.#bytes} of ${bytesMax} bytes on this member, and ${own} on this connection. Cancel some, or watch a prefix`;
  }

  /** Counts a watch. Returns the function that stops counting it, which may be called repeatedly. */
  add(connection: object, range: KeyRange): () => void {
    let bytes = bytesOf(range);
    this.#count(connection, bytes);
    return () => {
      this.#count(connection, -bytes);
      bytes = 0;
    };
  }

  #count(connection: object, bytes: number): void {
    this.#bytes += bytes;
    this.#byConnection.set(connection, (this.#byConnection.get(connection) ?? 0) + bytes);
  }
}

/** The keys are held in the range, and as strings in the index of all ranges, which takes more than their size. */
function bytesOf({ from, to }: KeyRange): number {
  return watchBytes + 3 * (from.length + (to?.length ?? 0));
}
