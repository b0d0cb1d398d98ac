import { join } from "node:path";
import { KvorumError } from "../base/errors.ts";
import { filesOfNode, readIdentity } from "../log/directory/identity.ts";
import { listShards, shardDirectory } from "../log/directory/shard-directories.ts";
import { readSmallFile, replaceSmallFile, type SmallFile } from "../log/directory/small-file.ts";
import { listIfExists, removeIfExists } from "../log/file-helpers.ts";
import { clusterKeyOf } from "../peers/secrets.ts";
import { type Disk, DiskError } from "../platform/disk/disk.ts";
import { homeShard } from "../protocol/shard-map.ts";
import { eraseNode, resumeErasure, touch } from "./erase.ts";

/** In the data directory: the last known peer addresses of shard 0, and the cluster key. */
const machineFile = "machine.json";
/** In the directory of a shard: the ticket of the split for which it was created, until that is complete. */
const splitFile = "split.json";
/** In the data directory: exists until a member of shard 0 that a rebalance has added becomes a voter. */
const provisionalFile = "provisional";
const format = 1;

/** What the data directory of a member says about it. */
export interface StoredMember {
  /** The cluster ID; undefined if the directory is empty, or its node has not joined yet. */
  readonly cluster: string | undefined;
  /** The random ID of the directory; undefined unless it belongs to a cluster. */
  readonly incarnation: string | undefined;
  /** The cluster key; undefined unless the directory belongs to a cluster. */
  readonly key: string | undefined;
  readonly split: number | undefined;
}

/** The data directory of a machine. It is that of its member of shard 0, with a subdirectory for each other shard. */
export class MachineFiles {
  readonly #disk: Disk;
  readonly #data: string;

  constructor(disk: Disk, data: string) {
    this.#disk = disk;
    this.#data = data;
  }

  /** Returns the shards other than 0 that have a directory. */
  shards(): Promise<number[]> {
    return listShards(this.#disk, this.#data);
  }

  /** Completes the erasures that a crash has interrupted. */
  async resumeErasures(): Promise<void> {
    for (const shard of [homeShard, ...(await this.shards())])
      await resumeErasure(this.#disk, shardDirectory(this.#data, shard));
  }

  /** Whether a shard's directory belongs to a member, or is damaged. Rejects if a disk error leaves that unknown. */
  async hasData(shard: number): Promise<boolean> {
    const stored = await this.readIfIntact(shard);
    return stored === undefined || stored.cluster !== undefined;
  }

  /** Resolves with undefined if a file is damaged, which the member's process reports. Rejects after other errors. */
  readIfIntact(shard: number): Promise<StoredMember | undefined> {
    return this.read(shard).catch((error: unknown) => {
      if (error instanceof DiskError && (error.isPassing || error.call === "list")) throw error;
      return undefined;
    });
  }

  /** Rejects if the directory is damaged. */
  async read(shard: number): Promise<StoredMember> {
    const directory = shardDirectory(this.#data, shard);
    const names = await listIfExists(this.#disk, directory);
    const identity = names.includes("identity.json") ? await readIdentity(this.#disk, directory) : undefined;
    if (identity === undefined && names.length > 0 && (await filesOfNode(this.#disk, directory)).length > 0)
      throw new KvorumError("ERR", `${directory} has the files of a node, but no identity.json`);
    const marker = names.includes(splitFile)
      ? await readSmallFile(this.#disk, directory, splitFile, format)
      : undefined;
    const bound = identity?.isUnbound ? undefined : identity;
    return {
      cluster: bound?.clusterId,
      incarnation: bound?.incarnation,
      key: bound && clusterKeyOf(bound),
      split: marker?.ticket as number | undefined,
    };
  }

  /** Creates a member's directory if necessary, and writes or removes its split marker. */
  async prepare(shard: number, split: number | undefined): Promise<void> {
    const directory = shardDirectory(this.#data, shard);
    await this.#disk.makeDirectory(directory);
    if (split === undefined) await removeIfExists(this.#disk, join(directory, splitFile));
    else await replaceSmallFile(this.#disk, directory, splitFile, { format, ticket: split });
    await this.#disk.syncDirectory(directory);
  }

  /** Erases the data of a member that has stopped. The directories of other shards are kept. */
  async erase(shard: number): Promise<void> {
    await eraseNode(this.#disk, shardDirectory(this.#data, shard));
    await this.prepare(shard, undefined);
    if (shard === homeShard) await this.setHomeProvisional(false);
  }

  /** Whether a rebalance has added the member of shard 0, and it has not become a voter yet. */
  async isHomeProvisional(): Promise<boolean> {
    return (await listIfExists(this.#disk, this.#data)).includes(provisionalFile);
  }

  async setHomeProvisional(isProvisional: boolean): Promise<void> {
    const path = join(this.#data, provisionalFile);
    if (isProvisional) return touch(this.#disk, path);
    await removeIfExists(this.#disk, path);
    await this.#disk.syncDirectory(this.#data);
  }

  /** Resolves with the key of the cluster that the machine has or had a member of, if any. */
  async readClusterKey(): Promise<string | undefined> {
    for (const shard of [homeShard, ...(await this.shards())]) {
      const key = (await this.readIfIntact(shard))?.key;
      if (key !== undefined) return key;
    }
    return (await this.#readMachineFile())?.key as string | undefined;
  }

  async readSeeds(): Promise<string[]> {
    return ((await this.#readMachineFile())?.seeds ?? []) as string[];
  }

  /** `key` lets the machine report after its last member has been erased. */
  async saveSeeds(seeds: readonly string[], key?: string): Promise<void> {
    await this.#disk.makeDirectory(this.#data);
    await replaceSmallFile(this.#disk, this.#data, machineFile, { format, seeds, ...(key && { key }) });
  }

  async #readMachineFile(): Promise<SmallFile | undefined> {
    if (!(await listIfExists(this.#disk, this.#data)).includes(machineFile)) return undefined;
    return readSmallFile(this.#disk, this.#data, machineFile, format);
  }
}
