import { join } from "node:path";
import type { Disk } from "../../platform/disk/disk.ts";
import { listShards, shardDirectory } from "../directory/shard-directories.ts";
import { listIfExists, withFile } from "../file-helpers.ts";
import { isRetainedName, retainedFolder } from "./retained-files.ts";

/** The disk usage of the member of another shard on the same volume. */
export interface Neighbor {
  /** The folder of its retained files. */
  readonly folder: string;
  readonly retainedBytes: number;
  /** The size of its largest current snapshot, as an estimate of its data. */
  readonly snapshotBytes: number;
}

/** Measures the other shards of a machine from their files, so their processes need not be running. */
export class Neighbors {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #machineDirectory: string | undefined;
  /** The file sizes at the last measurement, by path. Snapshots and retained files never change. */
  #sizes = new Map<string, number>();

  constructor(disk: Disk, directory: string, machineDirectory: string | undefined) {
    this.#disk = disk;
    this.#directory = directory;
    this.#machineDirectory = machineDirectory;
  }

  /** Omits the shards on other volumes. Files that cannot be read count as empty. */
  async measure(): Promise<Neighbor[]> {
    const [disk, machine] = [this.#disk, this.#machineDirectory];
    if (machine === undefined) return [];
    const shards = await listShards(disk, machine).catch(() => []);
    const volume = await disk.volumeId?.(this.#directory);
    const sizes = new Map<string, number>();
    const neighbors: Neighbor[] = [];
    for (const directory of [machine, ...shards.map((shard) => shardDirectory(machine, shard))]) {
      if (directory === this.#directory || (await disk.volumeId?.(directory)) !== volume) continue;
      const folder = join(directory, retainedFolder);
      neighbors.push({
        folder,
        retainedBytes: await this.bytesIn(folder, sizes),
        snapshotBytes: Math.max(0, ...(await this.#sizesIn(join(directory, "snapshots"), sizes))),
      });
    }
    this.#sizes = sizes;
    return neighbors;
  }

  /** Returns the total size of a folder's segments and snapshots. */
  async bytesIn(folder: string, sizes: Map<string, number> = new Map()): Promise<number> {
    return (await this.#sizesIn(folder, sizes)).reduce((sum, bytes) => sum + bytes, 0);
  }

  /** Returns the sizes of a folder's segments and snapshots, and adds them to `sizes`. Their owner may delete them meanwhile. */
  async #sizesIn(folder: string, sizes: Map<string, number>): Promise<number[]> {
    const names = await listIfExists(this.#disk, folder).catch(() => []);
    const paths = names.filter(isRetainedName).map((name) => join(folder, name));
    for (const path of paths) {
      const bytes =
        this.#sizes.get(path) ??
        (await withFile(this.#disk, path, { mode: "read" }, (file) => file.size()).catch(() => undefined));
      if (bytes !== undefined) sizes.set(path, bytes);
    }
    return paths.map((path) => sizes.get(path) ?? 0);
  }
}
