import assert from "node:assert/strict";
import { test } from "node:test";
import {
  commandOf,
  decode,
  type EngineClient,
  newestClient,
  show,
} from "../../../../test/support/engine/harness.ts";
import { withLimits } from "../../../../test/support/with-limits.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { encodeArguments } from "../../executor/transaction.ts";
import { stateHash } from "../../snapshot/state-hash.ts";

const small = { elementsAtOnce: 100, elementsPerSlice: 100 };
const noPauses = { elementsAtOnce: 1e6, elementsPerSlice: 1e6 };
const names = Array.from({ length: 2_000 }, (_, i) => `member:${1_000 + i}`);
const fillers: Readonly<Record<string, readonly string[]>> = {
  list: ["RPUSH", "list", ...names.map((name, i) => (i % 3 === 0 ? "again" : name))],
  same: ["RPUSH", "same", ...names.map(() => "always-the-same")],
  set: ["SADD", "set", ...names],
  hash: ["HSET", "hash", ...names.flatMap((name) => [name, "value"])],
  zset: ["ZADD", "zset", ...names.flatMap((name, i) => [`${(i * 7919) % 1_000}`, name])],
  lex: ["ZADD", "lex", ...names.flatMap((name) => ["0", name])],
};

/** Returns a client of a new engine that holds the keys that the command `words` names. */
function filledFor(words: readonly string[]): EngineClient {
  const client = newestClient();
  for (const key of words.filter((word) => word in fillers)) {
    client.run(...fillers[key]!);
    client.run("EXPIRE", key, 100);
  }
  return client;
}

/** Executes a command in small slices, calling `between` before each. */
function inSlices({ engine }: EngineClient, words: readonly string[], between: () => void): string {
  return withLimits(small, () => {
    const out = new ReplyWriter();
    const args = encodeArguments(words.map((word) => Buffer.from(word, "latin1")));
    const slice = engine.executor.execute(commandOf(words), args, 0, out);
    assert.ok(slice !== undefined, "the command continues in slices");
    args.bytes.fill(0);
    let slices = 0;
    for (let isDone = false; !isDone; slices++) {
      between();
      isDone = slice();
    }
    assert.ok(slices >= 3, `${slices} slices`);
    return decode(out).map(show).join();
  });
}

function eventsOf({ engine }: EngineClient): string[] {
  const events: string[] = [];
  engine.changes.listen((changes) =>
    events.push(...changes.map(({ event, key, db }) => `${event} ${key} ${db}`)),
  );
  return events;
}

function assertNoNodeIsLost(client: EngineClient): void {
  for (const db of [0, 1]) {
    client.db = db;
    client.run("DEL", "copy", ...Object.keys(fillers));
    const { nodes } = client.engine.keyspaces[db]!;
    nodes.collectGarbage(Number.POSITIVE_INFINITY);
    assert.deepEqual([nodes.usedBytes, nodes.isPinned], [0, false]);
  }
}

const writes = [
  ...["ZREMRANGEBYRANK zset 1 -1", "ZREMRANGEBYSCORE zset 100 (750", "ZREMRANGEBYLEX lex - [member:2222"],
  ...["ZPOPMIN zset 1234", "ZPOPMAX zset 5000", "ZMPOP 2 absent zset MAX COUNT 1999"],
  ...["LPOP list 1234", "RPOP list 2000", "LMPOP 2 absent list RIGHT COUNT 1999", "LTRIM list 777 -777"],
  ...["LINSERT list AFTER member:2999 new", "LINSERT list BEFORE absent new"],
  ...["LREM list 0 again", "LREM list -300 again", "LREM list 1 absent", "LREM same 0 always-the-same"],
  ...[
    "SPOP set 1234",
    "SPOP set 2000",
    "COPY zset copy",
    "COPY hash set REPLACE",
    "COPY list copy DB 1",
    "MOVE zset 1",
  ],
];

for (const line of writes) {
  test(`a write has the same effect in slices as at once, and is invisible until it completes: ${line}`, () => {
    const words = line.split(" ");
    const [one, other] = [filledFor(words), filledFor(words)];
    const [events, expectedEvents] = [eventsOf(one), eventsOf(other)];
    const [expected] = withLimits(noPauses, () => other.transaction(words));
    const look = (): unknown[] => [
      stateHash(one.engine),
      events.length,
      one.run("ZMSCORE", "zset", ...names.slice(0, 50)),
      one.run("LPOS", "list", "again", "RANK", -2),
    ];
    const before = look();
    assert.equal(
      inSlices(one, words, () => assert.deepEqual(look(), before)),
      expected,
    );
    assert.deepEqual([stateHash(one.engine), events], [stateHash(other.engine), expectedEvents]);
    for (const key of ["zset", "lex", "copy"])
      assert.equal(one.run("ZMSCORE", key, ...names), other.run("ZMSCORE", key, ...names));
    assertNoNodeIsLost(one);
  });
}

for (const key of ["list", "set", "hash", "zset"]) {
  test(`RESTORE builds a large ${key} in slices`, () => {
    const [one, other] = [filledFor([key]), filledFor([key])];
    const payload = one.reply("DUMP", key) as Buffer;
    other.run("RESTORE", key, 5_000, payload, "REPLACE");
    const before = stateHash(one.engine);
    const words = ["RESTORE", key, "5000", payload.toString("latin1"), "REPLACE"];
    assert.equal(
      inSlices(one, words, () => assert.equal(stateHash(one.engine), before)),
      "OK",
    );
    assert.equal(stateHash(one.engine), stateHash(other.engine));
    for (const ask of [
      ["OBJECT", "ENCODING", key],
      ["HMGET", key, ...names],
      ["HEXPIRE", key, 1, "FIELDS", 1, names[0]!],
    ])
      assert.equal(one.run(...ask), other.run(...ask));
    assertNoNodeIsLost(one);
  });
}

const reads = [
  ...["LPOS list member:2999", "LPOS list again RANK -5 COUNT 0 MAXLEN 1500", "SRANDMEMBER set 1234"],
  ...["SRANDMEMBER set 2000", "SRANDMEMBER set -900", "ZRANDMEMBER zset 1999 WITHSCORES"],
  ...["HRANDFIELD hash 1234 WITHVALUES", "HRANDFIELD hash -900"],
];

for (const line of reads) {
  test(`a read in slices returns the collection as it was when the read began: ${line}`, () => {
    const words = line.split(" ");
    const key = words[1]!;
    const client = filledFor(words);
    const expected = withLimits(noPauses, () => filledFor(words).run(...words));
    const reply = inSlices(client, words, () => {
      client.run("DEL", key);
      client.run("RPUSH", key, ...names.slice(0, 900));
    });
    assert.equal(reply, expected);
    assertNoNodeIsLost(client);
  });
}

test("a reply that proves too long in a later slice becomes one error, and nothing is removed", () => {
  for (const line of ["ZMPOP 1 zset MIN COUNT 1500", "LPOP list 1500", "SPOP set 1500"]) {
    const words = line.split(" ");
    const client = filledFor(words);
    const before = stateHash(client.engine);
    const reply = withLimits({ listingBytesMax: 30_000 }, () => inSlices(client, words, () => {}));
    assert.match(reply, /^-TOO_LARGE \w+ would answer more than 30000 bytes, [a-z ]+$/);
    assert.equal(stateHash(client.engine), before);
  }
});

test("an iteration stops and is rolled back when its transaction or script reaches the work limit", () => {
  for (const line of ["ZREMRANGEBYRANK zset 1 -1", "LREM list 0 again", "COPY zset copy"]) {
    const words = line.split(" ");
    const client = filledFor(words);
    const before = stateHash(client.engine);
    withLimits({ ...small, transactionWorkMax: 90_000, transactionWorkMin: 90_000 }, () => {
      assert.match(client.transaction(words)[0]!, /^-TOO_LARGE \w+ takes too long/);
      assert.match(client.run("EVAL", "redis.pcall(unpack(ARGV))", 0, ...words), /^-TOO_LARGE the script/);
    });
    assert.equal(stateHash(client.engine), before);
    assertNoNodeIsLost(client);
  }
});

test("removing all members, or an element near an end, is little work", () => {
  const client = filledFor(["zset", "list"]);
  withLimits({ ...small, transactionWorkMax: 90_000, transactionWorkMin: 90_000 }, () => {
    client.transaction(["ZREMRANGEBYRANK", "zset", 0, -1], ["LREM", "list", -1, "again"]);
    assert.deepEqual([client.run("EXISTS", "zset"), client.run("LLEN", "list")], ["0", "1999"]);
    assert.deepEqual([client.run("LREM", "list", 2, "again"), client.turns], ["2", 1]);
  });
});

test("a long pop has the same reply as a numbered write and as a blocking command", () => {
  const pop = ["1", "list", "LEFT", "COUNT", "1500"];
  const expected = filledFor(pop).run("LMPOP", ...pop);
  withLimits({ ...small, sessionReplyBytesMax: 1_000 }, () => {
    for (const protocol of [2, 3]) {
      const client = Object.assign(filledFor(pop), { protocol });
      const session = client.run("SESSION", "OPEN", 60_000);
      assert.equal(client.run("SESSION", "ID", session, 1, 1, "LMPOP", ...pop), expected);
    }
    assert.equal(filledFor(pop).run("KVORUM", "WAIT", "one", 0, "BLMPOP", 0, ...pop), expected);
  });
});

test("a read-only script gets complete replies from long commands", () => {
  const { engine, now } = filledFor(["list"]);
  const script = "return {redis.call('LPOS', 'list', 'member:2999'), #redis.call('LRANGE', 'list', 0, -1)}";
  const words = ["EVAL_RO", script, "0"];
  const args = encodeArguments(words.map((word) => Buffer.from(word)));
  const out = new ReplyWriter();
  assert.equal(
    withLimits(small, () => engine.executor.read(commandOf(words), args, 0, out, now)),
    true,
  );
  assert.deepEqual(decode(out), [[1_999, 2_000]]);
});

for (const line of ["XRANGE copy - +", "XREVRANGE copy 900 (7", "XRANGE copy 5 + COUNT 600"]) {
  test(`a stream range returns the entries present when it began: ${line}`, () => {
    const client = newestClient();
    for (let id = 1; id <= 950; id++) client.run("XADD", "copy", id, "field", id);
    const words = line.split(" ");
    const expected = client.run(...words);
    let left = 950;
    const change = (): void => {
      left -= 77;
      client.run("XDEL", "copy", left);
      client.run("XADD", "copy", "MAXLEN", left, "*", "other", 1);
      client.run("XRANGE", "copy", "-", "+", "COUNT", 1);
    };
    assert.equal(inSlices(client, words, change), expected);
    assertNoNodeIsLost(client);
  });
}

test("listeners see a long write attributed to its own client, not to one that read in between", () => {
  const words = ["SPOP", "set", "1234"];
  const client = filledFor(words);
  const reader = new ReplyWriter();
  const isOfReader: boolean[] = [];
  client.engine.changes.listen((_, by) => isOfReader.push(by === reader));
  const args = encodeArguments([Buffer.from("GET"), Buffer.from("a")]);
  inSlices(client, words, () => client.engine.executor.read(commandOf(["GET", "a"]), args, 0, reader, 0));
  assert.deepEqual(isOfReader, [false]);
});
