import { limits } from "../../base/limits.ts";

/** The estimated memory of a map entry, excluding the characters of its name. */
const entryBytes = 80;

/** A map from key names, as latin1 text, that tracks its memory usage. */
export class KeyNames<Value> extends Map<string, Value> {
  #bytes = 0;

  /** The used fraction of the memory limit. */
  get usage(): number {
    return this.#bytes / limits.followedNamesBytesMax;
  }

  override set(name: string, value: Value): this {
    if (!this.has(name)) this.#bytes += name.length + entryBytes;
    return super.set(name, value);
  }

  override delete(name: string): boolean {
    if (this.has(name)) this.#bytes -= name.length + entryBytes;
    return super.delete(name);
  }
}

export function nameOf(key: Buffer): string {
  return key.toString("latin1");
}

export function keyOf(name: string): Buffer {
  return Buffer.from(name, "latin1");
}
