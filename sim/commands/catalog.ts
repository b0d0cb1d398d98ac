import { commands } from "../../src/protocol/commands/table.ts";
import type { Word } from "../../test/differential/conversation.ts";
import { everything } from "../../test/differential/generator.ts";
import {
  claimCommands,
  countCommands,
  counterCommands,
  stringCommands,
} from "../../test/differential/recent-commands.ts";
import { fieldCommands, lastIdCommands } from "../../test/differential/redis-8-commands.ts";
import type { Maker } from "../../test/differential/words.ts";

/** Arguments that stand for the IDs that a server has given the client. */
export const placeholders = { lease: "<lease>", session: "<session>" } as const;

/** Commands whose replies follow from the client's own keys and connection. */
export const comparedCommands: readonly Maker[] = [
  ...[everything, fieldCommands, lastIdCommands, stringCommands].flat(),
  ...[counterCommands, countCommands, claimCommands].flat(),
  ...makersOf(
    6,
    `BLPOP @list @list 0.01; BRPOP @list 0.01; BLMOVE @list @list LEFT RIGHT 0.01; BRPOPLPUSH @list @list 0.01
    BLMPOP 0.01 1 @list LEFT COUNT 9; BZPOPMIN @zset 0.01; BZPOPMAX @zset 0.01; BZMPOP 0.01 1 @zset MIN COUNT 9
    XREAD BLOCK 5 STREAMS s 0-0; XREAD BLOCK 5 STREAMS s $; XREADGROUP GROUP g ann BLOCK 5 STREAMS s >
    DUMP @list; DUMP @set; DUMP @zset; DUMP @hash; DUMP s; DUMP document; DELIFEQ a 1
    COPY @list @list REPLACE; COPY @set @set REPLACE; COPY @zset @zset REPLACE; COPY @hash @hash REPLACE`,
  ),
  ...makersOf(
    2,
    `BF.RESERVE filter 0.01 9000; BF.INSERT filter CAPACITY 1 EXPANSION 60 ITEMS @set @hash; BF.ADD filter @list
    BF.MADD filter @zset @set; BF.EXISTS filter @list; BF.MEXISTS filter @set @hash; BF.CARD filter; BF.INFO filter
    BF.SCANDUMP filter 1; BF.LOADCHUNK filter 5 bits; DUMP filter; DEL filter`,
  ),
];

/** Commands that change none of the compared keys, and whose replies depend on the server or on other clients. */
export const uncomparedCommands: readonly Maker[] = [
  ...commands.flatMap(({ name, fullName }) =>
    name === "help" ? makersOf(1, fullName.replace("|", " ")) : [],
  ),
  ...makersOf(
    4,
    `GETREV a; JSON.GETREV document; JSON.DEBUG MEMORY document; RANGE PREFIX { LIMIT 50; CHANGES PREFIX leased TIMEOUT 5
    LEASE GRANT 50; LEASE RENEW <lease>; LEASE REVOKE 999999; LEASE SET <lease> leased 1; LEASE TTL <lease>
    LEASE KEYS <lease>; LEASE ID leased; LEASE LIST; LOCK ACQUIRE lock <lease> TIMEOUT 5; LOCK TRY lock <lease>
    LOCK RELEASE lock <lease>; LOCK HOLDER lock; LOCK LIST; SESSION OPEN 1000; SESSION CLOSE 999999
    PUBLISH channel text; SPUBLISH channel text; WAITAOF 0 0 1; CONSISTENCY AWAIT 1 5
    SET expiring 1 PX 1; SET expiring 1 PX 9; GET expiring; HSETEX fields PX 3 FIELDS 1 f 1; HGETALL fields
    FT.CREATE index PREFIX 2 { -{ SCHEMA a TAG b TEXT f NUMERIC; FT.SEARCH index *; FT.SEARCH index -a NOCONTENT
    FT.AGGREGATE index * GROUPBY 1 @a REDUCE SUM 1 @f; FT.CURSOR READ index 1; FT.CURSOR DEL index 1
    FT.ALTER index SCHEMA ADD c TAG; FT.ALIASADD alias index; FT.ALIASUPDATE alias index; FT.ALIASDEL alias
    FT.ALIASLIST index; FT.TAGVALS index a; FT.CONFIG GET *; FT.INFO index; FT._LIST; FT.DROPINDEX index`,
  ),
  ...makersOf(
    1,
    `WATCHKEYS PREFIX unused; UNWATCHKEYS 1; CLIENT LEASES 999999; CONSISTENCY SHOW; KVORUM STATUS
    SCRIPT LOAD return(1); SCRIPT EXISTS 0; SCRIPT SHOW 0; SCRIPT KILL; SCRIPT DEBUG NO
    FUNCTION DUMP; FUNCTION LIST; FUNCTION STATS; FUNCTION KILL; FUNCTION DELETE absent; FUNCTION RESTORE x
    PUBSUB CHANNELS; PUBSUB NUMPAT; PUBSUB NUMSUB channel; PUBSUB SHARDCHANNELS; PUBSUB SHARDNUMSUB channel
    CLIENT CACHING YES; CLIENT CAPA other; CLIENT NO-TOUCH ON; CLIENT SETINFO LIB-NAME sim
    CLIENT PAUSE 3; CLIENT PAUSE 3 WRITE; CLIENT UNPAUSE; READWRITE; LOLWUT; MODULE LIST; SAVE; BGSAVE; BGREWRITEAOF
    COMMAND DOCS get; MEMORY DOCTOR; MEMORY MALLOC-STATS; MEMORY PURGE; MEMORY STATS; LATENCY HISTOGRAM get
    HOTKEYS START METRICS 2 CPU NET; HOTKEYS GET; HOTKEYS STOP; HOTKEYS RESET; KVORUM HOTKEYS GET
    COMMANDLOG GET 1 slow; COMMANDLOG LEN slow; COMMANDLOG RESET slow; BACKUP READ 1 0 100; BACKUP END 1; BACKUP BEGIN
    ACL CAT; ACL SETUSER other on; ACL DELUSER other; ACL DRYRUN default get a; ACL GENPASS; ACL GETUSER other
    ACL LIST; ACL LOAD; ACL LOG; ACL RESTTOKEN default any; ACL SAVE; ACL USERS; ACL WHOAMI; SHARD LIST; SHARD STATUS; REPLCONF capa eof
    CLUSTER COUNTKEYSINSLOT 1; CLUSTER GETKEYSINSLOT 1 9; CLUSTER INFO; CLUSTER KEYSLOT a; CLUSTER MYID
    CLUSTER MYSHARDID; CLUSTER REPLICAS x; CLUSTER SLAVES x; RESTORE-ASKING absent 0 x; XRESTORE absent x
    XCFGSET absent IDMP-MAXSIZE 1; XIDMPRECORD absent p i 1-1; XINSERT absent 1-1 f v`,
  ),
];

/** Commands that change the keys or scripts of other clients, or how later commands are routed. */
export const disruptiveCommands: readonly Maker[] = makersOf(
  1,
  "FLUSHALL; SCRIPT FLUSH; FUNCTION FLUSH; READONLY; CLUSTER NODES; CLUSTER SHARDS; CLUSTER SLOTS; KVORUM TRANSFER",
);

/** The commands that no program needs to contain, by reason. A name covers its subcommands. */
export const omittedCommands: Readonly<Record<string, string>> = {
  "They end the process": "shutdown",
  "The client sends it after its program": "quit",
  "They reply with a stream": "monitor sync psync",
  "They need a second cluster": "migrate replicaof slaveof",
  "They change members, as the operator of ordinary runs does": "kvorum|add kvorum|remove kvorum|promote",
  "They need supervisors, which runs with --operations have":
    "shard|split shard|merge shard|rebalance shard|cancel",
  "They serve the etcd port, and runs with --applications send them": "etcd",
  "They are disabled by default": "debug",
  "They take seconds": "pfselftest",
};

/** Reads commands that are separated by semicolons or line ends. `@list` stands for a key that usually has a list. */
function makersOf(weight: number, text: string): Maker[] {
  return text.split(/[;\n]/).map((line): Maker => {
    const [name, ...args] = line.trim().split(" ");
    return {
      name: name!,
      weight,
      make: (words) => args.map((arg): Word => (arg.startsWith("@") ? words.keyOf(arg.slice(1)) : arg)),
    };
  });
}
