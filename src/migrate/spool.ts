import { tmpdir } from "node:os";
import { join } from "node:path";
import { removeIfExists, writeTo } from "../log/file-helpers.ts";
import type { DiskFile } from "../platform/disk/disk.ts";
import { systemDisk } from "../platform/disk/disk-system.ts";
import { systemRandom } from "../platform/random.ts";

/** The number of bytes per file read. */
const readBytes = 1_048_576; // 1 MiB
/** The size of each entry's header: the number as f64, then the byte length as u32. */
const headBytes = 12;

/** A number and a byte string, such as a database number and a key name. */
export type Entry = readonly [number: number, text: Buffer];

/** A temporary file for a sequence of entries that may not fit in memory. */
export class Spool {
  readonly #file: DiskFile;
  #end = 0;

  private constructor(file: DiskFile) {
    this.#file = file;
  }

  static async create(): Promise<Spool> {
    const name = `kvorum-${process.pid}-${systemRandom.uint32()}`;
    return new Spool(await systemDisk.open(join(tmpdir(), name), { mode: "create" }));
  }

  /** Appends entries. Calls must not overlap. */
  async add(entries: readonly Entry[]): Promise<void> {
    const page = Buffer.allocUnsafe(entries.reduce((sum, [, text]) => sum + headBytes + text.length, 0));
    let at = 0;
    for (const [number, text] of entries) {
      at = page.writeUInt32LE(text.length, page.writeDoubleLE(number, at));
      page.set(text, at);
      at += text.length;
    }
    await writeTo(this.#file, [page], this.#end);
    this.#end += page.length;
  }

  /** Reads the entries back in order, one page at a time. */
  async *pages(): AsyncGenerator<readonly Entry[], void, undefined> {
    for (let at = 0; at < this.#end;) {
      let page = await this.#read(at, readBytes);
      const first = headBytes + page.readUInt32LE(8);
      if (first > page.length) page = await this.#read(at, first);
      const entries: Entry[] = [];
      let next = 0;
      while (next + headBytes <= page.length) {
        const end = next + headBytes + page.readUInt32LE(next + 8);
        if (end > page.length) break;
        entries.push([page.readDoubleLE(next), page.subarray(next + headBytes, end)]);
        next = end;
      }
      yield entries;
      at += next;
    }
  }

  async remove(): Promise<void> {
    await this.#file.close();
    await removeIfExists(systemDisk, this.#file.path);
  }

  async #read(at: number, bytes: number): Promise<Buffer> {
    const page = Buffer.alloc(Math.min(bytes, this.#end - at));
    for (let read = 0; read < page.length;) {
      const count = await this.#file.read(page, read, page.length - read, at + read);
      if (count === 0) throw new Error(`${this.#file.path} was cut off`);
      read += count;
    }
    return page;
  }
}
