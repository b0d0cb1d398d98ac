import type { ReadableFile } from "../../platform/disk/disk.ts";

/**
 * Reads bbolt, the database format of etcd. All numbers are little-endian.
 *
 *     page            id u64, type u16, elements u16, overflow pages u32, elements, then their keys and values
 *     branch element  key offset u32, key length u32, child page u64
 *     leaf element    flags u32, key offset u32, key length u32, value length u32
 *     bucket value    root page u64, sequence u64; if the root is 0, an inline leaf page follows
 *
 * Key offsets are relative to their element. Pages 0 and 1 are meta pages, of which the newer one points to
 * the B+ tree of buckets. Only meta pages have a checksum.
 */
const headerBytes = 16;
const elementBytes = 16;
const bucketBytes = 16;
const [branchType, leafType] = [1, 2];
const bucketFlag = 1;
/** The offsets of the fields of a meta page. */
const metaAt = { magic: 16, version: 20, pageBytes: 24, root: 32, pages: 56, transaction: 64, checksum: 72 };
const metaBytes = 80;
const magic = 0xed0cdaed;
const formatVersion = 2;
/** Every page size is a multiple of this. */
export const sectorBytes = 512;

/** A tree whose branches have at least two children cannot be deeper in any real file. */
const depthMax = 32;
/** A leaf with overflow pages holds a few values, which etcd limits to 1.5 MiB by default. */
const leafBytesMax = 268_435_456; // 256 MiB
/** A branch with overflow pages holds a few keys, which bbolt limits to 32 KiB. */
const branchBytesMax = 1_048_576; // 1 MiB

/** Describes what is invalid in a database file. */
export class DamageError extends Error {
  override readonly name = "DamageError";
}

export interface BoltEntry {
  readonly key: Buffer;
  readonly value: Buffer;
  /** The position of the value in the file. */
  readonly position: number;
  readonly isBucket: boolean;
}

interface Meta {
  readonly pageBytes: number;
  readonly root: number;
  /** The number of allocated pages. The file may be longer. */
  readonly pages: number;
  readonly transaction: bigint;
}

/** A page with its overflow pages, or an inline page, and its position in the file. */
interface Page {
  readonly bytes: Buffer;
  readonly position: number;
}

type Visit = (entry: BoltEntry) => void;

export async function isBoltFile(file: ReadableFile): Promise<boolean> {
  const head = Buffer.alloc(metaBytes);
  await file.read(head, 0, metaBytes, 0);
  return head.readUInt32LE(metaAt.magic) === magic;
}

/** Reads each bucket of a bbolt file at most once. Its promises reject with `DamageError` if the file is invalid. */
export class BoltFile {
  readonly #file: ReadableFile;
  readonly #meta: Meta;
  readonly #onProgress: (done: number, total: number) => void;
  readonly #buckets = new Map<string, BoltEntry>();
  /** Marks the pages that were read. No page is read twice, so the file's size bounds the work. */
  readonly #visited: Uint8Array;
  #visitedCount = 0;

  private constructor(file: ReadableFile, meta: Meta, onProgress: (done: number, total: number) => void) {
    this.#file = file;
    this.#meta = meta;
    this.#onProgress = onProgress;
    this.#visited = new Uint8Array(meta.pages);
  }

  static async open(
    file: ReadableFile,
    onProgress: (done: number, total: number) => void,
  ): Promise<BoltFile> {
    const meta = await readNewestMeta(file);
    const [size, expected] = [await file.size(), meta.pages * meta.pageBytes];
    if (size < expected) throw new DamageError(`it is truncated to ${size} of ${expected} bytes`);
    const bolt = new BoltFile(file, meta, onProgress);
    await bolt.#walk(await bolt.#readPage(meta.root), (entry) => {
      if (entry.isBucket) bolt.#buckets.set(entry.key.toString("latin1"), entry);
    });
    return bolt;
  }

  /** Visits the entries of a top-level bucket in key order. */
  async scan(name: string, visit: Visit): Promise<void> {
    const bucket = this.#buckets.get(name);
    if (bucket === undefined || bucket.value.length < bucketBytes)
      throw new DamageError(`the bucket "${name}" is missing`);
    const root = readNumber(bucket.value, 0);
    const inline = { bytes: bucket.value.subarray(bucketBytes), position: bucket.position + bucketBytes };
    const isValid = root === 0 ? isInlineLeaf(inline.bytes) : inline.bytes.length === 0;
    if (!isValid) throw new DamageError(`the bucket "${name}" is invalid`);
    await this.#walk(root === 0 ? inline : await this.#readPage(root), visit);
  }

  /** Whether a transaction was committed since the file was opened. */
  async hasChanged(): Promise<boolean> {
    return (await readNewestMeta(this.#file)).transaction !== this.#meta.transaction;
  }

  async #walk(root: Page, visit: Visit): Promise<void> {
    let last: Buffer = Buffer.alloc(0);
    const descend = async (page: Page, lowest: Buffer, depth: number): Promise<void> => {
      if (depth > depthMax) throw invalidPage(page.position, "is nested too deeply");
      for (const element of elementsOf(page)) {
        const { key } = element;
        if (key.compare(last) <= 0 || key.compare(lowest) < 0)
          throw invalidPage(page.position, "has keys out of order");
        if ("child" in element) await descend(await this.#readPage(element.child), key, depth + 1);
        else {
          last = key;
          visit(element);
        }
      }
    };
    await descend(root, last, 0);
  }

  async #readPage(id: number): Promise<Page> {
    const { pageBytes, pages } = this.#meta;
    if (id < 2 || id >= pages) throw new DamageError(`it refers to page ${id}, which is not a data page`);
    const position = id * pageBytes;
    const first = await readExactly(this.#file, position, pageBytes);
    const [type, span] = [typeOf(first), 1 + first.readUInt32LE(12)];
    // An empty bucket is always inline.
    if (readNumber(first, 0) !== id || (type !== branchType && type !== leafType) || countOf(first) === 0)
      throw invalidPage(position, "has an invalid header");
    if (id + span > pages || span * pageBytes > (type === leafType ? leafBytesMax : branchBytesMax))
      throw invalidPage(position, `has too many overflow pages (${span - 1})`);
    if (this.#visited.subarray(id, id + span).includes(1)) throw invalidPage(position, "is used twice");
    this.#visited.fill(1, id, id + span);
    this.#visitedCount += span;
    this.#onProgress(this.#visitedCount, pages);
    return {
      bytes: span === 1 ? first : await readExactly(this.#file, position, span * pageBytes),
      position,
    };
  }
}

/** bbolt leaves no gaps between elements, keys and values. Requiring that detects most wrong counts and lengths. */
function* elementsOf({ bytes, position }: Page): Generator<BoltEntry | { key: Buffer; child: number }> {
  const isLeaf = typeOf(bytes) === leafType;
  const elementsEnd = headerBytes + countOf(bytes) * elementBytes;
  if (elementsEnd > bytes.length) throw invalidPage(position, "has too many elements");
  for (let at = headerBytes, keyAt = elementsEnd; at < elementsEnd; at += elementBytes) {
    const fieldsAt = isLeaf ? at + 4 : at;
    const valueAt = keyAt + bytes.readUInt32LE(fieldsAt + 4);
    const end = valueAt + (isLeaf ? bytes.readUInt32LE(fieldsAt + 8) : 0);
    if (at + bytes.readUInt32LE(fieldsAt) !== keyAt || end > bytes.length)
      throw invalidPage(position, "has an invalid element");
    const key = bytes.subarray(keyAt, valueAt);
    if (isLeaf) {
      const isBucket = bytes.readUInt32LE(at) === bucketFlag;
      yield { key, value: bytes.subarray(valueAt, end), position: position + valueAt, isBucket };
    } else yield { key, child: readNumber(bytes, at + 8) };
    keyAt = end;
  }
}

function isInlineLeaf(page: Buffer): boolean {
  return (
    page.length >= headerBytes &&
    typeOf(page) === leafType &&
    (countOf(page) > 0 || page.length === headerBytes)
  );
}

/** Both meta pages must be valid, because falling back to the older one would silently lose a transaction. */
async function readNewestMeta(file: ReadableFile): Promise<Meta> {
  const first = await readMeta(file, 0);
  const second = await readMeta(file, first.pageBytes);
  return second.transaction > first.transaction ? second : first;
}

async function readMeta(file: ReadableFile, position: number): Promise<Meta> {
  const page = await readExactly(file, position, metaBytes);
  if (fnv1a(page.subarray(metaAt.magic, metaAt.checksum)) !== page.readBigUInt64LE(metaAt.checksum))
    throw invalidPage(position, "has a wrong checksum");
  const [version, pageBytes] = [page.readUInt32LE(metaAt.version), page.readUInt32LE(metaAt.pageBytes)];
  if (version !== formatVersion) throw invalidPage(position, `has the unknown format version ${version}`);
  if (pageBytes === 0 || pageBytes % sectorBytes !== 0 || pageBytes > branchBytesMax)
    throw invalidPage(position, `has the invalid page size ${pageBytes}`);
  const transaction = page.readBigUInt64LE(metaAt.transaction);
  return {
    pageBytes,
    root: readNumber(page, metaAt.root),
    pages: readNumber(page, metaAt.pages),
    transaction,
  };
}

/** The 64-bit FNV-1a hash, which is the checksum of meta pages. */
export function fnv1a(bytes: Buffer): bigint {
  return bytes.reduce(
    (hash, byte) => BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n),
    0xcbf29ce484222325n,
  );
}

/** Rejects with `DamageError` if the file ends before `length` bytes are read. */
export async function readExactly(file: ReadableFile, position: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(length);
  if ((await file.read(bytes, 0, length, position)) < length) throw new DamageError("it is truncated");
  return bytes;
}

function typeOf(page: Buffer): number {
  return page.readUInt16LE(8);
}

function countOf(page: Buffer): number {
  return page.readUInt16LE(10);
}

function readNumber(bytes: Buffer, at: number): number {
  return Number(bytes.readBigUInt64LE(at));
}

function invalidPage(position: number, problem: string): DamageError {
  return new DamageError(`the page at byte ${position} ${problem}`);
}
