import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { type RedisServer, redis8, startRedis8 } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { converse, testBesideRedis } from "../support/server-harness.ts";
import { until } from "../support/until.ts";
import {
  claimCommands,
  claimQuestions,
  countCommands,
  counterCommands,
  countQuestions,
  stringCommands,
  stringQuestions,
} from "./recent-commands.ts";
import { compareWithRedis8 } from "./redis-8.ts";
import {
  deletionCommands,
  deletionQuestions,
  fieldCommands,
  fieldQuestions,
  lastIdCommands,
} from "./redis-8-commands.ts";
import { messagesOf } from "./subscribers.ts";

const families = {
  "fields that expire": { makers: fieldCommands, questions: fieldQuestions },
  "XDELEX and XACKDEL": { makers: deletionCommands, questions: deletionQuestions },
  XSETID: { makers: lastIdCommands, questions: deletionQuestions },
  "MSETEX, digests and BITOP": { makers: stringCommands, questions: stringQuestions },
  INCREX: { makers: counterCommands, questions: stringQuestions },
  "AGGREGATE COUNT": { makers: countCommands, questions: countQuestions },
  "XNACK and XREADGROUP CLAIM": { makers: claimCommands, questions: claimQuestions },
};
/** The seeds are fixed, since Redis 8.6.2 itself crashes on some commands. */
const seeds = 8;

describe("commands added since Redis 7.0 have the replies, effects and events of Redis 8.8", redis8, () => {
  let reference: RedisServer;
  let subject: LiveServer;
  before(async () => {
    [reference, subject] = await Promise.all([startRedis8(), LiveServer.start()]);
  });
  after(() => Promise.all([reference[Symbol.asyncDispose](), subject[Symbol.asyncDispose]()]));

  for (const [name, family] of Object.entries(families)) {
    test(name, async () => {
      for (let seed = 1; seed <= seeds; seed++) {
        const difference = await compareWithRedis8(reference.port, subject.port, family, seed);
        if (difference !== undefined) assert.fail(`seed ${seed}\n${difference}`);
      }
    });
  }
});

testBesideRedis(
  {
    "the largest expiry times": [
      "9007199254740991",
      "9223372036854775",
      "9223372036854776",
      "9223372036854775807",
    ].flatMap((time) =>
      ["set a 1 px", "set a 1 pxat", "set a 1 exat", "getex a ex", "pexpire a", "expireat a"].flatMap(
        (start) => ["set a 1", `${start} ${time}`, "persist a"],
      ),
    ),
    "HELLO with repeated or invalid options": [
      "hello 2 auth nobody x auth default x setname a setname b",
      "hello 2 setname c nonsense",
      "client getname",
    ],
    "WAIT and WAITAOF in a script": ["wait 1 0", "wait x 0", "wait 1 x", "wait 1 -1", "waitaof 0 1 0"].map(
      (line) => `eval "return redis.pcall(unpack(ARGV))" 0 ${line}`,
    ),
    "the array metatable of cjson": [
      `eval "local j = cjson.new() return {j.decode_array_with_array_mt(true), j.encode(j.decode('[[],{}]'))}" 0`,
      `eval "return cjson.encode(cjson.decode('[[],{}]'))" 0`,
      ...["1", "false"].map(
        (mark) => `eval "return cjson.encode(setmetatable({1, a = 2}, {__is_cjson_array = ${mark}}))" 0`,
      ),
    ],
  },
  redis8,
);

test("overwritten and type_changed are published as in Redis", redis8, async () => {
  await using theirs = await startRedis8();
  await using ours = await LiveServer.start();
  const writes = [
    ...["set d 1", "set d 1 ex 100", "set d 1 keepttl", "getset d 1", "mset d 1 d 2", "append d 1", "incr d"],
    ...["rename text d", "rename set d", "copy set d replace", "bitop not d text", "sunionstore d set"],
    ...["sunionstore d missing", "zunionstore d 1 set", "sort set store d"],
    `eval "redis.call('restore', 'd', 0, redis.call('dump', 'set'), 'replace')" 0`,
  ];
  const [expected, actual] = await Promise.all(
    [theirs, ours].map(async ({ port }) => {
      using subscriber = await RawClient.connect(port);
      await subscriber.call("config", "set", "notify-keyspace-events", "KAnoc");
      await subscriber.call("subscribe", "__keyspace@0__:d");
      for (const create of ["del d", "set d 1", "sadd d 1", "lpush d 1"])
        for (const write of writes) {
          const label = `publish __keyspace@0__:d "${create}; ${write.replaceAll('"', "")}"`;
          await converse(port, ["flushall", "set text 1", "sadd set 1", create, label, write]);
        }
      return await messagesOf(subscriber);
    }),
  );
  assert.deepEqual(actual, expected);
});

test("a blocked XREADGROUP gets the error of Redis when its stream or group is removed", redis8, async () => {
  await using theirs = await startRedis8();
  await using ours = await LiveServer.start();
  for (const removal of ["del s", "set s text", "xgroup destroy s g", "flushall"]) {
    const [expected, actual] = await Promise.all(
      [theirs, ours].map(async ({ port }) => {
        await converse(port, ["del s", "xgroup create s g $ mkstream"]);
        const read = converse(port, ["xreadgroup group g c block 0 streams s >"]);
        await until(async () => (await converse(port, ["info clients"])).includes("blocked_clients:1"), 0);
        await converse(port, [removal]);
        return read;
      }),
    );
    assert.equal(actual, expected, removal);
  }
});
