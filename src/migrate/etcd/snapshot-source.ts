import { createHash } from "node:crypto";
import { getHeapStatistics } from "node:v8";
import { KvorumError } from "../../base/errors.ts";
import { decode } from "../../etcd/messages/codec.ts";
import type { Message } from "../../etcd/messages/schema.ts";
import { withFile } from "../../log/file-helpers.ts";
import { crc32 } from "../../platform/crc32.ts";
import type { FileSource, ReadableFile } from "../../platform/disk/disk.ts";
import { HeapLimitError } from "../../platform/heap-limit.ts";
import type { SourceParts } from "../source.ts";
import { BoltFile, DamageError, readExactly, sectorBytes } from "./bolt-file.ts";
import type { EtcdAccounts, EtcdSource, LeaseTtl, ListedKey, Listing } from "./etcd-source.ts";
import { parseChange, parseLease, parseRevision, parseRole, parseUser } from "./snapshot-records.ts";

/** The length of the SHA-256 that follows the database in a snapshot. */
const hashBytes = 32;
const readBytes = 1_048_576; // 1 MiB
/** The heap that an import needs for each key apart from its name, and for everything else. */
const heapBytesPerKey = 300;
const heapBytesReserved = 83_886_080; // 80 MiB
/** The maximum size of a Map in V8. */
const keysMax = 2 ** 24;

/** The latest version of a key, and where its record is in the file. */
interface StoredKey extends ListedKey {
  readonly position: number;
  readonly bytes: number;
  readonly checksum: number;
}

type Parts = Pick<SourceParts, "name" | "bars" | "report">;

/** Reads a file from `etcdctl snapshot save`, or a member's snap/db. Values and old revisions stay on disk. */
export class SnapshotSource implements EtcdSource {
  readonly #disk: FileSource;
  readonly #parts: Parts;
  readonly #keys = new Map<string, StoredKey>();
  readonly #leases = new Map<bigint, LeaseTtl>();
  readonly #users = new Map<string, string[]>();
  readonly #roles = new Map<string, Message<"Permission">[]>();
  #revision = 1;
  #closed: string | undefined;

  constructor(disk: FileSource, parts: Parts) {
    this.#disk = disk;
    this.#parts = parts;
  }

  /** Validates and indexes the whole file, so that nothing is imported from a damaged one. */
  open(): Promise<void> {
    return this.#withFile(async (file) => {
      const bolt = await BoltFile.open(file, (done, total) => this.#progress(done, total));
      await this.#checkHash(file);
      await this.#parts.bars.begin("reading");
      // A running etcd reuses pages, which would otherwise be reported as damage.
      await this.#index(bolt).finally(async () => {
        if (await bolt.hasChanged()) throw this.#changed();
      });
    });
  }

  async list(): Promise<Listing> {
    return { revision: this.#revision, keys: [...this.#keys.values()] };
  }

  read(names: readonly string[]): Promise<(Message<"KeyValue"> | undefined)[]> {
    return this.#withFile((file) => Promise.all(names.map((name) => this.#readKey(file, name))));
  }

  async leases(): Promise<LeaseTtl[]> {
    return [...this.#leases.values()];
  }

  async ttlsOf(ids: readonly bigint[]): Promise<LeaseTtl[]> {
    return ids.flatMap((id) => this.#leases.get(id) ?? []);
  }

  async accounts(): Promise<EtcdAccounts> {
    return { users: this.#users, roles: this.#roles };
  }

  close(reason: string): void {
    this.#closed = reason;
  }

  async #checkHash(file: ReadableFile): Promise<void> {
    const { name, bars, report } = this.#parts;
    const size = await file.size();
    if (size % sectorBytes === 0) {
      report.notes.push(
        `warning: ${name} has no SHA-256 hash, so damaged keys and values cannot be detected; a member's snap/db may also lack its latest writes`,
      );
      return;
    }
    if (size % sectorBytes !== hashBytes) throw new DamageError("it is truncated or has trailing data");
    await bars.begin("checking");
    const [hash, chunk, end] = [createHash("sha256"), Buffer.allocUnsafe(readBytes), size - hashBytes];
    for (let at = 0; at < end; at += readBytes) {
      hash.update(chunk.subarray(0, await file.read(chunk, 0, Math.min(readBytes, end - at), at)));
      this.#progress(at, end);
    }
    if (!hash.digest().equals(await readExactly(file, end, hashBytes)))
      throw new DamageError("its SHA-256 hash does not match");
  }

  async #index(bolt: BoltFile): Promise<void> {
    await bolt.scan("lease", (entry) => {
      const lease = parseLease(entry);
      this.#leases.set(lease.id, lease);
    });
    await this.#indexKeys(bolt);
    // Compaction may have removed the records of the latest revisions, if they were deletes.
    await bolt.scan("meta", (entry) => {
      if (["scheduledCompactRev", "finishedCompactRev"].includes(entry.key.toString()))
        this.#revision = Math.max(this.#revision, parseRevision(entry.value, entry));
    });
    await bolt.scan("authUsers", (entry) => this.#users.set(entry.key.toString(), parseUser(entry)));
    await bolt.scan("authRoles", (entry) => this.#roles.set(entry.key.toString(), parseRole(entry)));
  }

  /** Replays the history, which is sorted by revision, to find the latest version of each key. */
  async #indexKeys(bolt: BoltFile): Promise<void> {
    const keys = this.#keys;
    const orphans = new Set<string>();
    let freeBytes = getHeapStatistics().heap_size_limit - heapBytesReserved;
    await bolt.scan("key", (entry) => {
      const modified = parseRevision(entry.key, entry);
      this.#revision = modified;
      const change = parseChange(entry, modified);
      if (change === undefined) return;
      const { name, created, lease, isDelete } = change;
      const { position, value } = entry;
      if (lease === 0n || this.#leases.has(lease)) orphans.delete(name);
      else orphans.add(name);
      if (keys.delete(name)) freeBytes += heapBytesPerKey + name.length;
      if (isDelete) return;
      freeBytes -= heapBytesPerKey + name.length;
      if (freeBytes < 0 || keys.size === keysMax) throw this.#tooManyKeys();
      keys.set(name, { name, created, modified, position, bytes: value.length, checksum: checksumOf(value) });
    });
    for (const name of orphans) {
      keys.delete(name);
      this.#parts.report.add("attached to a lease that is not in the file", 0, Buffer.from(name, "latin1"));
    }
  }

  async #readKey(file: ReadableFile, name: string): Promise<Message<"KeyValue"> | undefined> {
    const key = this.#keys.get(name);
    if (key === undefined) return undefined;
    const record = await readExactly(file, key.position, key.bytes);
    if (checksumOf(record) !== key.checksum) throw this.#changed();
    return decode("KeyValue", record);
  }

  async #withFile<T>(task: (file: ReadableFile) => Promise<T>): Promise<T> {
    const { name } = this.#parts;
    this.#checkOpen();
    try {
      return await withFile(this.#disk, name, { mode: "read" } as const, task);
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      const message = `${name} is a damaged etcd snapshot: ${error.message}; copy it again, or use another snapshot`;
      throw new KvorumError("ERR", message, { cause: error });
    }
  }

  #progress(done: number, total: number): void {
    this.#checkOpen();
    this.#parts.bars.update(done, total);
  }

  #checkOpen(): void {
    if (this.#closed !== undefined) throw new KvorumError("ERR", this.#closed);
  }

  #changed(): KvorumError {
    const advice = "stop etcd first, or import from etcd://HOST:PORT";
    return new KvorumError("ERR", `${this.#parts.name} changed during the import: ${advice}`);
  }

  #tooManyKeys(): KvorumError {
    const { size } = this.#keys;
    const problem = `${this.#parts.name} has more than ${size} keys`;
    return size === keysMax
      ? new KvorumError("ERR", `${problem}, which is the limit of an import`)
      : new HeapLimitError(`${problem}, whose names exceed the heap`);
  }
}

/** Returns the CRC-32 as a signed integer, which V8 stores without an allocation. */
function checksumOf(record: Buffer): number {
  return crc32(record, 0, record.length) | 0;
}
