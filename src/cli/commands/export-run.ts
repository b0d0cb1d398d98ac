import { KvorumError } from "../../base/errors.ts";
import { refuseExisting, writeNewFile } from "../../log/new-file.ts";
import { ClusterKeys } from "../../migrate/cluster-keys.ts";
import type { ServerKind } from "../../migrate/files/export-sink.ts";
import { type Exported, writeRdb } from "../../migrate/files/write-rdb.ts";
import { formatKeyCount } from "../../migrate/report.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { visible } from "../../remote/escape.ts";
import type { Target } from "../../remote/target.ts";
import { write } from "../print/output.ts";
import { progressBar } from "../print/progress.ts";
import { Interruption } from "../shell/interruption.ts";

export interface ExportOptions {
  readonly target: Target;
  readonly server: ServerKind;
  readonly isForced: boolean;
  readonly asJson: boolean;
}

/** Exports the keys of a cluster to an RDB file, and prints a summary. */
export async function runExport(
  file: string,
  { target, server, isForced, asJson }: ExportOptions,
): Promise<void> {
  if (!isForced) await refuseExisting(systemDisk, file);
  const cluster = new ClusterKeys(target);
  const abort = new AbortController();
  const interruption = new Interruption(() => {
    const reason = "interrupted: no file was created";
    cluster.destroy(reason);
    abort.abort(new KvorumError("ERR", reason));
  });
  const bar = await progressBar("exporting");
  let exported: Exported | undefined;
  try {
    await writeNewFile({
      disk: systemDisk,
      file,
      isForced,
      fill: async (out) => {
        exported = await writeRdb(
          { cluster, target, server, signal: abort.signal, onProgress: bar.update },
          out,
        );
      },
      check: async () => interruption.check(),
    });
  } finally {
    bar.stop();
    interruption.stop();
    await cluster.close();
  }
  const { keys, indexes, since, needsJson, needsBloom, omitted } = exported!;
  const modules = [needsJson && "the JSON module", needsBloom && "the module RedisBloom"].filter(Boolean);
  for (const what of omitted) await write(process.stderr, `not exported: ${visible(what)}\n`);
  if (indexes > 0)
    await write(
      process.stderr,
      "warning: only kvorum import reads the search indexes of this file; to copy them to Redis or Valkey, import from the running cluster\n",
    );
  const text = asJson
    ? JSON.stringify({
        file,
        keys,
        ...(indexes > 0 && { indexes }),
        [`${server}Since`]: since,
        ...(needsJson && { needsJson }),
        ...(needsBloom && { needsBloom }),
        ...(omitted.length > 0 && { omitted }),
      })
    : `${file}: ${formatKeyCount(keys)}, for ${server === "redis" ? "Redis" : "Valkey"} ${since} and later${modules.length > 0 ? `, with ${modules.join(" and ")}` : ""}`;
  await write(process.stdout, `${text}\n`);
}
