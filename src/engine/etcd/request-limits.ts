import { limits } from "../../base/limits.ts";
import type { ProtobufReader } from "../../base/protobuf.ts";
import { EtcdFault, tooManyOperations } from "./fault.ts";
import { inner, type PutRequest, type TransactionRequest } from "./requests.ts";

/**
 * Throws EtcdFault if a transaction has more operations than etcd accepts, or a key that cannot be stored. As
 * in etcd, the count is the longest of `compares`, `success` and `failure`, and a nested transaction gets
 * only what its parents have left of the limit.
 */
export function checkTransaction(request: TransactionRequest, left: number = limits.etcdOperationsMax): void {
  const { compares, success, failure } = request;
  const count = Math.max(compares.length, success.length, failure.length);
  if (count > left) throw tooManyOperations();
  for (const operations of [success, failure])
    for (const operation of operations)
      if (operation.kind === "transaction") checkTransaction(operation.request, left - count);
      else if (operation.kind === "put") checkKey(operation.request);
}

/**
 * Whether an encoded TxnRequest has too many operations, in total or as `checkTransaction` counts them, or is
 * nested too deeply. It does not decode the operations, so it needs little memory for any request.
 */
export function exceedsOperationLimits(request: ProtobufReader, operationsMax: number): boolean {
  let total = 0;
  /** Returns how much of `operationsMax` a transaction needs. */
  const measure = (reader: ProtobufReader, depth: number): number => {
    if (depth > limits.etcdOperationsMax) return Number.POSITIVE_INFINITY;
    const lengths = [0, 0, 0];
    let nested = 0;
    while (reader.next()) {
      const { field } = reader;
      if (field >= 1 && field <= 3) {
        lengths[field - 1]!++;
        if (++total > limits.etcdTotalOperationsMax) return Number.POSITIVE_INFINITY;
      }
      if (field === 2 || field === 3) nested = Math.max(nested, measureOperation(inner(reader), depth));
      else reader.skip();
    }
    return Math.max(...lengths) + nested;
  };
  const measureOperation = (reader: ProtobufReader, depth: number): number => {
    for (; reader.next(); reader.skip()) if (reader.field === 4) return measure(inner(reader), depth + 1);
    return 0;
  };
  return measure(request, 0) > operationsMax;
}

/** Throws EtcdFault if the key of a put is longer than a record can hold. */
export function checkKey({ key }: PutRequest): void {
  if (key.length > limits.keyBytesMax)
    throw new EtcdFault("invalidArgument", `key is too long: use at most ${limits.keyBytesMax} bytes`);
}
