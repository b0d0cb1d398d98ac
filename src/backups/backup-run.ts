import { basename, dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Address, parseAddress } from "../base/address.ts";
import { KvorumError } from "../base/errors.ts";
import { ConnectionError, KvClientError } from "../client/errors.ts";
import {
  type Backup,
  firstGap,
  inSlotOrder,
  isMergedAway,
  isPartial,
  isTentative,
  ownershipOf,
  setProblem,
  shardText,
} from "../log/check/shard-set.ts";
import { removeIfExists } from "../log/file-helpers.ts";
import { partialOf, refuseExisting, renamePartial, writePartial } from "../log/new-file.ts";
import type { DiskFile } from "../platform/disk/disk.ts";
import { systemDisk as disk } from "../platform/disk/disk-system.ts";
import { homeShard, type ShardLocation } from "../protocol/shard-map.ts";
import type { PhaseProgress } from "../remote/progress.ts";
import { dial, type ServerConnection } from "../remote/server-connection.ts";
import type { Target } from "../remote/target.ts";
import { download } from "./download.ts";
import { filesOfSet, shardFileOf } from "./set-names.ts";
import { verifyWithProgress } from "./verify.ts";

export interface BackupOptions {
  /** The file, or for a sharded cluster the name from which those of the files are derived. */
  readonly file: string;
  readonly target: Target;
  readonly isForced: boolean;
  readonly allowsStale: boolean;
  readonly progress: PhaseProgress;
}

/** How often the backup is taken while splits or merges interfere with it. A second one in that time is already rare. */
const attemptsMax = 3;
/** The delay before another attempt, in which a split that has frozen its slots normally ends. */
const retryMs = 1_000;

/**
 * Saves a cluster. It begins with the node that the user has named. If that is one of several shards, the snapshots
 * tell which slots are still missing and where their shards are. No file gets its final name before all are
 * verified.
 */
export class BackupRun {
  readonly #options: BackupOptions;
  /** The verified snapshots, under their temporary names. */
  #saved: Backup[] = [];
  #clusterId = "";
  /** Where further attempts begin if the named node is not in shard 0, because a merge may erase that node. */
  #home: ShardLocation[] = [];
  #line: ServerConnection | undefined;
  #abortReason: string | undefined;

  constructor(options: BackupOptions) {
    this.#options = options;
  }

  /** Resolves with the files in slot order. Rejects, and leaves no file, unless every slot was saved once. */
  async save(): Promise<Backup[]> {
    const { file, isForced } = this.#options;
    if (!isForced) for (const name of [file, shardFileOf(file, 0)]) await refuseExisting(disk, name);
    for (let attempt = 1; ; attempt++) {
      try {
        const problem = await this.#downloadAll();
        if (problem === "") return await this.#rename();
        if (attempt === attemptsMax)
          throw new KvorumError(
            "ERR",
            `no file was created, because ${problem}. If kvorum shard list shows a split or merge, try again after it`,
          );
      } finally {
        for (const { file: partial } of this.#saved.splice(0)) await removeIfExists(disk, partial);
      }
      await sleep(retryMs);
    }
  }

  /** Makes `save` reject with `reason`. */
  abort(reason: string): void {
    this.#abortReason = reason;
    this.#line?.destroy(reason);
  }

  /** Downloads snapshots until all slots are covered. Resolves with what a split or merge has left wrong, or with "". */
  async #downloadAll(): Promise<string> {
    const { file, target } = this.#options;
    const start = await (this.#home.length > 0
      ? this.#downloadShard(this.#home)
      : this.#download(target.addresses, file));
    if (typeof start === "string") return start;
    this.#saved.push(start);
    this.#clusterId = start.meta.clusterId;
    if (ownershipOf(start.meta).shard !== homeShard)
      this.#home = this.#locations.filter(({ shard, members }) => shard === homeShard && members.length > 0);
    for (let gap = firstGap(this.#saved); gap !== undefined; gap = firstGap(this.#saved)) {
      const { first, last } = gap;
      const known = this.#locations.filter((location) => location.first === first);
      if (known.length === 0) return `no shard is known for the slots ${first}-${last}`;
      const backup = await this.#downloadShard(known);
      if (typeof backup === "string") return backup;
      this.#saved.push(backup);
    }
    const tentative = this.#saved.find(({ meta }) => isTentative(meta));
    if (tentative !== undefined) return `${shardText(tentative.meta)} has not received its slots yet`;
    // A parent was saved before a split, or has forgotten one in a recovery and holds outdated keys.
    const shards = new Set(this.#saved.map(({ meta }) => ownershipOf(meta).shard));
    const missed = this.#locations.find(({ shard }) => !shards.has(shard));
    if (missed === undefined) return setProblem(this.#saved);
    return `shard ${missed.shard} begins at slot ${missed.first}, which another shard has reported as its own`;
  }

  /** The shards that the saved snapshots name. A shard occurs once for each snapshot that knows it. */
  get #locations(): ShardLocation[] {
    return this.#saved
      .flatMap(({ meta }) => meta.sharding?.locations ?? [])
      .filter(({ shard }) => !isMergedAway(shard, this.#saved));
  }

  /** Downloads a snapshot from the first member of a shard that can provide one. If none can, resolves with the reason. */
  async #downloadShard(known: readonly ShardLocation[]): Promise<Backup | string> {
    const { shard, first } = known[0]!;
    const clients = new Set(known.flatMap(({ members }) => members.map(({ client }) => client)));
    const failures: string[] = [];
    for (const client of clients) {
      try {
        const address = parseAddress(client);
        if (address === undefined) continue;
        const backup = await this.#download([address], shardFileOf(this.#options.file, shard));
        if (backup.meta.clusterId === this.#clusterId && ownershipOf(backup.meta).first === first)
          return backup;
        await removeIfExists(disk, backup.file);
        failures.push(`${client} is not a member of it`);
      } catch (error) {
        this.#throwIfAborted();
        if (![KvorumError, KvClientError, ConnectionError].some((kind) => error instanceof kind)) throw error;
        // The advice after a semicolon is for an address that the user has given.
        failures.push((error as Error).message.replace(/;.*$/, ""));
      }
    }
    return `shard ${shard} cannot be backed up: ${failures.join("; ") || "its members are not known yet"}`;
  }

  /** Downloads and verifies a snapshot under the temporary name of `file`. */
  async #download(addresses: readonly Address[], file: string): Promise<Backup> {
    const { target, isForced, allowsStale, progress } = this.#options;
    const line = await dial({ ...target, addresses }, { callMs: 0 });
    this.#line = line;
    const fill = async (out: DiskFile): Promise<void> => {
      this.#throwIfAborted();
      await progress.begin("reading", `${line.address} is taking a snapshot`);
      await download(line, out, allowsStale, progress).finally(() => progress.stop());
      await line.close();
    };
    const check = (path: string): Promise<Backup["meta"]> =>
      verifyWithProgress(disk, path, progress, () => this.#throwIfAborted());
    // After a failure, reads may be outstanding, and `close` would wait for them.
    const meta = await writePartial({ disk, file, isForced, fill, check }).finally(() =>
      line.destroy("closed"),
    );
    return { file: partialOf(file), meta };
  }

  /** Gives the files their final names, and removes what is left of a backup that they replace. */
  async #rename(): Promise<Backup[]> {
    const { file: name, isForced } = this.#options;
    const saved = inSlotOrder(this.#saved);
    const set = saved.map(({ meta }) => ({
      file: isPartial(meta) ? shardFileOf(name, ownershipOf(meta).shard) : name,
      meta,
    }));
    if (!isForced) for (const { file } of set) await refuseExisting(disk, file);
    for (const [at, { file }] of set.entries())
      await renamePartial({ disk, file, isForced }, saved[at]!.file);
    this.#saved = [];
    if (!isForced || set.length === 1) return set;
    const names = new Set(set.map(({ file }) => basename(file)));
    for (const old of [name, ...(await filesOfSet(name))])
      if (!names.has(basename(old))) await removeIfExists(disk, old);
    // A file of the old set that returned after a power cut would make the new one inconsistent.
    await disk.syncDirectory(dirname(name));
    return set;
  }

  #throwIfAborted(): void {
    if (this.#abortReason !== undefined) throw new KvorumError("ERR", this.#abortReason);
  }
}
