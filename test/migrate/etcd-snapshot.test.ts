import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { test } from "node:test";
import { ProtobufWriter } from "../../src/base/protobuf.ts";
import { encode } from "../../src/etcd/messages/codec.ts";
import { boltDatabase, type Pair, sealMeta, withHash } from "./bolt-writer.ts";
import { readSnapshot } from "./snapshot-bytes.ts";

// These files are hard to get from a real etcd, which etcd-snapshot.slow.test.ts uses.

function revisionOf(main: number): Buffer {
  return Buffer.from(`${main.toString(16).padStart(16, "0")}5f${"00".repeat(8)}`, "hex");
}

function put(revision: number, key: string, value: string, lease: bigint = 0n): Pair {
  const writer = new ProtobufWriter();
  const revisions = { create_revision: 2n, mod_revision: BigInt(revision) };
  encode("KeyValue", { key: Buffer.from(key), value: Buffer.from(value), lease, ...revisions }, writer);
  return [revisionOf(revision), writer.take()];
}

function databaseOf(buckets: Readonly<Record<string, readonly Pair[]>>, pageBytes: number = 512): Buffer {
  return boltDatabase({ authRoles: [], authUsers: [], key: [], lease: [], meta: [], ...buckets }, pageBytes);
}

const history = Array.from({ length: 9 }, (_, i) => put(i + 2, `key${i % 3}`, `value${i}`));

test("snapshots of any page size are read, with overflow pages", async () => {
  const large = "x".repeat(70_000);
  for (const pageBytes of [512, 16_384, 65_536]) {
    const database = databaseOf({ key: [...history, put(11, "key1", large)] }, pageBytes);
    const { values, revision, report } = await readSnapshot(withHash(database));
    deepEqual(
      values.map(({ value }) => String(value)),
      ["value6", large, "value8"],
    );
    deepEqual([revision, report.notes], [11, []]);
  }
});

test("the revision includes a bump and an unfinished compaction", async () => {
  const bumped = await readSnapshot(databaseOf({ key: [...history, [revisionOf(900), Buffer.alloc(0)]] }));
  deepEqual([bumped.revision, bumped.values.length], [900, 3]);
  const meta: Pair[] = [[Buffer.from("scheduledCompactRev"), revisionOf(70)]];
  equal((await readSnapshot(databaseOf({ key: history, meta }))).revision, 70);
});

test("a lease continues from its checkpoint, and a key without its lease is reported", async () => {
  const lease: Pair[] = [[Buffer.from("0000000000000007", "hex"), Buffer.from([8, 7, 16, 100, 24, 40])]];
  const key = [put(2, "a", "", 8n), put(3, "a", "", 7n), put(4, "b", "", 8n)];
  const { source, report } = await readSnapshot(databaseOf({ key, lease }));
  deepEqual(await source.leases(), [{ id: 7n, granted: 100n, left: 40n }]);
  match(String(report.lines), /lease that is not in the file, 1 key: "b"$/);
});

test("structural damage is detected even if the hash matches", async () => {
  const database = databaseOf({ key: history });
  const branchId = database.length / 512 - 2;
  const [leaf, branch] = [2 * 512, branchId * 512];
  const damages: readonly (readonly [at: number, byte: number, message: RegExp])[] = [
    [512 + 32, 3, /byte 512 has a wrong checksum/],
    [branch + 24, branchId, /is used twice/],
    [branch + 24, 200, /page 200, which is not a data page/],
    [branch + 24, branchId - 1, /keys out of order/],
    [leaf + 10, 0, /invalid header/],
    [leaf + 10, 1, /invalid element/],
    [leaf + 11, 255, /too many elements/],
    [leaf + 15, 255, /too many overflow pages/],
    [database.indexOf("value8") - 2, 0x3a, /record at byte \d+ is invalid/],
    [database.indexOf("lease") + 4, 0, /bucket "lease" is missing/],
  ];
  for (const [at, byte, message] of damages)
    await rejects(readSnapshot(withHash(Buffer.from(database).fill(byte, at, at + 1))), message);
});

test("a file that changes during the import is refused", async () => {
  const database = databaseOf({ key: history });
  const { source } = await readSnapshot(database);
  database.write("V", database.indexOf("value8"));
  await rejects(source.read(["key2"]), /db changed during the import/);
  const commit = (): void => sealMeta(database.fill(1, 64, 65));
  await rejects(readSnapshot(database, commit), /db changed during the import/);
});
