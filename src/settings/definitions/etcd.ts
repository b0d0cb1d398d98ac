import { limits } from "../../base/limits.ts";
import { type Definition, Invalid, type SettingType } from "../definition.ts";
import * as types from "../types.ts";

const requestBytesRange = types.integer(1, limits.etcdRaisedRequestBytesMax);
const requestBytes: SettingType<number> = {
  ...types.bytes,
  expected: `1 to ${limits.etcdRaisedRequestBytesMax} bytes, such as 10mb`,
  parse(text, syntax) {
    const value = types.bytes.parse(text, syntax);
    return value instanceof Invalid ? value : requestBytesRange.parse(String(value), syntax);
  },
};

/** Settings for the keys and requests of etcd clients. */
export class EtcdSettings {
  readonly etcdDatabase: Definition<number> = {
    name: "etcd-database",
    isHidden: true,
    type: types.integer(0, limits.databasesMax - 1),
    default: "0",
    scope: "cluster",
    placeholder: "INDEX",
    help: "database for the keys of etcd clients; unless it is 0, FLUSHALL, SWAPDB, eviction and maxmemory do not affect it",
  };
  readonly etcdQuotaBytes: Definition<number> = {
    name: "etcd-quota",
    isHidden: true,
    type: types.bytes,
    default: "8gb",
    scope: "cluster",
    help: "memory limit for the keys and leases of etcd clients, in addition to maxmemory, unless etcd-database is 0; 0: no limit",
  };
  readonly etcdRequestBytesMax: Definition<number> = {
    name: "etcd-max-request-bytes",
    isHidden: true,
    type: requestBytes,
    cap: limits.etcdRaisedRequestBytesMax,
    default: String(limits.etcdRequestBytesMax),
    scope: "cluster",
    help: "maximum size of a write request of an etcd client",
  };
  readonly etcdOperationsMax: Definition<number> = {
    name: "etcd-max-txn-ops",
    isHidden: true,
    type: types.integer(1, limits.etcdRaisedOperationsMax),
    cap: limits.etcdRaisedOperationsMax,
    default: String(limits.etcdOperationsMax),
    scope: "cluster",
    help: "maximum number of operations in each list of an etcd transaction",
  };
  readonly etcdProgressIntervalMs: Definition<number> = {
    name: "etcd-progress-interval",
    type: types.integer(limits.etcdProgressMsMin, types.int32Max),
    default: "600000",
    scope: "start",
    placeholder: "MILLISECONDS",
    help: "interval of progress notifications for idle etcd watches that request them",
  };
}
