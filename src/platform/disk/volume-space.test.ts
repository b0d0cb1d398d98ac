import assert from "node:assert/strict";
import { promises, statfsSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { procfs } from "../../../test/support/programs.ts";
import { TemporaryFolder } from "../../../test/support/temporary-folder.ts";
import { volumeSpace } from "./volume-space.ts";

/** Makes statfs report 1,000 available blocks and a `bsize` of 1 MiB, as on virtiofs, which tests cannot mount. */
function reportLargeTransfers(t: TestContext, fields: { blocks: number; frsize?: number }): void {
  const statfs = t.mock.method(promises, "statfs", async () => ({
    bsize: 2 ** 20,
    bavail: 1_000,
    ...fields,
  }));
  syncBuiltinESMExports();
  t.after(() => {
    statfs.mock.restore();
    syncBuiltinESMExports();
  });
}

test("free space is counted in units of frsize", procfs, async (t) => {
  reportLargeTransfers(t, { blocks: 2_000, frsize: 512 });
  assert.deepEqual(await volumeSpace("missing"), { freeBytes: 512_000, totalBytes: 1_024_000 });
});

test("without frsize, the unit comes from df, or the space is unknown", procfs, async (t) => {
  using folder = new TemporaryFolder();
  const { blocks, bsize } = statfsSync(folder.path);
  reportLargeTransfers(t, { blocks });
  assert.deepEqual(await volumeSpace(folder.path), { freeBytes: 1_000 * bsize, totalBytes: blocks * bsize });
  assert.deepEqual(await volumeSpace(join(folder.path, "missing")), { freeBytes: Infinity, totalBytes: 0 });
});
