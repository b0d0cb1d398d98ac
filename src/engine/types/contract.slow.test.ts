import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Chance } from "../../../test/support/chance.ts";
import { EngineClient, newestClient, type Word } from "../../../test/support/engine/harness.ts";
import { loadedCopy, startSnapshot } from "../../../test/support/engine/snapshot-chunks.ts";
import { finishDump, withDumpFooter } from "../../rdb/dump.ts";
import { Output } from "../../rdb/output.ts";
import { RdbReader } from "../../rdb/read-file.ts";
import { RdbWriter } from "../../rdb/write-file.ts";
import { ValueWriter } from "../../rdb/write-value.ts";
import { ShardExport } from "../snapshot/merge/export.ts";
import { importBatch } from "../snapshot/merge/import.ts";
import { RdbExport } from "../snapshot/rdb/export.ts";
import { dumpKey } from "../snapshot/rdb/key-dump.ts";
import { valueDigest } from "../snapshot/redis-digest.ts";
import { stateHash } from "../snapshot/state-hash.ts";
import { ChangeReader, type KeyChange } from "../state/history/change-reader.ts";
import { isTree, type Kind, kindOf, kinds } from "../storage/trees/head.ts";
import { hasText, typesByKind } from "./index.ts";

/** A command without its key, which is always the first argument. */
type Call = readonly [name: string, ...rest: Word[]];

interface Samples {
  /** The expected reply to TYPE. */
  readonly name: string;
  /** Commands that each create a value, by its size. Together they use every storage form of the type. */
  readonly values: Readonly<Record<string, readonly [encoding: string, create: Call]>>;
  /** Replies with the whole value. */
  readonly read: Call;
  /** Changes any of the values, in place if the type can. */
  readonly change: Call;
}

const many = Array.from({ length: 1_000 }, (_, i) => `element ${i}`);
/** Long enough for a buffer of its own, and to be encoded in parts. */
const long = new Chance(1).bytes(600_000).toString("hex");

const exceedsTimeLimit = "while true do string.rep('x', 1e6) end";

const samples: Readonly<Record<Kind, Samples>> = {
  [kinds.string]: {
    name: "string",
    values: { small: ["embstr", ["SET", "abc"]], large: ["raw", ["SET", long]] },
    read: ["GET"],
    change: ["SETRANGE", 0, "x"],
  },
  [kinds.chunked]: {
    name: "string",
    values: { chunked: ["raw", ["SETBIT", 9_000_000, 1]] },
    read: ["GET"],
    change: ["SETRANGE", 0, "x"],
  },
  [kinds.list]: {
    name: "list",
    values: { small: ["listpack", ["RPUSH", "a", "b"]], large: ["quicklist", ["RPUSH", ...many]] },
    read: ["LRANGE", 0, -1],
    change: ["LSET", 0, "x"],
  },
  [kinds.set]: {
    name: "set",
    values: { small: ["intset", ["SADD", 1, 2]], large: ["hashtable", ["SADD", ...many]] },
    read: ["SMEMBERS"],
    change: ["SADD", "x"],
  },
  [kinds.hash]: {
    name: "hash",
    values: {
      small: ["listpack", ["HSET", "a", 1]],
      expiring: ["listpackex", ["HSETEX", "EX", 900, "FIELDS", 1, "a", 1]],
      large: ["hashtable", ["HSET", ...many.flatMap((field) => [field, 1])]],
    },
    read: ["HGETALL"],
    change: ["HSET", "a", 2],
  },
  [kinds.zset]: {
    name: "zset",
    values: {
      small: ["listpack", ["ZADD", 1, "a"]],
      large: ["skiplist", ["ZADD", ...many.flatMap((member, i) => [i / 2, member])]],
    },
    read: ["ZRANGE", 0, -1, "WITHSCORES"],
    change: ["ZINCRBY", 1, "a"],
  },
  [kinds.stream]: {
    name: "stream",
    values: { small: ["stream", ["XADD", "1-1", "a", 1]] },
    read: ["XRANGE", "-", "+"],
    change: ["XADD", "2-1", "a", 2],
  },
  [kinds.json]: {
    name: "ReJSON-RL",
    values: {
      small: ["raw", ["JSON.SET", "$", '{"n":1,"a":[2.0,9007199254740993,"\\u0001é",null]}']],
      large: ["raw", ["JSON.SET", "$", JSON.stringify({ n: 1, long, many })]],
    },
    read: ["JSON.GET"],
    change: ["JSON.NUMINCRBY", "$.n", 1],
  },
  [kinds.bloom]: {
    name: "MBbloom--",
    values: {
      small: ["raw", ["BF.ADD", "a"]],
      layered: ["raw", ["BF.MADD", ...many]],
      large: ["raw", ["BF.INSERT", "CAPACITY", 1_000_000, "ITEMS", ...many]],
    },
    read: ["BF.SCANDUMP", 0],
    change: ["BF.ADD", "x"],
  },
};

function at(key: string, [name, ...rest]: Call): Word[] {
  return [name, key, ...rest];
}

function handleOf({ engine, db }: EngineClient, key: string): number {
  return engine.keyspaces[db]!.peek(Buffer.from(key), 0, key.length);
}

/** Exports the only key to an RDB file while `write` runs, and returns the value in that file as a DUMP payload. */
function exported({ engine }: EngineClient, write: () => void): Buffer {
  const source = new RdbExport(engine, () => Number.POSITIVE_INFINITY);
  write();
  const [file, out] = [new RdbWriter(source.version), new Output()];
  const ignored = { aux() {}, key() {}, library() {}, skipped() {} };
  const reader = new RdbReader(Object.assign(new ValueWriter(out, source.version), ignored));
  reader.add(file.take());
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next())
    reader.add(file.passThrough(chunk));
  reader.add(file.end());
  reader.end();
  source.close();
  return finishDump(out, source.version);
}

for (const kind of Object.values(kinds)) {
  const { name, values, read, change } = samples[kind];

  /** Returns a client whose key "k" has the value that `create` makes. */
  const clientWith = (create: Call): EngineClient => {
    const c = newestClient();
    assert.doesNotMatch(c.run(...at("k", create)), /^-/);
    return c;
  };
  /** Describes the value of a key by its type, its digest and its own read command. */
  const contents = (c: EngineClient, key: string): string[] => [
    c.run("TYPE", key),
    valueDigest(c.engine.keyspaces[c.db]!, handleOf(c, key)),
    c.run(...at(key, read)),
  ];

  test(`the samples of kind ${kind} (${name}) have that kind, and cover its storage forms`, () => {
    const areTrees = Object.values(values).map(([, create]) => {
      const c = clientWith(create);
      const { arena } = c.engine.keyspaces[0]!;
      assert.equal(kindOf(arena, handleOf(c, "k")), kind);
      return isTree(arena, handleOf(c, "k"));
    });
    const { contiguous, tree } = typesByKind[kind];
    assert.deepEqual([areTrees.includes(false), areTrees.includes(true)], [!!contiguous, !!tree]);
  });

  for (const [size, [encoding, create]] of Object.entries(values))
    describe(`${name}, ${size}`, () => {
      /** Defines a test that starts with the value at the key "k". */
      const check = (title: string, run: (c: EngineClient, original: string[]) => void): void => {
        test(title, () => {
          const c = clientWith(create);
          run(c, contents(c, "k"));
        });
      };

      check("TYPE, SCAN TYPE, OBJECT ENCODING and MEMORY USAGE describe it", (c) => {
        assert.equal(c.run("TYPE", "k"), name);
        assert.equal(c.run("OBJECT", "ENCODING", "k"), `"${encoding}"`);
        assert.ok(Number(c.run("MEMORY", "USAGE", "k")) > (size === "large" ? 10_000 : 20));
        for (const other of Object.values(samples))
          for (const spelling of [other.name.toUpperCase(), other.name.toLowerCase()])
            assert.equal(
              c.run("SCAN", 0, "TYPE", spelling),
              other.name === name ? '["0", ["k"]]' : '["0", []]',
            );
      });

      check("the commands of other types reject it and change nothing", (c) => {
        const hash = stateHash(c.engine);
        for (const other of Object.values(samples).filter((each) => each.name !== name))
          for (const call of [other.read, other.change])
            assert.match(c.run(...at("k", call)), /^-(?:WRONGTYPE|.*wrong Redis type)/, call[0]);
        assert.equal(stateHash(c.engine), hash);
      });

      check("COPY makes an independent copy", (c, original) => {
        assert.equal(c.run("COPY", "k", "copy"), "1");
        c.run(...at("k", change));
        assert.deepEqual(contents(c, "copy"), original);
        for (const i of [1, 2]) assert.notEqual(contents(c, "k")[i], original[i]);
      });

      check("RENAME and MOVE keep the value and its TTL, and RENAME replaces any type", (c, original) => {
        c.run("PEXPIRE", "k", 100);
        for (const other of Object.values(samples)) {
          c.run(...at("other", Object.values(other.values)[0]![1]));
          assert.deepEqual([c.run("RENAME", "k", "other"), c.run("RENAME", "other", "k")], ["OK", "OK"]);
        }
        assert.deepEqual([c.run("MOVE", "k", 1), c.run("DBSIZE")], ["1", "0"]);
        c.db = 1;
        assert.deepEqual([c.run("PTTL", "k"), c.run("PERSIST", "k")], ["100", "1"]);
        assert.deepEqual(contents(c, "k"), original);
      });

      check("a change keeps the TTL, and the key expires", (c) => {
        c.run("PEXPIRE", "k", 100);
        c.run(...at("k", change));
        c.now += 99;
        assert.equal(c.run("TYPE", "k"), name);
        c.now += 1;
        assert.equal(c.run("TYPE", "k"), "none");
        c.engine.advance(c.now, 10);
        assert.equal(c.engine.keyspaces[0]!.records, 0);
      });

      check("a rollback restores it after a change, a replacement or a deletion", (c, original) => {
        c.run("KVORUM", "SCRIPTTIME", 20);
        const hash = stateHash(c.engine);
        for (const call of [change, ["SET", "x"], ["DEL"]] satisfies Call[]) {
          const [reply] = c.transaction(at("k", call), ["EVAL", exceedsTimeLimit, 0]);
          assert.doesNotMatch(reply!, /^-/);
          assert.deepEqual([contents(c, "k"), stateHash(c.engine)], [original, hash]);
        }
      });

      check("a snapshot has the value from its start", (c, original) => {
        const advance = startSnapshot(c.engine, (copy) => assert.deepEqual(contents(copy, "k"), original));
        c.run(...at("k", change));
        while (advance(1)) c.run("DEL", "k");
      });

      check("the state hash depends on the value", (c) => {
        const [same, changed] = [clientWith(create), clientWith(create)];
        assert.equal(stateHash(same.engine), stateHash(c.engine));
        // Both get one more revision, so only their values differ.
        c.transaction(["RENAME", "k", "renamed"]);
        changed.transaction(at("k", change), ["RENAME", "k", "renamed"]);
        assert.equal(changed.engine.revision, c.engine.revision);
        assert.notEqual(stateHash(changed.engine), stateHash(c.engine));
      });

      check("RESTORE recreates it from DUMP, also over another value", (c, original) => {
        const payload = c.reply("DUMP", "k") as Buffer;
        c.run("SADD", "copy", ...many);
        assert.equal(c.run("RESTORE", "copy", 100, payload, "REPLACE"), "OK");
        assert.deepEqual([c.run("PTTL", "copy"), c.run("PERSIST", "copy")], ["100", "1"]);
        assert.deepEqual(contents(c, "copy"), original);
      });

      check("an RDB export and a dump for MIGRATE have the value from their start", (c, original) => {
        const dump = dumpKey(c.engine, 0, Buffer.from("k"))!;
        const fromFile = exported(c, () => c.run(...at("k", change)));
        for (const payload of [fromFile, Buffer.concat([...withDumpFooter(dump.chunks(), dump.version)])]) {
          assert.equal(c.run("RESTORE", "copy", 0, payload, "REPLACE"), "OK");
          assert.deepEqual(contents(c, "copy"), original);
        }
        dump.close();
      });

      check("a merge of shards copies it", (c, original) => {
        const [source, target] = [new ShardExport(c.engine, 0), newestClient()];
        for (const batch of source.round(false)) assert.ok(importBatch(target.engine, batch));
        source.close();
        assert.deepEqual(contents(target, "k"), original);
      });

      check("the history has its type, and its text if it has one, also after a snapshot", (c) => {
        const shown = (): unknown[] => [name, hasText(name) ? c.reply(...at("k", read)) : Buffer.alloc(0)];
        c.run("ETCD", "KEEP", "");
        const before = shown();
        c.run(...at("k", change));
        for (const { engine } of [c, new EngineClient(loadedCopy(c.engine))]) {
          const [{ previous, state }] = new ChangeReader(engine).read(0, c.engine.revision, 1, () => true)
            .changes as [KeyChange];
          assert.deepEqual(
            [previous, state].map((each) => [each?.type, each?.value]),
            [before, shown()],
          );
        }
      });
    });
}
