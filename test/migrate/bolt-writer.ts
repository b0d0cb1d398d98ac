import { createHash } from "node:crypto";
import { fnv1a } from "../../src/migrate/etcd/bolt-file.ts";

export type Pair = readonly [key: Buffer, value: Buffer];

/**
 * Builds a bbolt database with any page size, since etcd always uses that of its machine. Pages have two
 * elements, so that trees are deep. Buckets with up to two entries are inline. Keys must be sorted.
 */
export function boltDatabase(buckets: Readonly<Record<string, readonly Pair[]>>, pageBytes: number): Buffer {
  const pages: Buffer[] = [];
  let nextId = 2;
  const store = (page: Buffer): Buffer => {
    const span = Math.ceil(page.length / pageBytes);
    page.writeUInt32LE(nextId, 0);
    page.writeUInt32LE(span - 1, 12);
    pages.push(Buffer.concat([page], span * pageBytes));
    nextId += span;
    return page.subarray(0, 8);
  };
  const treeOf = (pairs: readonly Pair[]): Buffer => {
    if (pairs.length <= 2) return pageOf("values", pairs);
    const halves = [pairs.slice(0, pairs.length >> 1), pairs.slice(pairs.length >> 1)];
    return pageOf(
      "branch",
      halves.map((half) => [half[0]![0], store(treeOf(half))]),
    );
  };
  const entries = Object.entries(buckets).map(([name, pairs]): Pair => {
    const root = treeOf(pairs);
    return [
      Buffer.from(name),
      Buffer.concat(pairs.length <= 2 ? [Buffer.alloc(16), root] : [store(root), Buffer.alloc(8)]),
    ];
  });
  const meta = Buffer.alloc(pageBytes);
  u32s(0, 0, 4, 0, 0xed0cdaed, 2, pageBytes).copy(meta);
  store(pageOf("buckets", entries)).copy(meta, 32);
  meta.writeUInt32LE(nextId, 56);
  sealMeta(meta);
  return Buffer.concat([meta, meta, ...pages]);
}

/** Updates the checksum of a meta page. */
export function sealMeta(page: Buffer): void {
  page.writeBigUInt64LE(fnv1a(page.subarray(16, 72)), 72);
}

/** Appends the hash that turns a database into a snapshot. */
export function withHash(database: Buffer): Buffer {
  return Buffer.concat([database, createHash("sha256").update(database).digest()]);
}

/** The values of a branch are the IDs of its children. */
function pageOf(kind: "branch" | "values" | "buckets", pairs: readonly Pair[]): Buffer {
  const isBranch = kind === "branch";
  let data = Buffer.alloc(0);
  const elements = pairs.map(([key, value], i) => {
    const offset = (pairs.length - i) * 16 + data.length;
    data = Buffer.concat(isBranch ? [data, key] : [data, key, value]);
    return isBranch
      ? Buffer.concat([u32s(offset, key.length), value])
      : u32s(Number(kind === "buckets"), offset, key.length, value.length);
  });
  return Buffer.concat([u32s(0, 0, (pairs.length << 16) | (isBranch ? 1 : 2), 0), ...elements, data]);
}

function u32s(...numbers: readonly number[]): Buffer {
  return Buffer.from(Uint32Array.from(numbers).buffer);
}
