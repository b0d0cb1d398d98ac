import { etcdRequest, type Scenario, scenario } from "./scenario.ts";

const all = { key: Buffer.from("a"), range_end: Buffer.from("z") };
const countKeys = etcdRequest("TxnRequest", { success: [{ request_range: { ...all, count_only: true } }] });
const timeToLive = etcdRequest("LeaseTimeToLiveRequest", { ID: 1n, keys: true });

/** Keys that have expired with their lease or their last field, and are not removed yet. */
export const expiryScenarios: readonly Scenario[] = [
  // The two waits end 1 ms before and exactly when the first lease expires.
  scenario(
    "keys of an expired lease",
    10,
    `alone LEASE GRANT 12 ; LEASE GRANT 5000 ; LEASE SET 1 a v ; LEASE SET 1 b v ; PEXPIRE b 1 ; LEASE SET 2 c v ; SET d v
    select 1
    alone LEASE SET 1 c v ; SET a v
    select 0
    wait 5
    multi EXISTS a ; DBSIZE
    wait -2
    multi EXISTS a ; DBSIZE ; KEYS * ; SCAN 0 ; RANGE PREFIX '' COUNT
    alone ETCD LEASECOPY \\x08\\x09\\x10\\x01\\x18\\x04
    multi ETCD TXN ${countKeys} ; CLUSTER COUNTKEYSINSLOT 15495 ; LEASE ID a ; LEASE TTL 1
    reload
    multi RENAME a e ; SET a w NX ; LEASE KEYS 2
    select 1
    multi EXISTS a ; EXISTS c ; DBSIZE ; RANDOMKEY
    entry DBSIZE`,
  ),
  scenario(
    "expired keys of a lease",
    10,
    `alone LEASE GRANT 5000 ; LEASE GRANT 5000 ; LEASE SET 1 a v ; LEASE SET 1 b v ; LEASE SET 2 c v ; PEXPIRE a 1
    multi LEASE LIST ; LEASE TTL 1 ; LEASE KEYS 1 ; ETCD LEASETIMETOLIVE ${timeToLive}
    alone SET d v PX 1 ; SET e v PX 1
    multi LEASE LIST ; LEASE TTL 1 ; LEASE TTL 2
    multi LEASE REVOKE 1`,
  ),
  scenario(
    "hashes whose fields have expired",
    10,
    `alone HSETEX small PX 1 FIELDS 2 a v b v ; HSETEX part PX 1 FIELDS 1 a v ; HSET part b v
    alone HSETEX large PX 1 FIELDS 2 a <<4100:v>> b v ; HSETEX both PX 1 FIELDS 1 a v ; PEXPIRE both 2
    alone HSETEX later PX 1 FIELDS 1 a <<4100:v>> ; HSETEX later PX 5000 FIELDS 1 b v
    multi EXISTS small large both ; EXISTS part later ; TYPE large ; DBSIZE ; RANGE PREFIX '' COUNT
    multi HLEN part ; HLEN later ; MEMORY USAGE later ; DUMP part ; DUMP small
    reload
    multi RPUSH small a ; RENAMENX part large ; DEL both
    entry DBSIZE`,
  ),
  scenario(
    "more expired keys than an entry removes",
    10,
    `alone LEASE GRANT 1 ; <<300:LEASE SET 1 k# v ; HSETEX h# PX 1 FIELDS 1 f v ; >>SET kept v
    multi DBSIZE
    alone ETCD TXN ${countKeys}
    entry SET k1 v
    multi DBSIZE ; EXISTS k1 k300 h300 ; RANDOMKEY
    entry SET h1 v`,
  ),
];
