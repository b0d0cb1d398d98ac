import { KvorumError } from "../base/errors.ts";
import { withFile } from "../log/file-helpers.ts";
import { frameHeadBytes } from "../log/snapshots/snapshot-frame.ts";
import type { FileSource } from "../platform/disk/disk.ts";
import { isGzip } from "../platform/disk/plain-file.ts";

/** Identifies a file by its first bytes. A backup's first frame has a JSON object as its payload. */
export function formatOf(
  source: FileSource,
  path: string,
): Promise<"backup" | "rdb" | "etcd" | "gzip" | undefined> {
  return withFile(source, path, { mode: "read" } as const, async (file) => {
    const head = Buffer.alloc(frameHeadBytes + 2);
    await file.read(head, 0, head.length, 0);
    const text = head.toString("latin1");
    if (text.endsWith('\x01\0\0\0{"')) return "backup";
    if (/^(?:REDIS|VALKEY)\d/.test(text)) return "rdb";
    if (text.startsWith("\xed\xda\x0c\xed", 16)) return "etcd";
    return isGzip(head) ? "gzip" : undefined;
  });
}

/** Rejects with `KvorumError` for a file that users mistake for a backup, which is not to be reported as damaged. */
export async function refuseOtherFormat(source: FileSource, path: string): Promise<void> {
  const format = await formatOf(source, path);
  if (format === "rdb")
    throw new KvorumError("ERR", `${path} is an RDB file, not a kvorum backup: load it with kvorum import`);
  if (format === "etcd")
    throw new KvorumError(
      "ERR",
      `${path} is an etcd snapshot, not a kvorum backup: load it with kvorum import`,
    );
  if (format === "gzip") throw new KvorumError("ERR", `${path} is compressed with gzip: decompress it first`);
}
