import { createHash } from "node:crypto";

/** V8 hashes strings longer than this by their length only, so all such Map keys of equal length collide. */
const hashedLengthMax = 16_383;

/**
 * A Map for latin1 keys chosen by clients. Very long keys are replaced by their digest to avoid hash
 * collisions, so a lookup is always linear in the key's length.
 */
export class NameMap<Value> {
  readonly #values = new Map<string, Value>();
  /** Maps the digest used as the key in `#values` back to the original long name. */
  readonly #longNames = new Map<string, string>();

  get size(): number {
    return this.#values.size;
  }

  get(name: string): Value | undefined {
    return this.#values.get(keyOf(name));
  }

  has(name: string): boolean {
    return this.#values.has(keyOf(name));
  }

  set(name: string, value: Value): void {
    const key = keyOf(name);
    this.#values.set(key, value);
    if (name.length > hashedLengthMax) this.#longNames.set(key, name);
  }

  delete(name: string): void {
    const key = keyOf(name);
    this.#values.delete(key);
    if (name.length > hashedLengthMax) this.#longNames.delete(key);
  }

  clear(): void {
    this.#values.clear();
    this.#longNames.clear();
  }

  /** The names in insertion order. As with a Map, the iterator sees later changes. */
  *keys(): IterableIterator<string> {
    for (const key of this.#values.keys()) yield this.#longNames.get(key) ?? key;
  }

  values(): IterableIterator<Value> {
    return this.#values.values();
  }
}

/**
 * Returns the map key for a name: the name itself, or for a long name its digest, prefixed with a character
 * that no latin1 string contains.
 */
function keyOf(name: string): string {
  return name.length <= hashedLengthMax
    ? name
    : `\u0100${createHash("sha256").update(name, "latin1").digest("base64")}`;
}
