import assert from "node:assert/strict";
import { test } from "node:test";
import { commands } from "../../protocol/commands/table.ts";
import { broughtBy } from "../version.ts";
import { sinceOf } from "./within.ts";

/** The commands of the first release, 07cc468. Its members stop at any other one. */
const first = new Set(
  `
  get set setnx setex psetex getset getdel delex delifeq getrev getex mget mset msetnx append strlen
  getrange substr setrange incr decr incrby decrby incrbyfloat lcs del unlink exists type touch expire
  pexpire expireat pexpireat ttl pttl expiretime pexpiretime persist keys scan randomkey rename renamenx
  copy move object object|encoding object|freq object|help object|idletime object|refcount wait waitaof
  multi exec discard watch unwatch session session|help session|open session|id session|close ping echo
  hello auth select quit reset client client|getname client|getredir client|help client|id client|info
  client|kill client|list client|no-evict client|no-touch client|reply client|setinfo client|setname
  client|tracking client|trackinginfo client|unblock swapdb dbsize flushall flushdb memory memory|help
  memory|usage time info command command|count command|docs command|getkeys command|getkeysandflags
  command|help command|info command|list config config|get config|help config|resetstat config|rewrite
  config|set slowlog slowlog|get slowlog|help slowlog|len slowlog|reset latency latency|doctor latency|graph
  latency|help latency|history latency|latest latency|reset role lastsave save bgsave shutdown debug
  debug|help debug|sleep backup backup|help backup|begin backup|read backup|end cluster cluster|help
  cluster|info cluster|keyslot cluster|myid cluster|nodes cluster|shards cluster|slots readonly readwrite
  consistency consistency|help consistency|await consistency|read consistency|show consistency|write kvorum
  kvorum|help kvorum|status kvorum|add kvorum|remove kvorum|promote kvorum|transfer
  `.split(/\s+/),
);

test("each command that the first release lacks names the engine version that brings it", () => {
  const versions: readonly number[] = Object.values(broughtBy);
  for (const command of commands) {
    const isLogged = command.becomesItem || !command.flags.includes("no_multi");
    if (first.has(command.fullName)) assert.equal(sinceOf(command), 1, command.fullName);
    else if (isLogged)
      assert.ok(
        versions.includes(sinceOf(command)),
        `${command.fullName}: see "Older members" in the README`,
      );
  }
});
