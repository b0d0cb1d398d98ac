import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { DurableRun } from "../../test/support/replica/durable-run.ts";
import type { HeldSnapshot } from "../replica/contract.ts";
import { takeBackup, verifyBackup } from "./take-backup.ts";

test("a snapshot that is damaged or truncated on the node's disk fails verification", async (t) => {
  const run = await DurableRun.start(new SimDisk());
  t.after(() => run.close());
  await run.client().call("SET", "key", "v".repeat(5_000));
  const held = await takeBackup(run.durable.member);
  assert.equal((await verifyBackup(held, () => {})).keys[0], 1);
  const bytes = await held.read(0, held.bytes);
  await held.release();
  const snapshotOf = (file: Buffer): HeldSnapshot => ({
    index: held.index,
    bytes: held.bytes,
    release: async () => {},
    read: async (offset, length, into) => into!.subarray(0, file.copy(into!, 0, offset, offset + length)),
  });
  await assert.rejects(
    verifyBackup(snapshotOf(bytes.subarray(0, 3_000)), () => {}),
    /truncated after 3000 bytes/,
  );
  bytes[3_000]! ^= 1;
  await assert.rejects(
    verifyBackup(snapshotOf(bytes), () => {}),
    /is damaged at byte \d+: its checksum is wrong/,
  );
});
