/**
 * A response header block: HPACK-encoded fields (`start`), optionally followed by one field that many
 * responses share. That field is added to the client's dynamic table (RFC 7541, section 2.3), so that it
 * takes a single byte after its first use.
 */
export interface Header {
  readonly start: Buffer;
  /** The shared field's name and value, each prefixed with its length. Empty if there is none. */
  readonly field: Buffer;
}

/** Tracks the fields in the client's HPACK dynamic table and their indexes. */
export class KnownFields {
  readonly #numbers = new Map<Buffer, number>();
  #hasTable = true;
  /** Whether the next header block must start with a table size update of 0. */
  mustClear = false;

  /** Disables the dynamic table. Called if the client asks for a table smaller than the default. */
  forbid(): void {
    this.mustClear ||= this.#hasTable;
    this.#hasTable = false;
  }

  /** Returns the one-byte indexed representation of a field, or 0 if it is not in the client's table. */
  indexOf(field: Buffer): number {
    const number = this.#hasTable ? this.#numbers.get(field) : undefined;
    // The newest entry has index 62, directly after the static table.
    return number === undefined ? 0 : 0x80 | (62 + this.#numbers.size - number);
  }

  /**
   * Returns the prefix byte for a literal field, which tells the client whether to add it to its table, and
   * records the addition.
   */
  introduce(field: Buffer): number {
    if (!this.#hasTable) return 0;
    this.#numbers.set(field, this.#numbers.size + 1);
    return 0x40;
  }
}
