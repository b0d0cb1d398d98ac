import { KvorumError } from "../../base/errors.ts";
import { writeTo } from "../../log/file-helpers.ts";
import type { DiskFile } from "../../platform/disk/disk.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { filterType } from "../../rdb/bloom/filter.ts";
import { decodeDump, isFilterDump } from "../../rdb/dump.ts";
import { omittedField, omittedIndexes } from "../../rdb/file.ts";
import { documentType } from "../../rdb/module.ts";
import { type StreamState, valueTypes } from "../../rdb/value.ts";
import { type RdbVersion, redis7Version, valkeyVersion } from "../../rdb/version.ts";
import { RdbWriter } from "../../rdb/write-file.ts";
import { type ClusterKeys, isUnsupported, type SendCommand } from "../cluster-keys.ts";
import { type DumpedKey, findKeys, isAbsent, problemOf } from "../compare.ts";
import { indexNamesOf } from "../indexes/transfer.ts";
import { groupsOf } from "../key-pages.ts";
import { librariesOf } from "../libraries.ts";
import { isModuleDump, readValue } from "../read-value.ts";
import { SourceLeases } from "../redis/leased-keys.ts";
import { formatKeyCount } from "../report.ts";
import { Spool } from "../spool.ts";
import { readListSnapshot } from "./list-snapshot.ts";
import { SpooledValue } from "./spooled-value.ts";

/** The number of bytes buffered before a file write. */
const pieceBytes = 1_048_576; // 1 MiB
/** The number of key groups prefetched while one is being written. */
const groupsAhead = 4;

/** The server that will load an exported file. The two have different encodings for hash field TTLs. */
export type ServerKind = "redis" | "valkey";

export interface Exported {
  readonly keys: number;
  /** The oldest release of the server that can load the file. */
  readonly since: string;
  /** Whether the file has JSON documents, which the server loads only with its JSON module. */
  readonly needsJson: boolean;
  /** Whether it has Bloom filters, which need the module RedisBloom. */
  readonly needsBloom: boolean;
  /** Descriptions of the cluster data that an RDB file cannot hold. */
  readonly omitted: readonly string[];
}

/** Exports all keys of a cluster to the empty file `out` in RDB format. */
export async function writeRdb(
  cluster: ClusterKeys,
  out: DiskFile,
  server: ServerKind,
  onProgress: (done: number, total: number) => void,
): Promise<Exported> {
  const info = String(await cluster.ask(0, ["INFO"]));
  if (!info.includes("kvorum_version:"))
    throw new KvorumError(
      "ERR",
      "the server is not kvorum: to export from Redis, use SAVE or redis-cli --rdb",
    );
  const databases = await cluster.databases();
  const total = [...databases.values()].reduce((sum, keys) => sum + keys, 0);
  const hasFieldTtls = (await cluster.callShards(["INFO", "keyspace"])).join().includes(",subexpiry=");
  const libraries = await librariesOf(cluster);
  const version = versionFor(server, hasFieldTtls, libraries.length > 0);
  const names = await indexNamesOf(cluster);
  const indexes = names instanceof ReplyError ? "the search indexes" : omittedIndexes(names);
  const writer = new RdbWriter(version, { "redis-bits": "64", ...(indexes && { [omittedField]: indexes }) });
  for (const code of libraries) writer.library(code);
  const file = new FileOfKeys(out, writer, server);
  const leased = await SourceLeases.read((db, words) => cluster.call(db, words), [...databases.keys()]);
  for (const db of databases.keys()) {
    const ask = leased.withDeadlines(db, (words) => cluster.ask(db, words));
    for await (const [keys, found] of prefetchedGroups(cluster.keys(db), ask)) {
      for (const [i, key] of keys.entries()) await file.add(db, key, found[i]!, ask);
      onProgress(Math.min(file.keys, total), total);
    }
  }
  await file.end();
  const omitted = await omissionsOf(cluster, leased);
  if (indexes !== "") omitted.push(`${indexes}: kvorum import copies them to a running server`);
  if (file.hasAssignedReleased)
    omitted.push(
      "the release of stream entries by XNACK, which Valkey lacks: a consumer with an empty name owns them",
    );
  if (file.streamsWithoutIds > 0)
    omitted.push(`the idempotent IDs (XADD IDMP) of ${formatKeyCount(file.streamsWithoutIds)}`);
  const since = oldestRelease(server, version, writer.types);
  return {
    keys: file.keys,
    since,
    needsJson: file.modules.has(documentType),
    needsBloom: file.modules.has(filterType),
    omitted,
  };
}

/** Returns the oldest RDB version that can hold the data. */
function versionFor(server: ServerKind, hasFieldTtls: boolean, hasLibraries: boolean): RdbVersion {
  if (hasFieldTtls) return server === "valkey" ? valkeyVersion : redis7Version;
  return hasLibraries ? 10 : 9;
}

/** Returns the oldest release that loads a file with this RDB version and these value types. */
function oldestRelease(server: ServerKind, version: RdbVersion, types: ReadonlySet<number>): string {
  const hasModules = types.has(valueTypes.module);
  if (server === "valkey") return version === valkeyVersion ? "9.0" : hasModules ? "8.0" : "7.2";
  if (types.has(valueTypes.stream5)) return "8.8";
  if (version === redis7Version) return "7.4";
  if (version === 10 || types.has(valueTypes.stream2)) return "7.0";
  return hasModules ? "6.0" : "5.0";
}

/** Describes the cluster's leases and users, which an RDB file cannot store. */
async function omissionsOf(cluster: ClusterKeys, { keys, problem }: SourceLeases): Promise<string[]> {
  const omitted = problem === "" ? [] : [problem];
  if (keys.length > 0)
    omitted.push(`the leases of ${formatKeyCount(keys.length)}, whose remaining time becomes a TTL`);
  const reply = await cluster.call(0, ["ACL", "USERS"]);
  if (reply instanceof ReplyError) {
    if (!isUnsupported(reply)) omitted.push("the users: an RDB file cannot hold them");
    return omitted;
  }
  const users = (reply as readonly Buffer[]).map(String).filter((name) => name !== "default");
  if (users.length > 0) omitted.push(`the users ${users.join(", ")}: an RDB file cannot hold them`);
  return omitted;
}

/** Yields the dumped keys of a database in groups, prefetching `groupsAhead` groups. */
async function* prefetchedGroups(
  pages: AsyncIterable<readonly Buffer[]>,
  ask: SendCommand,
): AsyncGenerator<readonly [keys: readonly Buffer[], found: readonly DumpedKey[]], void, undefined> {
  const ahead: { readonly keys: readonly Buffer[]; readonly found: Promise<readonly DumpedKey[]> }[] = [];
  for await (const page of pages)
    for (const { keys, isLarge } of await groupsOf(ask, page)) {
      const found = findKeys(ask, { keys, isLarge: false });
      // Avoid an unhandled rejection. The error is thrown when `found` is awaited below.
      found.catch(() => {});
      ahead.push({ keys, found });
      // Hold only one large payload at a time.
      while (ahead.length >= (isLarge ? 1 : groupsAhead)) {
        const first = ahead.shift()!;
        yield [first.keys, await first.found];
      }
    }
  for (const { keys, found } of ahead) yield [keys, await found];
}

/**
 * Reads a value that is too large for DUMP. Resolves with false if the key has been deleted. Rejects with a
 * `KvorumError` that names the key.
 */
async function readLarge(
  { dump }: DumpedKey,
  ask: SendCommand,
  key: Buffer,
  value: SpooledValue,
): Promise<boolean> {
  try {
    if (String(await ask(["TYPE", key])) === "list") await readListSnapshot(ask, key, value);
    else await readValue(dump, ask, key, value, () => value.flush());
    if (value.unknownKind !== "") throw new KvorumError("ERR", `it is ${value.unknownKind}`);
  } catch (error) {
    if (error instanceof KvorumError && (await ask(["EXISTS", key])) === 0) return false;
    throw new KvorumError("ERR", `${String(key)} cannot be exported: ${problemOf(error)}`);
  }
  await value.flush();
  return !value.isEmpty;
}

class FileOfKeys {
  keys = 0;
  /** Whether stream entries released by XNACK were assigned to a consumer, because Valkey lacks XNACK. */
  hasAssignedReleased = false;
  /** The number of streams whose idempotent IDs are omitted, because they are too large for DUMP or the file is for Valkey. */
  streamsWithoutIds = 0;
  /** The module types of the values. */
  readonly modules = new Set<string>();
  readonly #server: ServerKind;
  readonly #out: DiskFile;
  readonly #writer: RdbWriter;
  #position = 0;

  constructor(out: DiskFile, writer: RdbWriter, server: ServerKind) {
    this.#server = server;
    this.#out = out;
    this.#writer = writer;
  }

  /** Adds a key, unless it was deleted or has expired since it was listed. */
  async add(db: number, key: Buffer, found: DumpedKey, ask: SendCommand): Promise<void> {
    if (isAbsent(found)) return;
    const { dump } = found;
    const deadline = Math.max(0, found.deadline);
    if (!Buffer.isBuffer(dump)) this.#noteType(key, String(await ask(["TYPE", key])));
    else if (isModuleDump(dump))
      this.#noteType(key, isFilterDump(dump, 0, dump.length) ? filterType : documentType);
    if (Buffer.isBuffer(dump)) {
      const value = this.#writer.key(db, deadline, key, 0, key.length);
      value.adaptStream = this.#adaptStream;
      decodeDump(dump, 0, dump.length, value);
      this.keys++;
      await this.#flushIfFull();
      return;
    }
    const spool = await Spool.create();
    try {
      const value = new SpooledValue(spool, this.#adaptStream);
      if (!(await readLarge(found, ask, key, value))) return;
      await value.replay(this.#writer.key(db, deadline, key, 0, key.length), () => this.#flushIfFull());
      this.keys++;
    } finally {
      await spool.remove();
    }
  }

  #noteType(key: Buffer, type: string): void {
    if (type === filterType && this.#server === "valkey")
      throw new KvorumError(
        "ERR",
        `${String(key)} is a Bloom filter, which Valkey cannot load: delete it, or export for Redis`,
      );
    if (type === filterType || type === documentType) this.modules.add(type);
  }

  /**
   * For Valkey, assigns the pending entries that XNACK has released to a consumer with an empty name. Their
   * delivery time of 0 lets other consumers claim them.
   */
  readonly #adaptStream = (state: StreamState): StreamState => {
    if (state.lacksIdempotentIds || (this.#server === "valkey" && state.idempotency?.ids.length))
      this.streamsWithoutIds++;
    if (this.#server === "redis") return state;
    const groups = state.groups.map((group) => {
      if (group.released.length === 0) return group;
      this.hasAssignedReleased = true;
      const unnamed = group.consumers.find(({ name }) => name.length === 0);
      const pending = group.released.concat(unnamed?.pending ?? []).sort((a, b) => a.id.compare(b.id));
      const owner = { name: Buffer.alloc(0), seenAt: 0, activeAt: -1, ...unnamed, pending };
      return {
        ...group,
        released: [],
        consumers: [owner, ...group.consumers.filter((each) => each !== unnamed)],
      };
    });
    return { ...state, groups, idempotency: undefined };
  };

  async end(): Promise<void> {
    await this.#write(this.#writer.end());
  }

  async #flushIfFull(): Promise<void> {
    if (this.#writer.waitingBytes >= pieceBytes) await this.#write(this.#writer.take());
  }

  async #write(bytes: Buffer): Promise<void> {
    await writeTo(this.#out, [bytes], this.#position);
    this.#position += bytes.length;
  }
}
