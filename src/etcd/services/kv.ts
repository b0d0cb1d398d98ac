import { ProtobufReader } from "../../base/protobuf.ts";
import { exceedsOperationLimits } from "../../engine/etcd/request-limits.ts";
import { putsKeys } from "../../engine/etcd/requests.ts";
import type { Call, Method } from "../calls/call.ts";
import { requestBytesMaxOf, type Subcommand } from "../calls/client.ts";
import { codes, EtcdError } from "../calls/status.ts";
import type { MessageName } from "../messages/schema.ts";

/** Creates a method that passes its requests to the store without decoding them. */
export function stored(subcommand: Subcommand, request: MessageName, response: MessageName): Method {
  return {
    request,
    response,
    answer(call, bytes, from, to) {
      if (to - from > requestBytesMaxOf(call.client.settings)) throw tooLarge;
      call.client.submit(subcommand, bytes, from, to, call);
    },
  };
}

const range: Method = {
  request: "RangeRequest",
  response: "RangeResponse",
  answer(call, bytes, from, to) {
    call.client.submit("range", bytes, from, to, call, isSerializable(bytes, from, to));
  },
};

const growing = stored("txn", "TxnRequest", "TxnResponse");
const deleting = stored("txndelete", "TxnRequest", "TxnResponse");

/**
 * The Txn method. Transactions without a put are accepted even when the store is full, because Kubernetes
 * deletes keys with transactions.
 */
const transaction: Method = {
  ...growing,
  checkLimits: checkOperations,
  answer(call, bytes, from, to) {
    checkOperations(call, bytes, from, to);
    (putsKeys(reader.open(bytes, from, to)) ? growing : deleting).answer!(call, bytes, from, to);
  },
};

function checkOperations({ client }: Call, bytes: Buffer, from: number, to: number): void {
  if (exceedsOperationLimits(reader.open(bytes, from, to), client.settings.etcdOperationsMax))
    throw tooManyOperations;
}

export const kvService: Readonly<Record<string, Method>> = {
  Range: range,
  Put: stored("put", "PutRequest", "PutResponse"),
  DeleteRange: stored("deleterange", "DeleteRangeRequest", "DeleteRangeResponse"),
  Txn: transaction,
  Compact: stored("compact", "CompactionRequest", "HeaderOnly"),
};

/** Whether a RangeRequest is serializable: it may read this member's local state, which may be stale. */
function isSerializable(bytes: Buffer, from: number, to: number): boolean {
  reader.open(bytes, from, to);
  while (reader.next()) {
    if (reader.field === serializableField) return reader.boolean();
    reader.skip();
  }
  return false;
}

const reader = new ProtobufReader();
const serializableField = 7;
const tooLarge = new EtcdError(codes.invalidArgument, "etcdserver: request is too large");
const tooManyOperations = new EtcdError(
  codes.invalidArgument,
  "etcdserver: too many operations in txn request",
);
