import { limits } from "../../base/limits.ts";
import { systemClock } from "../../platform/clock.ts";
import { decodeIndex, type FileSink, indexField, type KeyMetadata, type SavedIndex } from "../../rdb/file.ts";
import { noStreamSink, type StreamSink } from "../../rdb/value.ts";
import type { Call, SendCommand } from "../cluster-keys.ts";
import { cannotHold, differenceFrom, findKeys, missing } from "../compare.ts";
import { checkDatabase } from "../databases.ts";
import { Fingerprint, hashOfName } from "../fingerprint.ts";
import type { InFlightWrites } from "../in-flight-writes.ts";
import { type Group, valueBytesMax } from "../key-pages.ts";
import { copyOf, type Destination, KeyWriter, type WriterOptions } from "../key-writer.ts";
import type { WriteBatches } from "../redis/write-batches.ts";
import type { ImportReport } from "../report.ts";
import type { SourceParts } from "../source.ts";

/**
 * A sink that validates an RDB file: it counts the keys and rejects databases that kvorum does not support.
 */
export class FileCheck implements FileSink {
  keys = 0;
  /** The databases that have keys. */
  readonly databases: Set<number> = new Set();

  key({ db }: Readonly<KeyMetadata>, _bytes: Buffer, _from: number, _to: number): void {
    this.keys++;
    this.databases.add(db);
    checkDatabase(db);
  }

  begin(): void {}
  item(): void {}
  field(): void {}
  value(): void {}
  member(): void {}
  end(): void {}
  stream(): StreamSink {
    return noStreamSink;
  }
  document(): void {}
  filter(): void {}
  unknown(): void {}
  aux(name: string, value: string): void {
    if (name === indexField) decodeIndex(value);
  }
  library(): void {}
  skipped(): void {}
}

/** What the destinations of all keys in one database share. */
type Database = Omit<Destination, "key" | "deadline"> & { readonly db: number };

/** Writes the keys of a file to a store, and collects its function libraries and search indexes. */
export class FileCopy extends KeyWriter implements FileSink {
  readonly libraries: Buffer[] = [];
  readonly indexes: SavedIndex[] = [];
  isFromValkey = false;
  readonly #call: Call;
  readonly #report: ImportReport;
  readonly #batches: WriteBatches | undefined;
  #database: Database | undefined;

  constructor(
    call: Call,
    report: ImportReport,
    inFlight: InFlightWrites,
    options?: WriterOptions & { readonly batches: WriteBatches },
  ) {
    super(inFlight, report, options);
    this.#batches = options?.batches;
    this.#call = call;
    this.#report = report;
  }

  key({ db, deadline }: Readonly<KeyMetadata>, bytes: Buffer, from: number, to: number): void {
    if (db !== this.#database?.db) this.#database = this.#open(db);
    const { ask, batch, done } = this.#database;
    this.setDestination({ ask, batch, done, key: copyOf(bytes, from, to), deadline });
  }

  #open(db: number): Database {
    checkDatabase(db);
    const [report, batches] = [this.#report, this.#batches];
    return {
      db,
      ask: (words) => this.#call(db, words),
      batch: batches && ((write) => batches.add(db, write)),
      done: (problem, { key, deadline }) => {
        if (problem !== "") report.add(problem, db, key);
        else if (hasPassed(deadline)) report.expired++;
        else report.copied++;
      },
    };
  }

  aux(name: string, value: string): void {
    if (name === indexField) this.indexes.push(decodeIndex(value));
    this.isFromValkey ||= name === "valkey-ver";
  }

  library(bytes: Buffer, from: number, to: number): void {
    this.libraries.push(Buffer.from(bytes.subarray(from, to)));
  }

  skipped(what: string): void {
    this.#report.skip(what);
  }
}

/** Compares the keys of a file with those of the cluster. */
export class FileComparison extends Fingerprint implements FileSink {
  /** The number of keys in the file. `there` counts those that also exist in the cluster, by database. */
  keys = 0;
  readonly there: number[] = Array<number>(limits.databasesMax).fill(0);
  /** The source code of the file's function libraries. */
  readonly libraries: Buffer[] = [];
  readonly indexes: SavedIndex[] = [];
  readonly #parts: SourceParts;
  readonly #inFlight: InFlightWrites;
  #db = 0;
  #deadline = 0;
  #key: Buffer = Buffer.alloc(0);

  constructor(parts: SourceParts, inFlight: InFlightWrites) {
    super();
    this.#parts = parts;
    this.#inFlight = inFlight;
  }

  key({ db, deadline }: Readonly<KeyMetadata>, bytes: Buffer, from: number, to: number): void {
    checkDatabase(db);
    this.keys++;
    this.#db = db;
    this.#deadline = deadline;
    this.#key = Buffer.from(bytes.subarray(from, to));
  }

  override end(): void {
    if (hasPassed(this.#deadline)) return;
    const wanted = { value: this.text, deadline: this.#deadline || -1 };
    const group = { keys: [this.#key], isLarge: this.bytes > valueBytesMax };
    this.#inFlight.add(this.bytes, this.#compare(this.#db, group, wanted));
  }

  override unknown(what: string): void {
    this.#parts.report.add(cannotHold(what), this.#db, this.#key);
  }

  aux(name: string, value: string): void {
    if (name === indexField) this.indexes.push(decodeIndex(value));
  }

  library(bytes: Buffer, from: number, to: number): void {
    this.libraries.push(Buffer.from(bytes.subarray(from, to)));
  }

  skipped(what: string): void {
    this.#parts.report.skip(what);
  }

  async #compare(db: number, group: Group, wanted: { value: string; deadline: number }): Promise<void> {
    const { cluster, report } = this.#parts;
    const [key] = group.keys as readonly [Buffer];
    const ask: SendCommand = (words) => cluster.ask(db, words);
    const [found] = await findKeys(ask, group);
    const problem = await differenceFrom(wanted, found!, ask, key);
    if (problem !== missing) this.there[db]!++;
    if (problem === "") report.same++;
    else report.add(problem, db, key);
  }
}

/**
 * Collects hashes of the key names in a file. To limit memory use, it keeps only partition `part` of `parts`.
 */
export class FileNames extends FileCheck {
  readonly #names = new Set<number>();
  readonly #part: number;
  readonly #parts: number;

  constructor(part: number, parts: number) {
    super();
    this.#part = part;
    this.#parts = parts;
  }

  override key({ db, deadline }: Readonly<KeyMetadata>, bytes: Buffer, from: number, to: number): void {
    this.databases.add(db);
    const hash = hashOfName(db, bytes, from, to);
    if (hash % this.#parts === this.#part && !hasPassed(deadline)) this.#names.add(hash);
  }

  /** Whether a key falls in this partition and is absent from the file. */
  lacks(db: number, key: Buffer): boolean {
    const hash = hashOfName(db, key, 0, key.length);
    return hash % this.#parts === this.#part && !this.#names.has(hash);
  }
}

/** Whether a key has expired since the file was written. */
function hasPassed(deadline: number): boolean {
  return deadline !== 0 && deadline <= systemClock.wallMs();
}
