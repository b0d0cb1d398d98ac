import { etcdRequest, queued, type Scenario, scenario } from "./scenario.ts";

const key = Buffer.from("k");
const lease = { ID: 7n };
const returnsOne = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
const library = String.raw`'#!lua name=a\x0aredis.register_function("f", function() return 1 end)'`;

/** The commands of clients that neither the benchmark nor the generators of the differential tests use. */
export const commandScenarios: readonly Scenario[] = [
  scenario(
    "sessions and transactions",
    1,
    `alone SESSION OPEN 5000
    alone SESSION ID 1 1 1 INCR n ; SESSION ID 1 1 1 INCR n ; SESSION ID 1 2 2 INCR n
    alone SESSION ID 1 1 1 INCR n
    alone SESSION CLOSE 1 ; SESSION CLOSE 1
    multi DELIFEQ n 1 ; DELIFEQ n 2
    entry EXEC 1 0 k 0 ${queued(0, "SET k a")} ${queued(1, "SET k b")}
    entry EXEC 1 0 k 0 ${queued(0, "SET k c")}
    alone GET k`,
  ),
  scenario(
    "branches",
    7,
    `multi IF k VERSION = 0 ; SET k a ; ELSE ; SET k b
    multi IF k VALUE = a AND k VERSION > 1 ; SET k c ; ELSE ; SET k d
    alone GET k`,
  ),
  scenario(
    "blocking pops that find data",
    7,
    `alone RPUSH q<<8: e#>> ; ZADD z<<5: # member#>>
    multi BLPOP missing q 0 ; BRPOP q 0.5 ; BRPOP missing 0
    multi BRPOPLPUSH q r 0 ; BLMOVE q r LEFT RIGHT 0
    multi BLMPOP 0 2 missing q RIGHT COUNT 2
    multi BZPOPMAX missing z 0 ; BZPOPMIN z 0
    multi BZMPOP 0 1 z MAX COUNT 2
    multi BRPOP z 0
    multi BRPOP q -1`,
  ),
  scenario(
    "blocking pops that wait",
    7,
    `entry KVORUM WAIT n1 0 BRPOP q 0 ; KVORUM WAIT n1 0 BRPOPLPUSH q r 0 ; KVORUM WAIT n2 0 BLMPOP 0 1 q LEFT COUNT 2
    entry KVORUM WAIT n1 0 BZPOPMAX z 0 ; KVORUM WAIT n3 0 BLPOP other 0
    alone KVORUM PRESENT n1 n2
    entry RPUSH q<<6: e#>> ; ZADD z 1 a 2 b ; RPUSH other a
    alone LRANGE q 0 -1 ; LRANGE r 0 -1
    alone ZRANGE z 0 -1 ; LLEN other`,
  ),
  scenario(
    "stream IDs and parts",
    7,
    `alone XADD s 5 f v ; XADD s 7 f v
    multi XSETID s 6
    multi XSETID s 7 ENTRIESADDED 1
    multi XSETID s 7 MAXDELETEDID 8
    multi XSETID s 9 ENTRIESADDED 2 MAXDELETEDID 9 ; XADD s 9-* f v
    multi XSETID missing 1
    alone XADD part 20 f v ; XGROUP CREATE part g 0
    multi EVAL 'return redis.call("XRESTORE", "s", redis.call("DUMP", "part"))' 0
    multi XRESTORE s invalid
    multi XINFO STREAM s FULL`,
  ),
  scenario(
    "read-only scripts and libraries",
    7,
    `multi EVAL_RO 'return 1' 0 ; EVALSHA_RO ${returnsOne} 0
    multi EVAL_RO 'return redis.call("SET", "k", "v")' 0
    multi SCRIPT EXISTS ${returnsOne} missing
    multi SCRIPT SHOW ${returnsOne}
    multi FUNCTION LOAD ${library} ; FUNCTION STATS
    multi FUNCTION RESTORE invalid`,
  ),
  scenario(
    "lease and lock queries",
    7,
    `alone LEASE GRANT 5000 ; LEASE GRANT 5000 ; LEASE SET 1 k v ; LOCK TRY lock 1 ; LOCK JOIN lock 2
    multi LEASE ID k ; LEASE ID missing
    multi LEASE LIST ; LOCK HOLDER lock
    multi LOCK LIST
    multi LOCK RELEASE lock 1 ; LOCK HOLDER lock`,
  ),
  scenario(
    "costs of rare paths",
    8,
    `multi SET a ab ; BITOP ONE result a a
    multi INCREX n BYFLOAT 0.5
    multi LEASE GRANT 5000
    multi LEASE SET 3 k v ; SWAPDB 0 1
    multi EVAL 'return +' 0
    multi SADD s<<600: m#>> ; SADD t<<600: n#>> ; SUNIONSTORE u s t`,
  ),
  scenario(
    "slots",
    8,
    `alone MSET {a}1 v {a}2 v b v
    alone CLUSTER COUNTKEYSINSLOT 15495 ; CLUSTER GETKEYSINSLOT 15495 1
    alone KVORUM SPLITTABLE`,
  ),
  scenario(
    "etcd leases and ranges",
    7,
    `alone ETCD LEASEGRANT ${etcdRequest("LeaseGrantRequest", { ...lease, TTL: 10n })}
    alone ETCD PUT ${etcdRequest("PutRequest", { key, value: key, lease: 7n })}
    alone ETCD RANGE ${etcdRequest("RangeRequest", { key })}
    wait 3000
    alone ETCD LEASETIMETOLIVE ${etcdRequest("LeaseTimeToLiveRequest", { ...lease, keys: true })}
    alone ETCD LEASEKEEPALIVE ${etcdRequest("LeaseKeepAliveRequest", lease)}
    alone ETCD LEASECOPY \\x08\\x09\\x10\\x08\\x18\\x04 ; ETCD LEASES ''
    state
    alone ETCD LEASEREVOKE ${etcdRequest("LeaseRevokeRequest", lease)} ; EXISTS k
    alone SET k v ; ETCD TXNDELETE ${etcdRequest("TxnRequest", { success: [{ request_delete_range: { key } }] })}`,
  ),
  scenario(
    "etcd history",
    7,
    `alone ETCD KEEP '' ; SET k a ; SET k b ; SET k c
    alone SET other v ; ETCD DELETERANGE ${etcdRequest("DeleteRangeRequest", { key: Buffer.from("other") })}
    alone ETCD COMPACT ${etcdRequest("CompactionRequest", { revision: 2n })}
    alone RANGE PREFIX k AT 2
    alone KVORUM FORGET 3 ; RANGE PREFIX k AT 2
    alone ETCD STOPHISTORY ; ETCD STOPHISTORY`,
  ),
  scenario(
    "etcd imports",
    8,
    `alone ETCD RAISE 100 ; ETCD RAISE 50
    alone ETCD RAISESHARD 200
    alone ETCD RAISE 140737488355328
    alone ETCD ROLEADD r range:61:62=3 ; ETCD ROLEADD r ''
    alone ETCD ROLES
    alone ETCD PUT ${etcdRequest("PutRequest", { key, value: key })} ; ETCD DATABASE 1
    alone ETCD DATABASE 1 MOVE ; ETCD DATABASE 2 INITIAL ; FLUSHALL
    select 1
    alone GET k`,
  ),
];
