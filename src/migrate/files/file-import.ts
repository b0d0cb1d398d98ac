import { KvorumError, UsageError } from "../../base/errors.ts";
import { isCode, withFile } from "../../log/file-helpers.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import type { FileSink } from "../../rdb/file.ts";
import { locateAof } from "../aof/locate.ts";
import type { ReplayStore } from "../aof/replay-store.ts";
import { clusterModeWarnings } from "../cluster-mode.ts";
import { onlyThere } from "../compare.ts";
import { mirroredDatabases, refusalToEmpty, requireDatabase } from "../databases.ts";
import { isBoltFile } from "../etcd/bolt-file.ts";
import { EtcdImport } from "../etcd/etcd-import.ts";
import { SnapshotSource } from "../etcd/snapshot-source.ts";
import { InFlightWrites } from "../in-flight-writes.ts";
import { IndexTransfer } from "../indexes/transfer.ts";
import { LibraryTransfer } from "../libraries.ts";
import { WriteBatches } from "../redis/write-batches.ts";
import type { Source, SourceParts } from "../source.ts";
import { FileCheck, FileComparison, FileCopy, FileNames } from "./file-sinks.ts";
import { readRdb } from "./read-rdb.ts";

/** The maximum number of key names tracked in memory at once (about 200 MiB). */
const namesMax = 4_000_000;

/** Imports an RDB file, an AOF or an etcd snapshot into the cluster, or compares it with the cluster. */
export class FileImport implements Source {
  readonly #parts: SourceParts;
  #etcd: EtcdImport | undefined;
  /** The final state of an AOF, which is read in place of an RDB file. */
  #replayed: ReplayStore | undefined;
  #reason: string | undefined;

  constructor(parts: SourceParts) {
    this.#parts = parts;
  }

  async copy(): Promise<void> {
    if (!(await this.#loadAof()) && (await this.#importEtcd("copy"))) return;
    await this.#copyRdb();
    const { cluster, report } = this.#parts;
    // The copy is complete, so a lost connection must not fail it.
    report.warnings = await clusterModeWarnings(cluster).catch(() => []);
  }

  /** Copies an RDB file. It is read in full before the first key is written, because its checksum is at the end. */
  async #copyRdb(): Promise<void> {
    const { cluster, report, isMirror, skipsFunctions } = this.#parts;
    const check = new FileCheck();
    await this.#read("checking", check, new InFlightWrites());
    await requireDatabase(cluster, Math.max(0, ...check.databases));
    if (isMirror && check.keys === 0) throw refusalToEmpty();
    const inFlight = new InFlightWrites();
    const copy = new FileCopy((db, words) => cluster.ask(db, words), report, inFlight, {
      stagingKeys: cluster.stagingKeys,
      batches: new WriteBatches(cluster, inFlight),
    });
    await this.#read("copying", copy, inFlight);
    if (!skipsFunctions) await new LibraryTransfer(this.#parts).copy(copy.libraries);
    if (isMirror)
      await this.#forEachForeign(check.keys, async (db, key) => {
        if ((await cluster.ask(db, ["DEL", key])) === 1) report.removed++;
      });
    await new IndexTransfer(this.#parts, "copy").transferSaved(copy.indexes);
  }

  async compare(): Promise<void> {
    if (!(await this.#loadAof()) && (await this.#importEtcd("compare"))) return;
    const inFlight = new InFlightWrites();
    const comparison = new FileComparison(this.#parts, inFlight);
    await this.#read("comparing", comparison, inFlight);
    const { cluster, report } = this.#parts;
    const sizes = [...(await cluster.databases())];
    if (sizes.some(([db, size]) => size > comparison.there[db]!))
      await this.#forEachForeign(comparison.keys, async (db, key) => report.add(onlyThere, db, key));
    if (!this.#parts.skipsFunctions) await new LibraryTransfer(this.#parts).compare(comparison.libraries);
    await new IndexTransfer(this.#parts, "compare").transferSaved(comparison.indexes);
  }

  /** Replays the source if it is an AOF. Resolves with false if it is not. */
  async #loadAof(): Promise<boolean> {
    const { name } = this.#parts;
    const aof = await locateAof(name).catch((error: unknown) => {
      if (isCode(error, "ENOENT") && /^[^/]+:\d+$/.test(name))
        throw new UsageError(`there is no file ${name}; a server is named redis://${name}`);
      throw error;
    });
    if (aof === undefined) return false;
    const { loadAof } = await import("../aof/aof-import.ts");
    this.#replayed = await loadAof(aof, this.#parts, () => this.#checkOpen());
    return true;
  }

  /** Imports or compares the source if it is an etcd snapshot. Resolves with false if it is not. */
  async #importEtcd(mode: "copy" | "compare"): Promise<boolean> {
    const parts = this.#parts;
    if (!(await withFile(systemDisk, parts.name, { mode: "read" }, isBoltFile))) return false;
    this.#etcd = new EtcdImport(parts, new SnapshotSource(systemDisk, parts));
    await this.#etcd[mode]();
    return true;
  }

  #checkOpen(): void {
    if (this.#reason !== undefined) throw new KvorumError("ERR", this.#reason);
  }

  close(reason: string): void {
    this.#reason = reason;
    this.#etcd?.close(reason);
  }

  /**
   * Visits the keys that exist only in the cluster. Reads the file once per `namesMax` keys, to limit memory
   * use.
   */
  async #forEachForeign(keys: number, visit: (db: number, key: Buffer) => Promise<void>): Promise<void> {
    const { cluster } = this.#parts;
    const passes = Math.ceil(keys / namesMax) || 1;
    for (let pass = 0; pass < passes; pass++) {
      const names = new FileNames(pass, passes);
      await this.#read("comparing names", names, new InFlightWrites());
      const sourceHas = (db: number): boolean => cluster.isKvorum || names.databases.has(db);
      for (const db of await mirroredDatabases(cluster, sourceHas))
        for await (const page of cluster.keys(db))
          await Promise.all(page.filter((key) => names.lacks(db, key)).map((key) => visit(db, key)));
    }
  }

  async #read(what: string, sink: FileSink, inFlight: InFlightWrites): Promise<void> {
    const { name, bars } = this.#parts;
    await bars.begin(what);
    const onPiece = async (done: number, total: number): Promise<void> => {
      this.#checkOpen();
      await inFlight.waitForCapacity();
      bars.update(done, total);
    };
    await (this.#replayed?.read(sink, onPiece) ?? readRdb(name, sink, onPiece));
    await inFlight.end();
  }
}
