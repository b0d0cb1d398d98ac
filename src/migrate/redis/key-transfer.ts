import { systemClock } from "../../platform/clock.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { dialectOfDump, dumpFooterBytes, isFilterDump, isRecentDump, isStreamDump } from "../../rdb/dump.ts";
import { RdbInput } from "../../rdb/input.ts";
import { valueTypes } from "../../rdb/value.ts";
import type { Databases, SendCommand } from "../cluster-keys.ts";
import { type DumpedKey, differenceOf, findKeys, isAbsent, onlyThere, problemOf } from "../compare.ts";
import { mirroredDatabases, refusalToEmpty, requireDatabase, totalOf } from "../databases.ts";
import { documentIn } from "../documents.ts";
import { InFlightWrites } from "../in-flight-writes.ts";
import { type Group, groupsOf } from "../key-pages.ts";
import { copyOf, KeyWriter } from "../key-writer.ts";
import { isTooLarge } from "../pages.ts";
import { isModuleDump, readValue } from "../read-value.ts";
import { hasRoundedNumber } from "../rounding.ts";
import type { SourceParts } from "../source.ts";
import { Spool } from "../spool.ts";
import { dumpIfIdempotent } from "../stream-pages.ts";
import { CollectionPatcher } from "./collection-patcher.ts";
import type { SourceLeases } from "./leased-keys.ts";
import { type KeyWrite, WriteBatches } from "./write-batches.ts";

/**
 * The number of concurrent readers. Each has its own connections to the source and several keys in flight.
 */
const readers = 4;
/** The number of keys checked for existence at a time. */
const namesAtOnce = 1_000;
/** Processes one group of keys from database `db`. */
type Work = (db: number, group: Group, source: SendCommand) => Promise<void>;

/** A store whose keys are read with Redis commands. */
export interface KeySource {
  /** Whether all databases are copied rather than a single one. */
  readonly isWhole: boolean;
  /** Returns the current key count of each non-empty database. */
  databases(): Promise<Databases>;
  /** Whether a database exists, even if it is empty. */
  hasDatabase(db: number): Promise<boolean>;
  /** Returns a function that sends key commands to database `db`. */
  open(db: number): SendCommand;
  /** Lists the keys of a database, page by page. */
  keys(db: number): AsyncGenerator<readonly Buffer[], void, undefined>;
  /** Returns a token that changes with every write, or undefined if the store cannot provide one. */
  writes(): Promise<string | undefined>;
}

/** What `KeyTransfer.update` did with one key. */
export interface KeyUpdate {
  readonly key: Buffer;
  /** "none" if the key exists on neither side. */
  readonly action: "copied" | "same" | "removed" | "none";
  /** Why the action failed, or "". */
  readonly problem: string;
  readonly isStream: boolean;
  /** How long the action took if the value was read in pages, otherwise 0. */
  readonly largeValueMs: number;
}

/** Copies the keys of a store to the cluster, or compares them. */
export class KeyTransfer {
  readonly #parts: SourceParts;
  readonly #source: KeySource;
  readonly #leased: SourceLeases | undefined;
  readonly #inFlight = new InFlightWrites();
  readonly #batches: WriteBatches;
  readonly #acceptsString = (bytes: number): boolean => this.#batches.accepts("SET", bytes);
  readonly #patcher = new CollectionPatcher();
  readonly #readers = new Map<number, SendCommand>();

  constructor(parts: SourceParts, source: KeySource, leased?: SourceLeases) {
    this.#parts = parts;
    this.#source = source;
    this.#leased = leased;
    this.#batches = new WriteBatches(parts.cluster, this.#inFlight);
  }

  /**
   * Copies all keys. If the source was written to in the meantime, makes a second pass that copies changed
   * keys and removes deleted ones.
   */
  async copy(): Promise<void> {
    const { cluster, report, isMirror } = this.#parts;
    const databases = await this.#databases();
    if (isMirror && totalOf(databases) === 0) throw refusalToEmpty();
    await this.#copyAll(databases);
    if (!isMirror) return;
    await this.#forEachClusterOnlyKey(async (db, key) => {
      if ((await cluster.ask(db, ["DEL", key])) === 1) report.removed++;
    });
  }

  async #copyAll(databases: Databases): Promise<void> {
    const { cluster, report } = this.#parts;
    const source = this.#source;
    const names = await Spool.create();
    try {
      const writes = await source.writes();
      const filled = new Set<number>();
      for (const db of databases.keys()) if ((await cluster.size(db)) > 0) filled.add(db);
      const copy: Work = async (db, group, ask) =>
        this.#copy(db, group, ask, filled.has(db) && (await this.#mayHaveAny(db, group)));
      await this.#forEachKey("copying", databases, copy, names);
      if (writes !== undefined && writes === (await source.writes())) return;
      const { copied, same } = report;
      report.clearProblems();
      // List the databases again, since empty ones may have received keys in the meantime.
      const current = await this.#databases();
      await this.#forEachKey("looking for changes", current, (db, group, ask) =>
        this.#copy(db, group, ask, true),
      );
      report.again = report.copied - copied;
      report.copied = copied;
      report.same = same;
      await this.#removeGone(names);
    } finally {
      await names.remove();
    }
  }

  async compare(): Promise<void> {
    const databases = await this.#databases();
    const { report } = this.#parts;
    await this.#forEachKey("comparing", databases, async (db, group, source) => {
      let different = await this.#differences(db, group, source);
      // Check differences again, because a key may have changed between the two reads.
      if (different.size > 0)
        different = await this.#differences(db, { ...group, keys: [...different.keys()] }, source);
      report.same += group.keys.length - different.size;
      for (const [key, problem] of different) report.add(problem, db, key);
    });
    await this.#forEachClusterOnlyKey(async (db, key) => report.add(onlyThere, db, key));
  }

  /**
   * Replaces each of these distinct keys with its current value in the source, or deletes it if the source has
   * none. With `isComparing`, equal keys are not written. Resolves when all writes are acknowledged.
   */
  async update(
    db: number,
    keys: readonly Buffer[],
    isComparing: boolean,
    onUpdate: (update: KeyUpdate) => void,
  ): Promise<void> {
    const source = this.readerOf(db);
    const groups = (await groupsOf(source, keys)).values();
    const read = async (): Promise<void> => {
      for (const group of groups) {
        const [found, there] = isComparing
          ? await this.#findBoth(db, group, source)
          : [await findKeys(source, group), undefined];
        for (const [i, key] of group.keys.entries()) {
          const from = found[i]!;
          const update = isAbsent(from) ? this.#remove(db, key) : this.#replace(db, key, from, there?.[i]);
          this.#inFlight.add(bytesOf(from), update.then(onUpdate));
          if (group.isLarge) await this.#inFlight.end();
        }
        await this.#inFlight.waitForCapacity();
      }
    };
    await Promise.all(Array.from({ length: readers }, read));
    await this.#inFlight.end();
  }

  /** Returns those of `keys` whose value in the destination an update would change or delete. */
  async conflicts(db: number, keys: readonly Buffer[]): Promise<ReadonlySet<Buffer>> {
    const [source, destination] = [this.readerOf(db), this.#askCluster(db)];
    const existing = async (ask: SendCommand, among: readonly Buffer[]): Promise<Buffer[]> => {
      const found = await Promise.all(among.map((key) => ask(["EXISTS", key])));
      return among.filter((_, i) => found[i] !== 0);
    };
    const conflicts = new Set(await existing(destination, keys));
    for (const group of await groupsOf(source, await existing(source, [...conflicts]))) {
      const different = await this.#differences(db, group, source);
      for (const key of group.keys) if (!different.has(key)) conflicts.delete(key);
    }
    return conflicts;
  }

  /** Returns a function that sends key commands to a database of the source, on shared connections. */
  readerOf(db: number): SendCommand {
    const reader = this.#readers.get(db) ?? this.#openReader(db);
    this.#readers.set(db, reader);
    return reader;
  }

  #openReader(db: number): SendCommand {
    const ask = this.#source.open(db);
    return this.#leased?.withDeadlines(db, ask) ?? ask;
  }

  async #replace(db: number, key: Buffer, from: DumpedKey, there: DumpedKey | undefined): Promise<KeyUpdate> {
    const source = this.readerOf(db);
    const { dump, deadline } = from;
    const startMs = isTooLarge(dump) ? systemClock.monotonicMs() : undefined;
    const isStream =
      Buffer.isBuffer(dump) && dialectOfDump(dump, dump.length) !== undefined
        ? isStreamDump(dump, 0, dump.length)
        : String(await source(["TYPE", key])) === "stream";
    const destination = this.#askCluster(db);
    const patched = isTooLarge(dump)
      ? await this.#patcher.patch({ db, key, deadline, source, destination })
      : undefined;
    if (patched === undefined) this.#patcher.forget(db, key);
    const isSame =
      patched === undefined
        ? there?.deadline === deadline && (await this.#difference(db, key, from, there, source)) === ""
        : patched === "same";
    const problem =
      isSame || patched !== undefined
        ? ""
        : await new Promise<string>((done) => this.#write(db, key, from, source, done));
    const largeValueMs = startMs === undefined ? 0 : systemClock.monotonicMs() - startMs;
    if (isTooLarge(dump) && patched === undefined && problem === "")
      await this.#patcher.preload({ db, key, deadline, source, destination });
    return { key, action: isSame ? "same" : "copied", problem, isStream, largeValueMs };
  }

  async #remove(db: number, key: Buffer): Promise<KeyUpdate> {
    const { cluster } = this.#parts;
    this.#patcher.forget(db, key);
    // Most such keys have expired or belong to another database, and a read is cheaper than a replicated write.
    const reply = (await cluster.ask(db, ["EXISTS", key])) === 0 ? 0 : await cluster.ask(db, ["DEL", key]);
    const problem = reply instanceof ReplyError ? reply.message : "";
    return { key, action: reply === 0 ? "none" : "removed", problem, isStream: false, largeValueMs: 0 };
  }

  async #databases(): Promise<Databases> {
    const databases = await this.#source.databases();
    await requireDatabase(this.#parts.cluster, Math.max(0, ...databases.keys()));
    return databases;
  }

  /**
   * Runs `work` on all keys of the source with several concurrent readers, and records the key names in
   * `names`.
   */
  async #forEachKey(what: string, databases: Databases, work: Work, names?: Spool): Promise<void> {
    const { bars } = this.#parts;
    await bars.begin(what);
    const total = totalOf(databases);
    let done = 0;
    for (const db of databases.keys()) {
      const pages = noted(this.#source.keys(db), db, names);
      const read = async (): Promise<void> => {
        const ask = this.#openReader(db);
        for await (const page of shared(pages))
          for (const group of await groupsOf(ask, page)) {
            await work(db, group, ask);
            done += group.keys.length;
            bars.update(Math.min(done, total), total);
          }
      };
      await Promise.all(Array.from({ length: readers }, read));
      await this.#inFlight.end();
    }
  }

  /** Whether the destination may have any of the keys. An error reply, such as CROSSSLOT, counts as true. */
  async #mayHaveAny(db: number, { keys }: Group): Promise<boolean> {
    return (await this.#parts.cluster.call(db, ["EXISTS", ...keys])) !== 0;
  }

  async #copy(db: number, group: Group, source: SendCommand, isComparing: boolean): Promise<void> {
    const { report } = this.#parts;
    const [found, there] = isComparing
      ? await this.#findBoth(db, group, source)
      : [await findKeys(source, group), undefined];
    for (let i = 0; i < found.length; i++) {
      const key = group.keys[i]!;
      const from = found[i]!;
      // The key has been deleted or has expired since SCAN returned it.
      if (isAbsent(from)) continue;
      if (there !== undefined && (await this.#difference(db, key, from, there[i]!, source)) === "") {
        report.same++;
        continue;
      }
      const done = (problem: string): void => {
        if (problem === "") report.copied++;
        else report.add(problem, db, key);
      };
      // A large value is written in parts with a separate in-flight limit, so wait until it is done.
      if (group.isLarge) done(await this.#writeAlone(db, key, from, source));
      else this.#write(db, key, from, source, done);
    }
    await this.#inFlight.waitForCapacity();
  }

  /** Writes a key to the cluster, in a batch if possible. Calls `done` with an error message, or with "" on success. */
  #write(
    db: number,
    key: Buffer,
    from: DumpedKey,
    source: SendCommand,
    done: (problem: string) => void,
  ): void {
    const { dump, deadline } = from;
    const settle: KeyWrite["settle"] = (isWritten) =>
      isWritten ? done("") : this.#writeAlone(db, key, from, source).then(done);
    if (!isRestorable(dump)) {
      this.#inFlight.add(bytesOf(from), Promise.try(settle, false));
      return;
    }
    // SET takes the destination half as long as RESTORE.
    const text = shortStringIn(dump, this.#acceptsString);
    const command = text === undefined ? "RESTORE" : "SET";
    this.#batches.add(db, { command, key, value: text ?? dump, deadline: Math.max(0, deadline), settle });
  }

  /** Writes a key with its own commands. Resolves with an error message, or with "" on success. */
  async #writeAlone(
    db: number,
    key: Buffer,
    { dump, deadline }: DumpedKey,
    source: SendCommand,
  ): Promise<string> {
    const ask = this.#askCluster(db);
    const { rdbVersion } = this.#parts.cluster;
    if (isRestorable(dump)) {
      const payload = deadline < 0 ? [0, dump] : [deadline, dump, "ABSTTL"];
      const reply = await ask(["RESTORE", key, ...payload, "REPLACE"]);
      if (!(reply instanceof ReplyError)) return "";
      // The cluster may not read this version of RDB or of a document. The value is then converted, or read in pages.
      const mayBeTooNew =
        rdbVersion !== undefined || isRecentDump(dump, 0, dump.length) || isModuleDump(dump);
      if (!isTooLarge(reply) && !mayBeTooNew) return reply.message;
    }
    let problem = "";
    const inFlight = new InFlightWrites();
    const writer = new KeyWriter(inFlight, this.#parts.report, this.#parts.cluster);
    writer.setDestination({
      ask,
      key,
      deadline: Math.max(0, deadline),
      done: (reason) => (problem = reason),
    });
    try {
      const payload = isTooLarge(dump) ? await dumpIfIdempotent(source, key) : undefined;
      await readValue(payload ?? dump, source, key, writer, () => inFlight.waitForCapacity());
    } catch (error) {
      writer.abort(String(error));
      await inFlight.end();
      return problemOf(error);
    }
    await inFlight.end();
    return problem;
  }

  /** Describes how a key differs between source and cluster, or returns "" if it is equal. */
  async #difference(
    db: number,
    key: Buffer,
    here: DumpedKey,
    there: DumpedKey,
    askSource: SendCommand,
  ): Promise<string> {
    if (isAbsent(here)) return "";
    try {
      return await differenceOf({ key, here, there, askSource, askCluster: this.#askCluster(db) });
    } catch (error) {
      return problemOf(error);
    }
  }

  /** Returns the keys of a group that differ, each with a description of the difference. */
  async #differences(db: number, group: Group, source: SendCommand): Promise<ReadonlyMap<Buffer, string>> {
    const [here, there] = await this.#findBoth(db, group, source);
    const different = new Map<Buffer, string>();
    for (const [i, key] of group.keys.entries()) {
      const problem = await this.#difference(db, key, here[i]!, there[i]!, source);
      if (problem !== "") different.set(key, problem);
    }
    return different;
  }

  /** Deletes the keys that were copied but have since been deleted from the source. */
  async #removeGone(names: Spool): Promise<void> {
    const { cluster, report } = this.#parts;
    for await (const page of names.pages()) {
      for (let at = 0; at < page.length; at += namesAtOnce) {
        await Promise.all(
          page.slice(at, at + namesAtOnce).map(async ([db, key]) => {
            if ((await this.readerOf(db)(["EXISTS", key])) !== 0) return;
            if ((await cluster.ask(db, ["DEL", key])) === 1) report.removed++;
          }),
        );
      }
    }
  }

  /** Visits the keys that exist only in the cluster. */
  async #forEachClusterOnlyKey(visit: (db: number, key: Buffer) => Promise<void>): Promise<void> {
    const { cluster } = this.#parts;
    // List the databases again, so that one that has just received its first keys is not treated as empty.
    const databases = await this.#databases();
    const sourceHas = async (db: number): Promise<boolean> =>
      databases.has(db) || this.#source.hasDatabase(db);
    const only = this.#source.isWhole ? undefined : databases;
    for (const db of await mirroredDatabases(cluster, sourceHas, only)) {
      const ask: SendCommand = databases.has(db) ? this.#source.open(db) : async () => 0;
      for await (const keys of cluster.keys(db)) {
        const found = await Promise.all(keys.map((key) => ask(["EXISTS", key])));
        await Promise.all(keys.filter((_, i) => found[i] === 0).map((key) => visit(db, key)));
      }
    }
  }

  #findBoth(db: number, group: Group, source: SendCommand): Promise<[DumpedKey[], DumpedKey[]]> {
    return Promise.all([findKeys(source, group), findKeys(this.#askCluster(db), group)]);
  }

  #askCluster(db: number): SendCommand {
    return (words) => this.#parts.cluster.ask(db, words);
  }
}

async function* noted(
  pages: AsyncIterable<readonly Buffer[]>,
  db: number,
  names: Spool | undefined,
): AsyncGenerator<readonly Buffer[], void, undefined> {
  for await (const page of pages) {
    await names?.add(page.map((key) => [db, key]));
    yield page;
  }
}

/** Lets several readers consume one generator without closing it when one of them stops. */
function shared<T>(items: AsyncGenerator<T, void, undefined>): AsyncIterable<T> {
  return { [Symbol.asyncIterator]: () => ({ next: () => items.next() }) };
}

/** Whether a DUMP reply can be passed to RESTORE as it is. For a Bloom filter, `KeyWriter` first checks that the cluster has them. */
function isRestorable(dump: Reply): dump is Buffer {
  if (!Buffer.isBuffer(dump) || mayLoseData(dump)) return false;
  return !isModuleDump(dump) || !isFilterDump(dump, 0, dump.length);
}

/** Returns the string in a payload, or undefined if it is too long, or has another type or an unknown version. */
function shortStringIn(dump: Buffer, isShort: (bytes: number) => boolean): Buffer | undefined {
  if (dump[0] !== valueTypes.string || dialectOfDump(dump, dump.length) === undefined) return undefined;
  const { first } = input;
  input.bytes = dump;
  input.at = 1;
  input.end = dump.length - dumpFooterBytes;
  if (!input.hasTexts(1) || !isShort(input.textLength())) return undefined;
  input.text(first);
  return copyOf(first.bytes, first.from, first.to);
}

const input = new RdbInput(Buffer.alloc(0), 0, 0);

/**
 * Whether RESTORE could silently drop a stream's idempotent IDs, as it does before engine version 11, or round a number in a document.
 * Such a payload is decoded here in order to report the loss.
 */
function mayLoseData(dump: Buffer): boolean {
  const document = isModuleDump(dump) ? documentIn(dump) : undefined;
  if (document !== undefined) return hasRoundedNumber(document);
  return isRecentDump(dump, 0, dump.length) && isStreamDump(dump, 0, dump.length);
}

function bytesOf({ dump }: DumpedKey): number {
  return Buffer.isBuffer(dump) ? dump.length : 0;
}
