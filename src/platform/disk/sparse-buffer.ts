const pageBytes = 65_536;
const zeros = Buffer.alloc(pageBytes);

/** A growable byte array in which runs of zeros, such as a preallocated log segment, use no memory. */
export class SparseBuffer {
  /** The pages that have been written, by page number. Bytes beyond `length` are always zero. */
  readonly #pages = new Map<number, Buffer>();
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** Fills `into` with the bytes at `position`. Returns their number, which is smaller at the end. */
  read(into: Buffer, position: number): number {
    const count = Math.max(0, Math.min(into.length, this.#length - position));
    for (const { page, offset, bytes } of splitByPage(into.subarray(0, count), position))
      (this.#pages.get(page) ?? zeros).copy(bytes, 0, offset, offset + bytes.length);
    return count;
  }

  write(from: Buffer, position: number): void {
    for (const { page, offset, bytes } of splitByPage(from, position)) {
      if (!this.#pages.has(page) && !bytes.equals(zeros.subarray(0, bytes.length)))
        this.#pages.set(page, Buffer.alloc(pageBytes));
      this.#pages.get(page)?.set(bytes, offset);
    }
    if (from.length > 0) this.#length = Math.max(this.#length, position + from.length);
  }

  /** Truncates the array, or extends it with zeros. */
  resize(length: number): void {
    for (const page of this.#pages.keys()) if (page * pageBytes >= length) this.#pages.delete(page);
    this.#pages.get(Math.floor(length / pageBytes))?.fill(0, length % pageBytes);
    this.#length = length;
  }
}

/** Splits `whole`, which belongs at `position`, into views that each lie within one page. */
function* splitByPage(
  whole: Buffer,
  position: number,
): Generator<{ readonly page: number; readonly offset: number; readonly bytes: Buffer }> {
  for (let at = 0; at < whole.length;) {
    const offset = (position + at) % pageBytes;
    const bytes = whole.subarray(at, at + pageBytes - offset);
    yield { page: Math.floor((position + at) / pageBytes), offset, bytes };
    at += bytes.length;
  }
}
