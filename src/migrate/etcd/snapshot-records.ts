import { ProtobufError, ProtobufReader } from "../../base/protobuf.ts";
import { decode } from "../../etcd/messages/codec.ts";
import type { Message } from "../../etcd/messages/schema.ts";
import { type BoltEntry, DamageError } from "./bolt-file.ts";
import type { LeaseTtl } from "./etcd-source.ts";

/** A stored revision is the main revision as a big-endian u64, "_", and the position in its transaction. */
const revisionBytes = 17;
/** The highest revision that the cluster's 48-bit revisions can continue from. */
const revisionMax = 2 ** 47;
/** etcd's maximum lease TTL in seconds. */
const ttlMax = 9_000_000_000n;

/** A put or a delete in the bucket "key". */
interface Change {
  readonly name: string;
  readonly isDelete: boolean;
  readonly created: number;
  readonly lease: bigint;
}

/** Parses a stored revision, which ends with "t" if it is that of a delete (a tombstone). */
export function parseRevision(bytes: Buffer, entry: BoltEntry): number {
  check(/^.{8}_.{8}t?$/s.test(bytes.toString("latin1")), entry);
  const revision = Number(bytes.readBigUInt64BE());
  check(revision <= revisionMax, entry);
  return revision;
}

/** Parses an mvccpb.KeyValue. Returns undefined for the empty one that `etcdutl snapshot restore --bump-revision` adds. */
export function parseChange(entry: BoltEntry, revision: number): Change | undefined {
  const isDelete = entry.key.length > revisionBytes;
  if (entry.value.length === 0 && !isDelete) return undefined;
  let [name, created, modified, lease] = ["", 0, 0, 0n];
  readFields(entry, 6, (reader) => {
    if (reader.field === 1) name = reader.bytes().toString("latin1");
    else if (reader.field === 2) created = reader.number();
    else if (reader.field === 3) modified = reader.number();
    else if (reader.field === 4) reader.int64();
    else if (reader.field === 5) reader.range();
    else lease = readInt64(reader);
  });
  check(name !== "" && (isDelete || (modified === revision && created > 0 && created <= modified)), entry);
  return { name, isDelete, created, lease };
}

/** Parses a leasepb.Lease. As in a restored etcd, it has its full TTL unless a checkpoint has recorded less. */
export function parseLease(entry: BoltEntry): LeaseTtl {
  const fields: bigint[] = [];
  readFields(entry, 3, (reader) => {
    fields[reader.field] = readInt64(reader);
  });
  const [, id = 0n, granted = 0n, remaining = 0n] = fields;
  check(id !== 0n && entry.key.length === 8 && entry.key.readBigInt64BE() === id, entry);
  check(granted > 0n && granted <= ttlMax && remaining <= ttlMax, entry);
  return { id, granted, left: remaining > 0n ? remaining : granted };
}

/** Parses an authpb.User, and returns its roles. */
export function parseUser(entry: BoltEntry): string[] {
  const roles: string[] = [];
  readFields(entry, 4, (reader) => {
    const bytes = reader.bytes();
    if (reader.field === 1) check(bytes.equals(entry.key), entry);
    else if (reader.field === 3) roles.push(bytes.toString());
  });
  return roles;
}

/** Parses an authpb.Role, and returns its permissions. */
export function parseRole(entry: BoltEntry): Message<"Permission">[] {
  const permissions: Message<"Permission">[] = [];
  readFields(entry, 2, (reader) => {
    if (reader.field === 1) check(reader.bytes().equals(entry.key), entry);
    else permissions.push(decode("Permission", reader.bytes()));
  });
  check(
    permissions.every(({ permType }) => permType >= 0 && permType <= 2),
    entry,
  );
  return permissions;
}

/** Calls `read` for each field. etcd writes them in order, and an unknown one could be a known one with a damaged tag. */
function readFields(entry: BoltEntry, fieldMax: number, read: (reader: ProtobufReader) => void): void {
  const reader = new ProtobufReader().open(entry.value, 0, entry.value.length);
  check(entry.value.length > 0, entry);
  try {
    for (let last = 0; reader.next(); last = reader.field) {
      check(reader.field >= last && reader.field <= fieldMax, entry);
      read(reader);
    }
  } catch (error) {
    throw error instanceof ProtobufError ? invalidRecord(entry) : error;
  }
}

function readInt64(reader: ProtobufReader): bigint {
  reader.int64();
  return (BigInt(reader.high) << 32n) | BigInt(reader.low);
}

function check(isValid: boolean, entry: BoltEntry): void {
  if (!isValid) throw invalidRecord(entry);
}

function invalidRecord({ position }: BoltEntry): DamageError {
  return new DamageError(`the record at byte ${position} is invalid`);
}
