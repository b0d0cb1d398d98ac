import type { Message } from "../../src/etcd/messages/schema.ts";
import { SnapshotSource } from "../../src/migrate/etcd/snapshot-source.ts";
import { ImportReport } from "../../src/migrate/report.ts";

interface OpenSnapshot {
  readonly source: SnapshotSource;
  readonly report: ImportReport;
  readonly revision: number;
  readonly values: readonly Message<"KeyValue">[];
}

/** Reads an etcd snapshot from memory. `update` is called with each progress report. */
export async function readSnapshot(bytes: Buffer, update: () => void = () => {}): Promise<OpenSnapshot> {
  const file = {
    path: "db",
    size: async () => bytes.length,
    read: async (into: Buffer, at: number, length: number, position: number) =>
      bytes.subarray(position, position + length).copy(into, at),
    close: async () => {},
  };
  const report = new ImportReport();
  const bars = { async begin() {}, update, stop() {} };
  const source = new SnapshotSource({ open: async () => file }, { name: "db", report, bars });
  await source.open();
  const { keys, revision } = await source.list();
  const values = await source.read(keys.map(({ name }) => name).sort());
  return { source, report, revision, values: values.map((value) => value!) };
}
