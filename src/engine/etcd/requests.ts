import { limits } from "../../base/limits.ts";
import { ProtobufReader } from "../../base/protobuf.ts";
import { viewOf } from "../../base/words.ts";
import type { KeyVersion } from "../state/history/key-version.ts";
import type { LeaseId } from "../state/leases.ts";
import { EtcdFault, noKey, tooManyOperations } from "./fault.ts";

/**
 * A decoded RangeRequest of etcd's KV service (etcdserverpb). In all request types here, omitted fields have
 * their Protocol Buffers defaults.
 */
export interface RangeRequest {
  key: Buffer;
  /** Exclusive end of the range, or undefined for a single key. */
  rangeEnd: Buffer | undefined;
  /** Maximum number of keys to return, or 0 for no limit. */
  limit: number;
  /** Revision to read at, or 0 for the current one. */
  revision: number;
  /** Sort order: 0 none, 1 ascending, 2 descending. */
  sortOrder: number;
  /** Field to sort by: 0 key, 1 version, 2 created revision, 3 modified revision, 4 value. */
  sortTarget: number;
  keysOnly: boolean;
  countOnly: boolean;
  modifiedMin: number;
  modifiedMax: number;
  createdMin: number;
  createdMax: number;
}

/** The `sortOrder` of a descending range. */
export const descending = 2;

/** Whether a range selects keys by their revisions. */
export function isFiltered({ modifiedMin, modifiedMax, createdMin, createdMax }: RangeRequest): boolean {
  return modifiedMin !== 0 || modifiedMax !== 0 || createdMin !== 0 || createdMax !== 0;
}

/** Whether a version of a key passes the revision filters of a range. */
export function isWanted(request: RangeRequest, { created, modified }: KeyVersion): boolean {
  const { modifiedMin, modifiedMax, createdMin, createdMax } = request;
  if (modifiedMin !== 0 && modified < modifiedMin) return false;
  if (modifiedMax !== 0 && modified > modifiedMax) return false;
  if (createdMin !== 0 && created < createdMin) return false;
  return createdMax === 0 || created <= createdMax;
}

export interface PutRequest {
  key: Buffer;
  value: Buffer;
  /** The lease to attach the key to, or undefined for none. */
  lease: LeaseId | undefined;
  wantsPrevious: boolean;
  ignoresValue: boolean;
  ignoresLease: boolean;
}

export interface DeleteRequest {
  key: Buffer;
  rangeEnd: Buffer | undefined;
  wantsPrevious: boolean;
}

export interface Compare {
  /** Comparison operator: 0 equal, 1 greater, 2 less, 3 not equal. */
  result: number;
  /** Field to compare: 0 version, 1 created revision, 2 modified revision, 3 value, 4 lease. */
  target: number;
  key: Buffer;
  rangeEnd: Buffer | undefined;
  /** The operand if the target is a version or a revision. */
  number: number;
  /** The operand if the target is a value or a lease. */
  bytes: Buffer;
}

export interface TransactionRequest {
  readonly compares: Compare[];
  readonly success: Operation[];
  readonly failure: Operation[];
}

export type Operation =
  | { readonly kind: "range"; readonly request: RangeRequest }
  | { readonly kind: "put"; readonly request: PutRequest }
  | { readonly kind: "delete"; readonly request: DeleteRequest }
  | { readonly kind: "transaction"; readonly request: TransactionRequest };

export function readRange(reader: ProtobufReader): RangeRequest {
  const request: RangeRequest = {
    key: none,
    rangeEnd: undefined,
    limit: 0,
    revision: 0,
    sortOrder: 0,
    sortTarget: 0,
    keysOnly: false,
    countOnly: false,
    modifiedMin: 0,
    modifiedMax: 0,
    createdMin: 0,
    createdMax: 0,
  };
  while (reader.next()) {
    if (reader.field === 1) request.key = reader.bytes();
    else if (reader.field === 2) request.rangeEnd = rangeEndOf(reader);
    else if (reader.field === 3) request.limit = Math.max(0, reader.number());
    else if (reader.field === 4) request.revision = Math.max(0, reader.number());
    else if (reader.field === 5) request.sortOrder = reader.number();
    else if (reader.field === 6) request.sortTarget = reader.number();
    else if (reader.field === 8) request.keysOnly = reader.boolean();
    else if (reader.field === 9) request.countOnly = reader.boolean();
    else if (reader.field === 10) request.modifiedMin = reader.number();
    else if (reader.field === 11) request.modifiedMax = reader.number();
    else if (reader.field === 12) request.createdMin = reader.number();
    else if (reader.field === 13) request.createdMax = reader.number();
    else reader.skip();
  }
  if (request.key.length === 0) throw noKey();
  return request;
}

export function readPut(reader: ProtobufReader): PutRequest {
  const request: PutRequest = {
    key: none,
    value: none,
    lease: undefined,
    wantsPrevious: false,
    ignoresValue: false,
    ignoresLease: false,
  };
  while (reader.next()) {
    if (reader.field === 1) request.key = reader.bytes();
    else if (reader.field === 2) request.value = reader.bytes();
    else if (reader.field === 3) request.lease = readLease(reader);
    else if (reader.field === 4) request.wantsPrevious = reader.boolean();
    else if (reader.field === 5) request.ignoresValue = reader.boolean();
    else if (reader.field === 6) request.ignoresLease = reader.boolean();
    else reader.skip();
  }
  if (request.key.length === 0) throw noKey();
  if (request.ignoresValue && request.value.length > 0)
    throw new EtcdFault("invalidArgument", "value is provided");
  if (request.ignoresLease && request.lease !== undefined)
    throw new EtcdFault("invalidArgument", "lease is provided");
  return request;
}

export function readDelete(reader: ProtobufReader): DeleteRequest {
  const request: DeleteRequest = { key: none, rangeEnd: undefined, wantsPrevious: false };
  while (reader.next()) {
    if (reader.field === 1) request.key = reader.bytes();
    else if (reader.field === 2) request.rangeEnd = rangeEndOf(reader);
    else if (reader.field === 3) request.wantsPrevious = reader.boolean();
    else reader.skip();
  }
  if (request.key.length === 0) throw noKey();
  return request;
}

/**
 * Decodes a TxnRequest. `depthLeft` is the maximum nesting depth, and `lengthMax` the maximum length of
 * each list.
 */
export function readTransaction(
  reader: ProtobufReader,
  depthLeft: number = limits.etcdOperationsMax,
  lengthMax: number = limits.etcdRaisedOperationsMax,
): TransactionRequest {
  if (depthLeft < 0) throw tooManyOperations();
  const request: TransactionRequest = { compares: [], success: [], failure: [] };
  while (reader.next()) {
    if (reader.field === 1) request.compares.push(readCompare(inner(reader)));
    else if (reader.field === 2) request.success.push(readOperation(inner(reader), depthLeft, lengthMax));
    else if (reader.field === 3) request.failure.push(readOperation(inner(reader), depthLeft, lengthMax));
    else reader.skip();
    if (Math.max(request.compares.length, request.success.length, request.failure.length) > lengthMax)
      throw tooManyOperations();
  }
  return request;
}

/** Whether a TxnRequest has a put in one of its branches. Throws ProtobufError if it is malformed. */
export function putsKeys(reader: ProtobufReader, depth: number = 0): boolean {
  if (depth > limits.etcdOperationsMax) return true;
  while (reader.next()) {
    if (reader.field !== 2 && reader.field !== 3) reader.skip();
    else if (isOrHasPut(inner(reader), depth)) return true;
  }
  return false;
}

function isOrHasPut(operation: ProtobufReader, depth: number): boolean {
  while (operation.next()) {
    if (operation.field === 2) return true;
    if (operation.field !== 4) operation.skip();
    else if (putsKeys(inner(operation), depth + 1)) return true;
  }
  return false;
}

function readOperation(reader: ProtobufReader, depthLeft: number, lengthMax: number): Operation {
  while (reader.next()) {
    if (reader.field === 1) return { kind: "range", request: readRange(inner(reader)) };
    if (reader.field === 2) return { kind: "put", request: readPut(inner(reader)) };
    if (reader.field === 3) return { kind: "delete", request: readDelete(inner(reader)) };
    if (reader.field === 4)
      return { kind: "transaction", request: readTransaction(inner(reader), depthLeft - 1, lengthMax) };
    reader.skip();
  }
  throw noKey();
}

function readCompare(reader: ProtobufReader): Compare {
  const compare: Compare = { result: 0, target: 0, key: none, rangeEnd: undefined, number: 0, bytes: none };
  while (reader.next()) {
    if (reader.field === 1) compare.result = reader.number();
    else if (reader.field === 2) compare.target = reader.number();
    else if (reader.field === 3) compare.key = reader.bytes();
    else if (reader.field === 4 || reader.field === 5 || reader.field === 6) compare.number = reader.number();
    else if (reader.field === 7) compare.bytes = reader.bytes();
    else if (reader.field === 8) compare.bytes = readLease(reader) ?? none;
    else if (reader.field === 64) compare.rangeEnd = rangeEndOf(reader);
    else reader.skip();
  }
  if (compare.key.length === 0) throw noKey();
  return compare;
}

/** Reads a lease ID. Returns undefined for 0, which means no lease. */
export function readLease(reader: ProtobufReader): LeaseId | undefined {
  reader.int64();
  if ((reader.high | reader.low) === 0) return undefined;
  const id = Buffer.alloc(8);
  viewOf(id).setInt32(0, reader.high);
  viewOf(id).setUint32(4, reader.low);
  return id;
}

function rangeEndOf(reader: ProtobufReader): Buffer | undefined {
  const end = reader.bytes();
  return end.length === 0 ? undefined : end;
}

/** A reader for the message in the current field. */
export function inner(reader: ProtobufReader): ProtobufReader {
  reader.range();
  return new ProtobufReader().open(reader.buffer, reader.from, reader.to);
}

const none: Buffer = Buffer.alloc(0);
