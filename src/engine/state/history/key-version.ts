import type { KeyState } from "../../../protocol/key-state.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import {
  bytesOf,
  createdOf,
  keyStart,
  modifiedOf,
  valueLength,
  valueStart,
  versionOf,
  viewOfPage,
} from "../../storage/memory/record.ts";
import { kindNames, kindOf } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import type { LeaseId } from "../leases.ts";
import { type RowKey, readNumber } from "../tables/row-key.ts";

/**
 * A version of a key, read from its record or from a history row. The object is reused: `value` points into
 * the engine's memory, and is valid until the next read into this object or the next change of any key.
 */
export class KeyVersion {
  exists = false;
  /**
   * 0 for a string; otherwise the collection's type number (list 1, set 2, hash 3, zset 4, stream 5). `value`
   * is empty for a collection.
   */
  kind = 0;
  created = 0;
  modified = 0;
  version = 0;
  /** The lease that the key is attached to. */
  lease: LeaseId | undefined;
  readonly value: Span = new Span();

  /** Reads the version in a record. Handle 0 means that the key does not exist. */
  readRecord({ arena, db, leases }: Keyspace, handle: number): void {
    this.exists = handle !== 0;
    if (handle === 0) return;
    this.kind = kindOf(arena, handle);
    this.created = createdOf(arena, handle);
    this.modified = modifiedOf(arena, handle);
    this.version = versionOf(arena, handle);
    const start = valueStart(arena, handle);
    const size = this.kind === 0 ? valueLength(arena, handle) : 0;
    const bytes = bytesOf(arena, handle);
    this.value.set(bytes, start, start + size, viewOfPage(arena, handle));
    this.lease = leases.ownerOf(db, bytes, keyStart(arena, handle), start);
  }

  /**
   * Serializes this version as the value of a history row. The value is empty if the key did not exist;
   * otherwise its layout is:
   *
   *      0  u8   kind 3 bits | has a lease 1 bit
   *      1  u48  created revision
   *      7  u48  modified revision
   *     13  u48  version
   *     19  …    lease ID (8 bytes, if any), then the value
   */
  writeRow(row: RowKey): RowKey {
    row.clear();
    if (!this.exists) return row;
    const { bytes, from, to } = this.value;
    row.byte(this.kind | (this.lease === undefined ? 0 : leaseBit));
    row.number(this.created).number(this.modified).number(this.version);
    if (this.lease !== undefined) row.rest(this.lease, 0, leaseBytes);
    return row.rest(bytes, from, to);
  }

  readRow(row: Span): void {
    this.exists = row.length > 0;
    if (!this.exists) return;
    const form = row.bytes[row.from]!;
    this.kind = form & (leaseBit - 1);
    this.created = readNumber(row, 1);
    this.modified = readNumber(row, 7);
    this.version = readNumber(row, 13);
    const start = row.from + metadataBytes;
    const hasLease = (form & leaseBit) !== 0;
    this.lease = hasLease ? Buffer.from(row.bytes.subarray(start, start + leaseBytes)) : undefined;
    this.value.set(row.bytes, hasLease ? start + leaseBytes : start, row.to, row.view);
  }
}

const leaseBit = 8;
const leaseBytes = 8;
const metadataBytes = 19;

/**
 * Returns a copy of a key version that stays valid after later writes; undefined if the key does not exist.
 */
export function stateOf({
  exists,
  kind,
  created,
  modified,
  version: written,
  lease,
  value,
}: KeyVersion): KeyState | undefined {
  if (!exists) return undefined;
  return { value: value.copy(), type: kindNames[kind]!, created, modified, version: written, lease };
}
