import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { replyFieldsOf } from "../../src/migrate/pages.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { encodeIndex, indexField, omittedField } from "../../src/rdb/file.ts";
import { RdbWriter } from "../../src/rdb/write-file.ts";
import { runKvorum } from "../support/command-line.ts";
import { requireProgram } from "../support/programs.ts";
import { redis, redis8, startRedis, startRedisFrom, valkey9 } from "../support/redis-server.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";
import { Following, Store } from "./following.ts";

/** A kvorum node with a client. */
class Node extends Store {
  readonly process: SpawnedNode;

  private constructor(process: SpawnedNode) {
    super(process);
    this.process = process;
  }

  static async start(...lines: readonly string[]): Promise<Node> {
    const node = new Node(await SpawnedNode.start("--redis-mode", "standalone"));
    await node.run(...lines);
    return node;
  }

  async indexNames(): Promise<string> {
    return [...((await this.call("FT._LIST")) as Iterable<unknown>)].map(String).sort().join();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this[Symbol.dispose]();
    await this.process[Symbol.asyncDispose]();
  }
}

/** Returns the exit code and the output of an import. */
async function imported(source: string, { address }: Store, ...options: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runKvorum(["import", source, "-c", address, ...options]);
  return `${code} ${stderr}${stdout}`;
}

const books = "FT.CREATE books PREFIX 1 book: SCHEMA title TEXT";
const book = "HSET book:1 title dune";

test("an import copies every option of a definition, and a verification compares them", async () => {
  const definitions = [
    "h\xff PREFIX 2 a: \xfe\r\n SCORE 0.25 STOPWORDS 2 der \xc3\xbcber SCHEMA t AS \xfd TEXT WEIGHT 0.1 NOSTEM WITHSUFFIXTRIE INDEXEMPTY SORTABLE UNF" +
      " g TAG SEPARATOR ; CASESENSITIVE INDEXMISSING SORTABLE flags TAG n NUMERIC SORTABLE NOINDEX" +
      " p GEO v VECTOR HNSW 10 TYPE FLOAT32 DIM 2 DISTANCE_METRIC IP M 4 EF_CONSTRUCTION 9 INDEXMISSING",
    'j ON JSON STOPWORDS 0 SCHEMA $["a"][*] AS a TAG $.v VECTOR FLAT 6 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2',
  ];
  await using source = await Node.start(
    ...definitions.map((words) => `FT.CREATE ${words}`),
    'JSON.SET k $ {"a":["x"]}',
  );
  await using target = await Node.start();
  const url = `redis://${source.address}`;
  assert.match(await imported(url, target, "--verify"), /^1 .*index j: it is missing in the cluster/s);
  assert.match(await imported(`${url}/1`, target), /^0 /);
  assert.equal(await target.indexNames(), "");

  assert.match(await imported(url, target), /^0 copied 1 key.*\nsearch indexes created: h.+, j\n$/);
  for (const name of ["h\xff", "j"]) {
    const describe = async (node: Node): Promise<unknown> => {
      const { index_definition, attributes, stopwords_list, num_docs } = replyFieldsOf(
        await node.call(`FT.INFO ${name}`),
      );
      return { index_definition, attributes, stopwords_list, num_docs };
    };
    assert.deepEqual(await describe(target), await describe(source));
  }
  assert.equal(await imported(url, target, "--verify"), "0 1 key is the same\n");
  assert.match(await imported(url, target, "--json"), /^0 .*"indexes":\[\]/);
});

test("an index of the destination is never replaced, and a difference fails the import", async () => {
  await using source = await Node.start(books, book, "FT.CREATE new SCHEMA a TAG");
  await using target = await Node.start(`${books} NOSTEM`, "FT.CREATE own SCHEMA a TAG");
  for (const option of ["--delete", "--verify"])
    assert.match(
      await imported(`redis://${source.address}`, target, option),
      /^1 not copied: the search index books: the cluster has another definition[^\n]*\n(?!not copied)/,
    );
  assert.equal(await target.indexNames(), "books,new,own");
});

test("a Redis without the search module cannot be the destination of an index", redis, async () => {
  await using source = await Node.start(books, book);
  await using server = await startRedis();
  using target = new Store(server);
  assert.match(
    await imported(`redis://${source.address}`, target),
    /^1 not copied: the search index books: the destination rejects it \(ERR unknown command/,
  );
});

test("a user who may not read the definitions fails only if there are some", async () => {
  await using source = await Node.start(book, "ACL SETUSER copier on >secret ~* &* +@all -@search");
  await using target = await Node.start();
  const copy = (): Promise<string> =>
    imported(`redis://copier:secret@${source.address}`, target, "--no-users");
  assert.match(await copy(), /^0 /);
  await source.run(books);
  assert.match(await copy(), /^1 not copied: the search indexes: allow FT._LIST and FT.INFO/);
  await source.run("ACL SETUSER copier +ft._list");
  assert.match(await copy(), /^1 not copied: the search index.*NOPERM/);
});

test("--follow copies indexes that are created, replaced or dropped meanwhile", async () => {
  await using source = await Node.start(books, book, "FT.CREATE old SCHEMA a TAG");
  await using target = await Node.start("FT.CREATE own SCHEMA a TAG", "FT.CREATE taken SCHEMA a TAG");
  await using following = new Following(source, target);
  await following.caughtUp();
  assert.equal(await target.indexNames(), "books,old,own,taken");

  await source.run("FT.DROPINDEX old", "FT.CREATE later SCHEMA a TAG", "FT.CREATE taken SCHEMA b TAG");
  await following.running.sees(/not copied: the search index taken: the cluster has another/, "stderr");
  await until(async () => (await target.indexNames()) === "books,later,own,taken", 50);

  await target.run("FT.DROPINDEX taken");
  await source.run("FT.DROPINDEX books", `${books} SORTABLE`);
  await following.finishAndVerify();
  assert.equal(await target.indexNames(), "books,later,own,taken");
});

test("--follow copies aliases and added fields, and leaves the aliases of the destination alone", async () => {
  const vectors = "FT.CREATE vectors SCHEMA v VECTOR FLAT 6 TYPE FLOAT64 DIM 2 DISTANCE_METRIC L2";
  const aliases = ["live", "gone", "kept"].map((alias) => `FT.ALIASADD ${alias} books`);
  await using source = await Node.start(books, book, vectors, "FT.CREATE old SCHEMA a TAG", ...aliases);
  await using target = await Node.start();
  const aliasesOf = async (name: string): Promise<string> =>
    [...((await target.call(`FT.ALIASLIST ${name}`)) as Iterable<unknown>)].join();
  await using following = new Following(source, target);
  await following.caughtUp();
  assert.equal(await aliasesOf("books"), "gone,kept,live");

  await target.run("FT.ALIASADD own vectors");
  await source.run(
    "FT.ALIASUPDATE live vectors",
    "FT.ALIASDEL gone",
    "FT.ALTER books SCHEMA ADD year NUMERIC",
  );
  await source.run("FT.DROPINDEX old", "FT.ALIASADD old books");
  await following.finishAndVerify();
  assert.equal(await target.indexNames(), "books,vectors");
  assert.deepEqual([await aliasesOf("books"), await aliasesOf("vectors")], ["kept,old", "live,own"]);

  await source.run("FT.ALIASUPDATE live books", "FT.CREATE own SCHEMA a TAG");
  assert.match(
    await imported(`redis://${source.address}`, target),
    /^1 .*index own: in the cluster, it is an alias.*alias live: in the cluster, it stands for the index vectors/s,
  );
});

const redisCli = requireProgram("redis-cli");

test("RDB files have the definitions, and Redis and Valkey load them", redisCli, async () => {
  using folder = new TemporaryFolder();
  const [exported, synced] = ["export.rdb", "sync.rdb"].map((name) => join(folder.path, name));
  const odd = 'FT.CREATE h\xff" PREFIX 1 \xfe\r\n\x00 SCHEMA t AS \xfd TAG';
  const library = "#!lua name=lib\nredis.register_function('f',function() end)";
  await using source = await Node.start(
    books,
    odd,
    book,
    "FT.ALTER books SCHEMA ADD n NUMERIC",
    "FT.ALIASADD all books",
  );
  await source.nodes.link(0).ask(["FUNCTION", "LOAD", library]);
  const { stderr } = await runKvorum(["export", exported!, "-c", source.address]);
  assert.match(stderr, /^warning: only kvorum import reads the search indexes/);
  await promisify(execFile)(redisCli.path, ["-p", String(source.process.port), "--rdb", synced!]);
  for (const file of [exported!, synced!]) {
    await using target = await Node.start();
    assert.match(await imported(file, target, "--verify"), /^1 .*index books: it is missing in the cluster/s);
    assert.match(await imported(file, target), /^0 .*libraries loaded: 1\nsearch indexes created: books, h/s);
    assert.match(await imported(`redis://${source.address}`, target, "--verify"), /^0 /);
    assert.match(await imported(file, target, "--verify"), /^0 /);
    await target.run("FT.DROPINDEX all", `${books} NOSTEM`);
    assert.match(await imported(file, target), /^1 not copied: the search index books: .*another definition/);

    for (const { path } of [redis, redis8, valkey9].filter(({ skip }) => !skip)) {
      await using server = await startRedisFrom(path, "--dir", folder.path, "--dbfilename", basename(file));
      using loaded = new Store(server);
      assert.equal(await loaded.call("DBSIZE"), 1);
    }
  }
});

test("the indexes that a file cannot provide are reported", async () => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "file");
  await using target = await Node.start();
  const rdb = (name: string, value: string): Buffer => new RdbWriter(9, { [name]: value }).end();
  const commands = Buffer.concat([books, book].map((line) => encodeRequest(line.split(" "))));
  const saved = { name: "books", words: ["SCHEMA", "title", "TEXT"], aliases: [] };
  for (const [bytes, expected] of [
    [commands, /^1 .*not copied: FT.CREATE books in the AOF/s],
    [
      Buffer.concat([rdb(indexField, encodeIndex(saved)), commands]),
      /^1 .*not copied: the search indexes in /s,
    ],
    [rdb(omittedField, "the search indexes books"), /^1 .*the search indexes books, which the file omits/s],
    [rdb(indexField, "[1"), /^1 .*the definition of a search index is damaged/s],
    [rdb(indexField, JSON.stringify({ ...saved, synonyms: [] })), /^1 .*needs a newer kvorum/s],
  ] as const) {
    writeFileSync(file, bytes);
    assert.match(await imported(file, target), expected);
  }
  assert.equal(await target.indexNames(), "");
});
