import assert from "node:assert/strict";
import { promises } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { type TestContext, test } from "node:test";
import { procfs } from "../../../test/support/programs.ts";
import { volumeSpace } from "./volume-space.ts";

/** Makes statfs report 1,000 available blocks and a `bsize` of 1 MiB, as on virtiofs, which tests cannot mount. */
function reportLargeTransfers(t: TestContext, fields: { blocks: number; frsize: number }): void {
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

test("the space is unknown if the file system reports no blocks", async (t) => {
  reportLargeTransfers(t, { blocks: 0, frsize: 0 });
  assert.deepEqual(await volumeSpace("missing"), { freeBytes: Infinity, totalBytes: 0 });
});
