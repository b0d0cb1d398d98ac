import { basename } from "node:path";
import { KvorumError } from "../../base/errors.ts";
import type { SourceParts } from "../source.ts";
import type { Aof } from "./locate.ts";
import { Replay } from "./replay.ts";
import { ReplayStore } from "./replay-store.ts";

/**
 * Replays an AOF in this process, and resolves with its final state. FLUSHALL or INCR must not affect the cluster's own
 * keys, and a repeated import must give the same result. `check` is called periodically and throws to abort the import.
 */
export async function loadAof(
  { files, isFragment }: Aof,
  parts: SourceParts,
  check: () => void,
): Promise<ReplayStore> {
  const { bars, report, isMirror, skipsFunctions = false } = parts;
  if (isFragment) {
    const missing = `the other files of the AOF that ${files[0]} belongs to: its manifest is missing`;
    if (isMirror) throw new KvorumError("ERR", `--delete needs ${missing}`);
    report.skip(`${missing}; import the whole AOF directory`);
  }
  const store = new ReplayStore();
  const replay = new Replay(store, report, skipsFunctions);
  for (const [i, path] of files.entries()) {
    await bars.begin(`replaying ${basename(path)}`);
    const truncatedAt = await replay.file(path, (done, total) => {
      check();
      bars.update(done, total);
    });
    if (truncatedAt === undefined) continue;
    const what = `${path} ends with an incomplete command or transaction at byte ${truncatedAt}`;
    if (i < files.length - 1) throw new KvorumError("ERR", `${what}, but is not the last file of the AOF`);
    report.skip(`the end of the AOF: ${what}; copy the file again, or run redis-check-aof --fix`);
  }
  // Reset the count, which includes the keys loaded from an RDB preamble into the local store.
  report.copied = 0;
  report.expired = store.finishLoading();
  return store;
}
