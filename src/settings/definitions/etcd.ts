import { limits } from "../../base/limits.ts";
import type { Definition } from "../definition.ts";
import * as types from "../types.ts";

/** Settings that separate the keys of etcd clients from those of Redis clients. */
export class EtcdSettings {
  readonly etcdDatabase: Definition<number> = {
    name: "etcd-database",
    isHidden: true,
    type: types.integer(0, limits.databases - 1),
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
}
