import { allocateBuffer } from "../../base/memory/allocations.ts";
import { readU32, writeU32 } from "../../base/numbers.ts";

/** The fields of a `Change` that are known before its transaction commits. */
interface Packable {
  readonly db: number;
  readonly key: Buffer | undefined;
  readonly event: string;
  readonly isNew: boolean;
  readonly oldType?: string | undefined;
  readonly copiedType?: string;
}

/**
 * Up to 65,536 pending changes of a large write, in 8 bytes each plus their keys. As objects, they would take more memory than
 * the keys that they describe.
 */
export class PackedChanges<Change extends Packable> {
  /** One example of each combination of fields other than the key. */
  readonly #kinds: Change[] = [];
  /** For each change, the index of its kind (u16), and the length (u16) and offset (u32) of its key. Then the keys. */
  readonly #bytes: Buffer;
  readonly #count: number;

  constructor(changes: readonly Change[]) {
    const isRepeated = (i: number): boolean => i > 0 && changes[i]!.key === changes[i - 1]!.key;
    let end = entryBytes * changes.length;
    const size = changes.reduce((sum, { key }, i) => sum + (isRepeated(i) ? 0 : (key?.length ?? 0)), end);
    const bytes = allocateBuffer(size);
    const indexes = new Map<string, number>();
    for (const [i, change] of changes.entries()) {
      const { db, key, event, isNew, oldType, copiedType } = change;
      const kind = `${db} ${key === undefined} ${event} ${isNew} ${oldType} ${copiedType}`;
      if (!indexes.has(kind)) indexes.set(kind, this.#kinds.push({ ...change, key: key && bytes }) - 1);
      const length = key?.length ?? 0;
      if (key !== undefined && !isRepeated(i)) end += key.copy(bytes, end);
      writeU32(bytes, i * entryBytes, indexes.get(kind)! + length * 2 ** 16);
      writeU32(bytes, i * entryBytes + 4, end - length);
    }
    this.#bytes = bytes;
    this.#count = changes.length;
  }

  unpack(): Change[] {
    const bytes = this.#bytes;
    return Array.from({ length: this.#count }, (_, i) => {
      const head = readU32(bytes, i * entryBytes);
      const kind = this.#kinds[head & 0xffff]!;
      const start = readU32(bytes, i * entryBytes + 4);
      return {
        ...kind,
        key: kind.key && bytes.subarray(start, start + (head >>> 16)),
      };
    });
  }
}

const entryBytes = 8;
