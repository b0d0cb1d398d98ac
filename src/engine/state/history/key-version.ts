import { limits } from "../../../base/limits.ts";
import { isDelta } from "../../../json/delta.ts";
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
import { formOfKind, type Kind, kindOf, kindOfForm, kinds, stringLength } from "../../storage/trees/head.ts";
import type { Span } from "../../storage/trees/item.ts";
import { isKind, textFormatOf, typesByKind } from "../../types/index.ts";
import type { LeaseId } from "../leases.ts";
import { readNumber, writeNumberAt } from "../tables/row-key.ts";
import { VersionValue } from "./version-value.ts";

/**
 * A version of a key, read from its record or from the history. The object is reused: `value` points into
 * the engine's memory, and is valid until the next read into this object or the next change of any key.
 */
export class KeyVersion {
  exists = false;
  /** A chunked string counts as `kinds.string` unless it is longer than `limits.valueBytesMax`. */
  kind: Kind = kinds.string;
  created = 0;
  modified = 0;
  version = 0;
  /** The lease that the key is attached to. */
  lease: LeaseId | undefined;
  /** Empty unless `hasText`. */
  readonly value: VersionValue = new VersionValue();
  /** Whether the history has not saved the value, because it is too large. `value` is then empty. */
  isValueOmitted = false;
  /** Whether `value` is not yet the value, but the delta that turns the key's next value into it. */
  isDelta = false;

  /** Reads the version in a record. Handle 0 means that the key does not exist. */
  readRecord(keyspace: Keyspace, handle: number): void {
    const { arena, db, leases } = keyspace;
    this.exists = handle !== 0;
    this.isValueOmitted = false;
    this.isDelta = false;
    if (handle === 0) return;
    this.kind = kindOf(arena, handle);
    this.created = createdOf(arena, handle);
    this.modified = modifiedOf(arena, handle);
    this.version = versionOf(arena, handle);
    const start = valueStart(arena, handle);
    const size = this.hasText ? valueLength(arena, handle) : 0;
    const bytes = bytesOf(arena, handle);
    this.#setValue(bytes, start, start + size, viewOfPage(arena, handle));
    this.lease = leases.ownerOf(db, bytes, keyStart(arena, handle), start);
    if (this.kind === kinds.chunked && stringLength(arena, handle) <= limits.valueBytesMax) {
      this.kind = kinds.string;
      this.value.setChunked(keyspace, handle);
    }
  }

  /** Replaces the value with one in its stored form, or with a delta. */
  setValue(bytes: Buffer, isDeltaOfValue: boolean = false): void {
    this.isValueOmitted = false;
    this.isDelta = isDeltaOfValue;
    this.#setValue(bytes, 0, bytes.length);
  }

  omitValue(): void {
    this.isValueOmitted = true;
    this.isDelta = false;
    this.value.clear();
  }

  get typeName(): string {
    return this.kind === kinds.chunked ? "large-string" : typesByKind[this.kind].name;
  }

  /** Whether readers see a value. Otherwise they see only `typeName`. */
  get hasText(): boolean {
    return this.kind === kinds.string || typesByKind[this.kind].text !== "none";
  }

  /** The number of bytes that `write` needs. */
  get length(): number {
    return metadataBytes + (this.lease === undefined ? 0 : leaseBytes) + this.value.storedLength;
  }

  /**
   * Serializes this version, which must exist, for the history. A key that does not exist has no bytes there.
   *
   *      0  u8   kind, low 3 bits | has a lease 1 bit | `valueForms` 2 bits | kind, high 2 bits
   *      1  u48  created revision
   *      7  u48  modified revision
   *     13  u48  version
   *     19  …    lease ID (8 bytes, if any), then the value as its record stores it, or a delta (src/json/delta.ts)
   */
  write({ bytes, view, from }: Span): void {
    const { value, lease } = this;
    const valueForm = this.isValueOmitted
      ? valueForms.omitted
      : this.isDelta
        ? valueForms.delta
        : valueForms.whole;
    const form = formOfKind(this.kind) | (lease === undefined ? 0 : leaseBit) | valueForm;
    writeMetadata(view, from, form, this.created, this.modified, this.version);
    const at = from + metadataBytes + (lease?.copy(bytes, from + metadataBytes) ?? 0);
    value.copyStored(bytes, view, at);
  }

  /** Reads a version that `write` has serialized. */
  read(row: Span): void {
    this.isValueOmitted = false;
    this.isDelta = false;
    this.exists = row.length > 0;
    if (!this.exists) return;
    const form = row.bytes[row.from]!;
    this.kind = kindOfForm(form) as Kind;
    this.isValueOmitted = (form & valueForms.omitted) !== 0;
    this.isDelta = (form & valueFormMask) === valueForms.delta;
    this.created = readNumber(row, 1);
    this.modified = readNumber(row, 7);
    this.version = readNumber(row, 13);
    const start = row.from + metadataBytes;
    const hasLease = (form & leaseBit) !== 0;
    this.lease = hasLease ? Buffer.from(row.bytes.subarray(start, start + leaseBytes)) : undefined;
    this.#setValue(row.bytes, hasLease ? start + leaseBytes : start, row.to, row.view);
  }

  #setValue(bytes: Buffer, from: number, to: number, view?: DataView): void {
    const isPlain = this.kind === kinds.string || this.isValueOmitted || this.isDelta;
    const format = isPlain ? undefined : textFormatOf(this.kind);
    this.value.set(bytes, from, to, view, format);
  }
}

const leaseBit = 8;
/** How a serialized version holds its value. `compacted` includes the bit of `omitted`. */
const valueForms = { whole: 0, omitted: 16, delta: 32, compacted: 48 } as const;
const valueFormMask = 48;
const leaseBytes = 8;
export const metadataBytes = 19;

/** Writes the first `metadataBytes` bytes of a serialized version. `form` is 0 for a string without a lease. */
export function writeMetadata(
  view: DataView,
  at: number,
  form: number,
  created: number,
  modified: number,
  version: number,
): void {
  view.setUint8(at, form);
  writeNumberAt(view, at + 1, created);
  writeNumberAt(view, at + 7, modified);
  writeNumberAt(view, at + 13, version);
}

/** The maximum size of a serialized version without its value. */
export const headerBytesMax: number = metadataBytes + leaseBytes;

/** The size of the serialized version at offset `at`, without its value. */
export function lengthWithoutValue(bytes: Buffer, at: number): number {
  return (bytes[at]! & leaseBit) === 0 ? metadataBytes : headerBytesMax;
}

/** Copies a serialized version without its value, and marks the value as compacted. Returns the copy's size. */
export function copyWithoutValue(version: Buffer, target: Buffer, at: number): number {
  const length = version.copy(target, at, 0, lengthWithoutValue(version, 0));
  target[at]! |= valueForms.compacted;
  return length;
}

/** Whether a serialized version had a value, until `copyWithoutValue` removed it. */
export function isValueCompacted({ bytes, from, length }: Span): boolean {
  return length > 0 && (bytes[from]! & valueFormMask) === valueForms.compacted;
}

/** Whether bytes from a snapshot are valid for `KeyVersion.read`. */
export function isVersion({ bytes, from, to, length }: Span): boolean {
  if (length === 0) return true;
  const form = bytes[from]!;
  const kind = kindOfForm(form);
  const valueFrom = from + lengthWithoutValue(bytes, from);
  if (valueFrom > to || !isKind(kind)) return false;
  if ((form & valueFormMask) === valueForms.delta)
    return kind === kinds.json && isDelta(bytes.subarray(valueFrom, to));
  if ((form & valueForms.omitted) !== 0 || textFormatOf(kind) === undefined) return true;
  return typesByKind[kind].contiguous!.isValid(bytes, valueFrom, to);
}

/**
 * Returns a copy of a key version that stays valid after later writes; undefined if the key does not exist.
 */
export function stateOf({
  exists,
  typeName,
  created,
  modified,
  version: written,
  lease,
  value,
}: KeyVersion): KeyState | undefined {
  if (!exists) return undefined;
  return { value: value.copy(), type: typeName, created, modified, version: written, lease };
}
