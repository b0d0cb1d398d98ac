import type { Draft } from "../../../../src/etcd/messages/schema.ts";
import { etcdRequest, type Scenario, scenario } from "./scenario.ts";

const key = Buffer.from("k1");
const allKeys = { key: Buffer.from("k"), range_end: Buffer.from("l") };

function etcdRange(options: Draft<"RangeRequest">): string {
  return `ETCD TXN ${etcdRequest("TxnRequest", { success: [{ request_range: { ...allKeys, ...options } }] })}`;
}

/** Two comparisons that hold for all keys: the version is not 0, and the value is not `key`. */
const rangeCompares = etcdRequest("TxnRequest", {
  compare: [
    { ...allKeys, result: 3, target: 0 },
    { ...allKeys, result: 3, target: 3, value: key },
  ],
});

/** Reaches the weights of src/engine/costs.ts that the benchmark's workloads do not. */
export const costScenarios: readonly Scenario[] = [
  scenario(
    "numbers and registers",
    7,
    `multi INCRBYFLOAT float 1e300
    multi PFADD small a b c ; PFMERGE merged small
    multi PFDEBUG GETREG small
    multi RANDOMKEY
    multi FLUSHDB`,
  ),
  scenario("chunks", 9, "multi SETBIT sparse 80000000 1 ; BITOP OR result sparse sparse"),
  scenario(
    "a result that is built as a tree",
    7,
    "multi SADD set a <<70000:v>> ; SUNIONSTORE result set missing",
  ),
  scenario(
    "payloads",
    7,
    `multi RESTORE invalid 0 payload
    alone SADD set<<200: m#>> ; <<20:XADD stream # job v ; >>XDEL stream 2 3
    multi EVAL 'redis.call("RESTORE", "a", 0, redis.call("DUMP", "set")) return os.clock() * 1e9' 0
    multi EVAL 'redis.call("RESTORE", "b", 0, redis.call("DUMP", "stream")) return os.clock() * 1e9' 0`,
  ),
  scenario(
    "idle entries",
    8,
    `alone <<5:XADD s # job v ; >>XGROUP CREATE s g 0 ; XREADGROUP GROUP g first STREAMS s >
    multi XREADGROUP GROUP g second CLAIM 1 STREAMS s >
    multi XNACK s g FAIL IDS 1 1`,
  ),
  scenario(
    "scripts and functions",
    7,
    String.raw`multi EVAL 'redis.log(redis.LOG_DEBUG, "a") redis.call("PUBLISH", "a", "b") return os.clock() * 1e9' 0
    script MGET a b c
    multi FUNCTION LOAD '#!lua name=a\x0aredis.register_function{function_name="f", callback=function() return 1 end, flags={"no-writes"}}'
    multi FCALL f 0 ; FCALL_RO f 0
    multi FUNCTION LIST WITHCODE
    multi FUNCTION DUMP
    multi FUNCTION DELETE a ; FUNCTION FLUSH
    multi SCRIPT LOAD 'return 1'
    multi EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0
    multi SCRIPT FLUSH`,
  ),
  scenario("a script whose compilation is charged", [10], "multi EVAL 'return 1 --<<1050000:x>>' 0"),
  scenario(
    "the page limit of scripts",
    9,
    `multi KVORUM SCRIPTPAGES 1 ; EVAL 'for i = 1, 40 do redis.call("MSET", unpack(ARGV)) end' 0<<10: k# v>>`,
  ),
  scenario(
    "leases and locks",
    7,
    `multi LEASE GRANT 5000
    multi LEASE GRANT 5000
    multi LEASE SET 1 key v
    multi LOCK TRY lock 1
    multi LOCK JOIN lock 2 ; LOCK LEAVE lock 2
    multi LEASE RENEW 1 ; LEASE TTL 1 ; LEASE KEYS 1
    multi LEASE REVOKE 1`,
  ),
  scenario(
    "etcd requests",
    8,
    `alone ETCD KEEP '' ; MSET<<50: k# v#>>
    multi ETCD PUT ${etcdRequest("PutRequest", { key, value: key })}
    multi ETCD TXN ${etcdRequest("TxnRequest", { success: [{ request_put: { key } }, { request_delete_range: { key: Buffer.from("k2") } }] })}
    multi ${etcdRange({ revision: 2n })}
    multi ${etcdRange({ revision: 2n, count_only: true })}
    multi ${etcdRange({ sort_order: 2, sort_target: 4 })}
    multi ETCD DELETERANGE ${etcdRequest("DeleteRangeRequest", allKeys)}
    multi ETCD COMPACT ${etcdRequest("CompactionRequest", { revision: 3n })}`,
  ),
  scenario(
    "range comparisons that are evaluated in one pass",
    [10],
    `alone MSET ka<<60000:x>> v kb<<60000:x>> v kc<<60000:x>> v
    multi ETCD TXN <<64:${rangeCompares}>>`,
  ),
  scenario(
    "documents in the history",
    9,
    `alone ETCD KEEP '' ; JSON.SET k1 $ [1,2,"<<20000:v>>"] ; JSON.SET k1 $[0] 7 ; JSON.SET k1 $[1] 7
    multi ${etcdRange({ revision: 2n })}
    multi DUMP k1`,
  ),
];
