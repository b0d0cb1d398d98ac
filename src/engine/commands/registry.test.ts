import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { argumentsOf, commandOf } from "../../../test/support/engine/harness.ts";
import { commands } from "../../protocol/commands/table.ts";
import { introducedIn } from "../version.ts";
import { commandEvents, commandsById } from "./index.ts";
import { sinceOf } from "./versions.ts";

/**
 * The commands of the first release, 07cc468. A member on that release halts if any other command appears in
 * the log.
 */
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

test("each command missing from the first release declares the engine version that introduces it", () => {
  const versions: readonly number[] = Object.values(introducedIn);
  for (const command of commands) {
    const isLogged = command.isLogged || !command.flags.includes("no_multi");
    if (first.has(command.fullName)) assert.equal(sinceOf(command), 1, command.fullName);
    else if (isLogged)
      assert.ok(
        versions.includes(sinceOf(command)),
        `${command.fullName}: see src/engine/commands/README.md`,
      );
  }
});

/** The commands that each later released engine version added. A released list never changes; add one with each release. */
const released: Readonly<Record<number, string>> = {
  2: "",
  3: "",
  4: `
  setbit getbit bitcount bitpos bitop bitfield bitfield_ro pfadd pfcount pfmerge pfdebug pfselftest hset
  hsetnx hmset hget hmget hgetall hdel hexists hlen hkeys hvals hstrlen hincrby hincrbyfloat hrandfield hscan
  hexpire hpexpire hexpireat hpexpireat httl hpttl hexpiretime hpexpiretime hpersist hgetex hsetex hgetdel
  lpush rpush lpushx rpushx lpop rpop llen lrange lindex lset linsert lrem ltrim lpos lmove rpoplpush lmpop
  sadd srem sismember smismember scard smembers spop srandmember smove sinter sinterstore sintercard sunion
  sunionstore sdiff sdiffstore sscan zadd zincrby zrem zscore zmscore zcard zcount zlexcount zrank zrevrank
  zrange zrevrange zrangebyscore zrevrangebyscore zrangebylex zrevrangebylex zrangestore zremrangebyrank
  zremrangebyscore zremrangebylex zpopmin zpopmax zmpop zrandmember zunion zinter zdiff zunionstore
  zinterstore zdiffstore zintercard zscan geoadd geodist geohash geopos geosearch geosearchstore georadius
  georadius_ro georadiusbymember georadiusbymember_ro dump restore sort sort_ro debug|digest
  debug|digest-value debug|error debug|loadaof debug|log debug|object debug|pause-cron debug|protocol
  debug|quicklist-packed-threshold debug|reload debug|set-active-expire kvorum|evict kvorum|used
  `,
  5: `
  range lease|grant lease|renew lease|revoke lease|set lease|ttl lease|keys kvorum|forget etcd|range etcd|put
  etcd|deleterange etcd|txn etcd|txndelete etcd|compact etcd|keep etcd|leasegrant etcd|leasecopy
  etcd|leaserevoke etcd|leasekeepalive etcd|leasetimetolive etcd|leases
  `,
  6: `
  kvorum|part kvorum|join
  `,
  7: `
  blpop brpop blmove brpoplpush blmpop bzpopmin bzpopmax bzmpop xadd xlen xrange xrevrange xdel xdelex xackdel
  xtrim xread xsetid xrestore xgroup xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy
  xgroup|help xgroup|setid xreadgroup xack xpending xclaim xautoclaim xinfo xinfo|consumers xinfo|groups
  xinfo|help xinfo|stream lock|try lock|release lock|holder lock|join lock|leave if else eval evalsha eval_ro
  evalsha_ro fcall fcall_ro function function|delete function|dump function|flush function|help function|kill
  function|list function|load function|restore function|stats script script|debug script|exists script|flush
  script|help script|kill script|load subscribe unsubscribe psubscribe punsubscribe ssubscribe sunsubscribe
  publish spublish pubsub pubsub|channels pubsub|help pubsub|numpat pubsub|numsub pubsub|shardchannels
  pubsub|shardnumsub client|caching client|pause client|unpause lolwut module module|help module|list
  memory|doctor memory|malloc-stats memory|purge memory|stats latency|histogram monitor acl acl|cat
  acl|deluser acl|dryrun acl|genpass acl|getuser acl|help acl|list acl|load acl|log acl|save acl|setuser
  acl|users acl|whoami kvorum|session kvorum|user kvorum|dropuser kvorum|as kvorum|full kvorum|scripttime
  kvorum|wait kvorum|unblock kvorum|present
  `,
  8: `
  digest msetex increx xnack lease|id lease|list lock|list client|capa commandlog commandlog|get
  commandlog|help commandlog|len commandlog|reset cluster|countkeysinslot cluster|getkeysinslot
  cluster|myshardid cluster|replicas cluster|slaves shard shard|help kvorum|loadusers kvorum|settings
  kvorum|shard kvorum|splittable kvorum|abort kvorum|extend etcd|stophistory etcd|raise etcd|database
  etcd|roles etcd|roleadd
  `,
  9: `
  json.get json.mget json.set json.mset json.merge json.del json.forget json.clear json.type json.toggle
  json.numincrby json.nummultby json.strappend json.strlen json.arrappend json.arrinsert json.arrindex
  json.arrlen json.arrpop json.arrtrim json.objkeys json.objlen json.resp json.debug json.debug|memory
  json.debug|help restore-asking migrate script|show bgrewriteaof sync replconf psync replicaof slaveof
  kvorum|link kvorum|library kvorum|exhausted kvorum|nolease kvorum|configure kvorum|subscribers
  kvorum|scriptgrowth kvorum|scriptpages kvorum|confirm kvorum|doubt kvorum|advance etcd|raiseshard
  `,
  10: "json.getrev",
  11: "xcfgset xidmprecord xinsert kvorum|track kvorum|return",
  12: `
  bf.reserve bf.add bf.madd bf.insert bf.exists bf.mexists bf.card bf.info bf.scandump bf.loadchunk ft.create
  ft.search ft.info ft._list ft.dropindex kvorum|for
  `,
};

test("a released engine version gets no new command, and loses none", () => {
  for (const [version, names] of Object.entries(released)) {
    const registered = commands.filter((command) => sinceOf(command) === Number(version));
    assert.deepEqual(
      registered.map(({ fullName }) => fullName).sort(),
      (names.match(/\S+/g) ?? []).sort(),
      `version ${version} is released: register a new command with the unreleased version`,
    );
  }
});

test("an event has the same class in all registrations", () => {
  const classByEvent = new Map(commandEvents.map(([eventClass, name]) => [name, eventClass]));
  for (const [eventClass, name] of commandEvents) assert.equal(eventClass, classByEvent.get(name), name);
});

test("every additional event that a handler reports is registered, so it has a class", () => {
  const registered = new Set(commandEvents.map(([, name]) => name));
  const folder = new URL(".", import.meta.url);
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((name) =>
    /(?<!\.test)\.js$/.test(name),
  );
  const calls = files.flatMap(
    (name) => readFileSync(new URL(name, folder), "utf8").match(/(?:setEvent|\.also)\(.*/g) ?? [],
  );
  const names = calls.flatMap((call) => call.match(/(?<=[^=] "|\(")[\w-]+(?=")/g) ?? []);
  assert.ok(names.includes("xtrim") && names.includes("rpop"));
  assert.deepEqual(
    names.filter((name) => !registered.has(name)),
    [],
  );
});

test("a command that blocks on a key can be served", () => {
  for (const { id, waits, fullName } of commands) if (waits) assert.ok(commandsById[id]?.serve, fullName);
});

test("every KVORUM subcommand that writes is internal, so that no client can send it", () => {
  const writes = commands.find(({ name }) => name === "kvorum")!.children.filter(({ isWrite }) => isWrite);
  assert.ok(writes.length > 10);
  assert.deepEqual(
    writes.filter(({ isInternal }) => !isInternal).map(({ name }) => name),
    [],
  );
});

test("a blocking command names the end to which its elements return, unless it loses none", () => {
  for (const [line, target] of [
    ["BLPOP q 0", "left"],
    ["BRPOP q 0", "right"],
    ["BLMPOP 0 2 right right LEFT COUNT 2", "left"],
    ["BLMPOP 0 2 left left RIGHT", "right"],
    ["BZPOPMAX q 0", "scores"],
    ["BZMPOP 0 1 q MIN", "scores"],
    ["BLMOVE q r LEFT LEFT 0", "nothing"],
    ["BRPOPLPUSH q r 0", "nothing"],
    ["XREAD STREAMS s 0", "nothing"],
    ["XREADGROUP GROUP g c STREAMS s >", "nothing"],
  ] as const) {
    const words = line.split(" ");
    const { returnsTo } = commandsById[commandOf(words).id]!;
    assert.equal(typeof returnsTo === "function" ? returnsTo(argumentsOf(words)) : returnsTo, target, line);
  }
});
