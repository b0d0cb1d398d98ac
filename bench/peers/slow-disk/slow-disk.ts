import { join } from "node:path";
import { run } from "../../load/run.ts";
import { sharedCores } from "../../programs.ts";
import type { Findings } from "../../results.ts";
import type { Bench } from "../../row.ts";
import type { ClusterKind } from "../cluster.ts";

const sources = join(import.meta.dirname, "../../../../bench/peers/slow-disk");
const probe = join(import.meta.dirname, "../../load/programs/disk-write.js");

/** The write latencies of the slow-disk rows: those of a fast and of an ordinary cloud volume. */
export const slowDisksMs: readonly number[] = [1, 5];

/** Gives each server its own ext4 file system on a block device with a fixed write latency. */
export interface SlowDisk {
  /** The measured time of one disk write. */
  readonly writeMs: number;
  /** Returns `kind` with every member on such a disk. A member that is started again gets an empty one. */
  under(kind: ClusterKind): ClusterKind;
}

/** Describes the disk in the workload of a row. */
export function slowDiskInWords(latencyMs: number): string {
  return `each server on its own ext4 block device with ${latencyMs} ms per write`;
}

/** Measures a row on a slow disk. If this machine cannot create one, the row has no figures and says why. */
export async function onSlowDisk(
  bench: Bench,
  latencyMs: number,
  measure: (disk: SlowDisk) => Promise<Findings>,
): Promise<Findings> {
  let disk: SlowDisk;
  try {
    disk = await createSlowDisk(bench, latencyMs);
  } catch (error) {
    const remark =
      "Not measured: the block device needs root, FUSE and loop devices, and Debian's gcc, libfuse3-dev and " +
      `e2fsprogs. ${(error as Error).message.trim()}`;
    return { figures: [], charts: [], remarks: [remark] };
  }
  const findings = await measure(disk);
  const remark = `One disk write took ${disk.writeMs.toFixed(2)} ms.`;
  return { ...findings, remarks: [remark, ...(findings.remarks ?? [])] };
}

async function createSlowDisk(bench: Bench, latencyMs: number): Promise<SlowDisk> {
  const volume = join(bench.dataFolder(), "volume");
  await run(["cc", "-O2", "-I/usr/include/fuse3", "-o", volume, join(sources, "volume.c"), "-lfuse3"]);
  const onDisk = (folder: string, command: readonly string[]): string[] => [
    ...["unshare", "--mount", "sh", join(sources, "run.sh"), volume, String(latencyMs * 1_000), folder],
    ...command,
  ];
  const folder = bench.dataFolder();
  return {
    writeMs: Number(await run(onDisk(folder, [process.execPath, probe, folder]), sharedCores)),
    under: (kind) => ({ ...kind, command: (spec, specs) => onDisk(spec.folder, kind.command(spec, specs)) }),
  };
}
