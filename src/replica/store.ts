import type { Engine } from "../engine/engine.ts";
import { Growth } from "../engine/executor/growth.ts";
import { encodeArguments } from "../engine/executor/transaction.ts";
import { isReadOnlyScript, routedScript } from "../engine/scripts/route.ts";
import { ShardExport } from "../engine/snapshot/merge/export.ts";
import { RdbExport } from "../engine/snapshot/rdb/export.ts";
import { dumpKey, type KeyDump } from "../engine/snapshot/rdb/key-dump.ts";
import { datasetDigest, valueDigest } from "../engine/snapshot/redis-digest.ts";
import { reloadFault } from "../engine/snapshot/reload.ts";
import { stateHash } from "../engine/snapshot/state-hash.ts";
import type { Changes } from "../engine/state/changes.ts";
import type { Eviction } from "../engine/state/eviction/eviction.ts";
import { ChangeReader } from "../engine/state/history/change-reader.ts";
import type { Users } from "../engine/state/users/users.ts";
import type { FormLimits } from "../engine/structures/collections/encodings.ts";
import { bytesOfTargets } from "../engine/types/added-bytes.ts";
import { valueTypeOf } from "../engine/types/index.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Command } from "../protocol/commands/definition.ts";
import { commandOf } from "../protocol/commands/table.ts";
import { ReplyWriter } from "../protocol/reply-writer.ts";
import type { KeyspaceView, Request, Store, ValueInfo } from "./contract.ts";
import { type BackgroundStats, backgroundStatsOf } from "./stats.ts";

/** Implements `Store`, the server's access to metrics, history and keys outside of commands. */
export class EngineStore implements Store {
  readonly eviction: Eviction;
  readonly indexes: Store["indexes"];
  readonly events: Changes;
  readonly history: ChangeReader;
  readonly users: Users;
  readonly shard: Store["shard"];
  readonly settings: Store["settings"];
  readonly functions: Store["functions"];
  readonly scripts: Store["scripts"];
  readonly subscribers: Store["subscribers"];
  isFull = false;
  hasSubscribers = (): boolean => false;
  readonly #engine: Engine;
  readonly #removeExpired: () => void;

  /**
   * `removeExpired` is called before keys are read. Only an in-memory node passes it, because other nodes
   * remove expired keys through log entries.
   */
  constructor(engine: Engine, removeExpired: () => void = () => {}) {
    this.eviction = engine.eviction;
    this.indexes = engine.indexes;
    this.events = engine.changes;
    this.history = new ChangeReader(engine);
    this.users = engine.users;
    this.shard = engine.shard;
    this.settings = engine.settings;
    this.functions = engine.functions;
    this.scripts = engine.scripts;
    this.subscribers = engine.subscribers;
    this.#engine = engine;
    this.#removeExpired = removeExpired;
  }

  /** Refreshes `isFull`, which caches whether memory is almost full. */
  tick(): void {
    this.isFull = this.#engine.executor.isAlmostFull;
  }

  createGrowth(): Growth {
    return new Growth(this.#engine, this.#engine.executor.table);
  }

  revisionOf(db: number, key: Buffer, from?: number, to?: number): number {
    this.#removeExpired();
    return this.#engine.revisionOf(db, key, from, to);
  }

  hasKey(db: number, key: Buffer): boolean {
    return this.#engine.revisionOf(db, key) !== 0;
  }

  bytesOfTargets(db: number, command: Command, args: Arguments): number {
    const keyspace = this.#engine.keyspaces[db];
    return keyspace === undefined ? 0 : bytesOfTargets(keyspace, command, args);
  }

  keyspace(db: number): KeyspaceView {
    this.#removeExpired();
    const keyspace = this.#engine.keyspaces[db]!;
    return {
      keys: keyspace.count(),
      expires: keyspace.deadlines.size,
      expiringHashes: keyspace.expiring.size,
    };
  }

  sampleTtls(db: number, timeMs: number | undefined): number[] {
    this.#removeExpired();
    const { keyspaces, now } = this.#engine;
    return keyspaces[db]!.deadlines.spacedSample(sampledTtls).map((deadline) => deadline - (timeMs ?? now));
  }

  get background(): BackgroundStats {
    return backgroundStatsOf(this.#engine);
  }

  get elementBytesMax(): number {
    return this.#engine.limits.elementBytesMax;
  }

  get residentBytes(): number {
    return this.#engine.residentBytes;
  }

  get gapBytes(): number {
    return this.#engine.gapBytes;
  }

  get keyValueBytes(): number {
    return this.#engine.keyspaces.reduce((sum, { usedBytes }) => sum + usedBytes, 0);
  }

  bytesOf(db: number): number {
    const { keyspaces, leases, indexes } = this.#engine;
    const keyspace = keyspaces[db];
    if (keyspace === undefined) return 0;
    const keyBytes = keyspace.residentBytes - keyspace.gapBytes - keyspace.nodes.looseBytes;
    return (
      keyBytes + leases.attachmentBytesIn(db) + (db === 0 ? indexes.residentBytes - indexes.gapBytes : 0)
    );
  }

  growthOf(db: number): number {
    return this.#engine.growthLimit.databases.totalOf(db);
  }

  get etcdDatabase(): number {
    return this.#engine.etcdDatabase;
  }

  get etcdMemory(): Store["etcdMemory"] {
    const { etcdKeyspace, leases, history } = this.#engine;
    const { db, residentBytes, gapBytes } = etcdKeyspace;
    const keyBytes = residentBytes + leases.attachmentBytesIn(db);
    return { keyBytes, gapBytes, historyBytes: history.residentBytesOf(db) };
  }

  get sessionAndScriptBytes(): number {
    return this.#engine.sessions.residentBytes + this.#engine.scripts.bytes;
  }

  get admitsSession(): boolean {
    return this.#engine.sessions.openRefusal === "";
  }

  get admitsLease(): boolean {
    return this.#engine.leaseRefusal === "";
  }

  get leaseBytes(): number {
    return this.#engine.leases.bytes;
  }

  get version(): number {
    return this.#engine.version;
  }

  get revision(): number {
    return this.#engine.revision;
  }

  get expiredKeys(): number {
    return this.#engine.expiry.keys;
  }

  get expiredFields(): number {
    return this.#engine.expiry.fields;
  }

  get evictedKeys(): number {
    return this.eviction.evictedKeys.reduce((sum, keys) => sum + keys);
  }

  finishesWithin(
    ms: number,
    { command, args, db }: Pick<Request, "command" | "args" | "db">,
  ): boolean | undefined {
    const { executor, isWritingInSlices } = this.#engine;
    if (isWritingInSlices) return undefined;
    // A write without enough free pages is refused, so skip its trial run, which could exhaust them.
    if (!executor.hasRoomFor(command, args) && routedScript(this.#engine, command, args).isLogged)
      return true;
    return executor.finishesWithin(ms, command, args, db);
  }

  isReadOnlyScript(command: Command, args: Arguments): boolean {
    return isReadOnlyScript(this.#engine, command, args);
  }

  get scripting(): Store["scripting"] {
    const { scripts, functions, scriptTime } = this.#engine;
    return {
      scripts: scripts.count,
      functions: functions.functionCount,
      libraries: functions.libraries.size,
      scriptBytes: scripts.bytes,
      libraryBytes: functions.bytes + functions.metadataBytes,
      limitMs: scriptTime.limitMs,
    };
  }

  get forms(): Readonly<FormLimits> {
    return this.#engine.forms;
  }

  set forms(forms: Readonly<FormLimits>) {
    this.#engine.forms = forms;
  }

  hasSession(id: number): boolean {
    return this.#engine.sessions.find(id) !== undefined;
  }

  sessionTtlMs(id: number): number | undefined {
    return this.#engine.sessions.find(id)?.ttlMs;
  }

  exportShard(offsetMs: number): ShardExport {
    return new ShardExport(this.#engine, offsetMs);
  }

  get isWriting(): boolean {
    return this.#engine.isWritingInSlices;
  }

  exportRdb(bytesMax: () => number): RdbExport {
    return new RdbExport(this.#engine, bytesMax);
  }

  dumpKey(db: number, key: Buffer, timeMs: number | undefined): KeyDump | undefined {
    return dumpKey(this.#engine, db, key, timeMs);
  }

  stateHash(): string {
    return stateHash(this.#engine);
  }

  digest(): string {
    this.#removeExpired();
    return datasetDigest(this.#engine);
  }

  digestOf(db: number, key: Buffer): string {
    this.#removeExpired();
    const keyspace = this.#engine.keyspaces[db]!;
    return valueDigest(keyspace, keyspace.peek(key, 0, key.length));
  }

  describe(db: number, key: Buffer): ValueInfo | undefined {
    this.#removeExpired();
    const keyspace = this.#engine.keyspaces[db]!;
    const place = keyspace.peek(key, 0, key.length);
    if (place === 0) return undefined;
    const encoding = valueTypeOf(keyspace.arena, place).encoding(keyspace, place, this.#engine.forms);
    const idleSeconds = Number(this.#firstReplyLine(db, "OBJECT", "IDLETIME", key).slice(1)) || 0;
    const { accesses } = this.#engine;
    const { isMuted } = accesses;
    accesses.isMuted = true;
    const dumpedBytes = Number(this.#firstReplyLine(db, "DUMP", key).slice(1)) - dumpFrameBytes;
    accesses.isMuted = isMuted;
    return { place, encoding, dumpedBytes: Math.max(0, dumpedBytes || 0), idleSeconds };
  }

  reloadFault(): string {
    return reloadFault(this.#engine);
  }

  /** Executes a read command and returns the first line of its RESP reply. */
  #firstReplyLine(db: number, ...words: readonly (string | Buffer)[]): string {
    const args = encodeArguments(words.map((word) => Buffer.from(word)));
    const out = new ReplyWriter();
    this.#engine.executor.execute(commandOf(args), args, db, out);
    return out.buffer.toString("latin1", 0, out.buffer.indexOf("\r\n"));
  }
}

/** Bytes that a DUMP payload adds to the value: type, version and checksum. */
const dumpFrameBytes = 11;
/** The size of a sample of TTLs. Its mean is typically within a few percent, and it takes microseconds. */
const sampledTtls = 256;
