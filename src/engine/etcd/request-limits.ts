import { limits } from "../../base/limits.ts";
import { EtcdFault, tooManyOperations } from "./fault.ts";
import type { PutRequest, TransactionRequest } from "./requests.ts";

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

/** Throws EtcdFault if the key of a put is longer than a record can hold. */
export function checkKey({ key }: PutRequest): void {
  if (key.length > limits.keyBytesMax)
    throw new EtcdFault("invalidArgument", `key is too long: use at most ${limits.keyBytesMax} bytes`);
}
