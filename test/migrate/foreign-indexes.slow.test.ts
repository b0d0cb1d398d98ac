import assert from "node:assert/strict";
import { after, before, beforeEach, test } from "node:test";
import { BadServer } from "../support/clients/bad-server.ts";
import type { MockReply } from "../support/clients/replies.ts";
import { runKvorum } from "../support/command-line.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

/** Imports from mocks of the search modules of Redis and Valkey, which have no packages. */
let node: LiveServer;
let client: RawClient;

before(async () => {
  node = await LiveServer.start();
  client = await RawClient.connect(node.port);
});
beforeEach(() => client.call("FLUSHALL"));
after(async () => {
  client[Symbol.dispose]();
  await node[Symbol.asyncDispose]();
});

function infoOf(...rest: readonly MockReply[]): MockReply {
  const definition = ["key_type", "HASH", "prefixes", ["book:"], "default_score", "1"];
  const attributes = [["identifier", "tag", "attribute", "tag", "type", "TAG", "SEPARATOR", ","]];
  return ["index_name", "books", "index_definition", definition, "attributes", attributes, ...rest];
}

/**
 * Imports from a server without keys, and returns the exit code and the output. `replies` are found by the command, or by
 * the database and the command. `info` has lines of INFO.
 */
async function imported(replies: Readonly<Record<string, MockReply>>, info = ""): Promise<string> {
  const databases = new WeakMap<object, string>();
  const all: typeof replies = {
    INFO: `# Server\r\nredis_version:8.8.0\r\n${info}\r\n# Keyspace\r\n`,
    SELECT: "+OK",
    SCAN: ["0", []],
    DBSIZE: 0,
    ...replies,
  };
  await using server = await BadServer.start(([name, argument], socket) => {
    if (name === "SELECT") databases.set(socket, argument!);
    if (name === "HELLO") return undefined;
    return all[`${databases.get(socket) ?? 0} ${name}`] ?? all[name!] ?? `-ERR unknown command '${name}'`;
  });
  const options = ["-c", `127.0.0.1:${node.port}`, "--no-users", "--no-functions"];
  const { code, stdout, stderr } = await runKvorum(["import", `redis://${server.address}`, ...options]);
  return `${code} ${stderr.replace(/^warning: .*\n/gm, "")}${stdout}`;
}

const books = { "FT._LIST": ["books"], "FT.INFO": infoOf() };
const otherDatabase = "db3:keys=1,expires=0,avg_ttl=0";

test("indexes are found without the name of a module, and unlisted aliases are mentioned", async () => {
  assert.match(
    await imported(books),
    /^0 copied.*\nsearch indexes created: books\n.*does not list the aliases/,
  );
  assert.deepEqual(await client.call("FT._LIST"), ["books"]);
  assert.doesNotMatch(await imported(books, "valkey_version:9.1.0"), /aliases|synonyms/);
});

test("a refused FT._LIST fails the import unless the source has no indexes", async () => {
  const denied = { "FT._LIST": "-NOPERM no permissions to run the 'FT._LIST' command" };
  const failure = /^1 not copied: the search indexes: allow FT._LIST/;
  assert.match(await imported(denied), failure);
  assert.match(await imported({}, "module:name=searchlight,ver=21020"), failure);
  assert.match(await imported(denied, "search_number_of_indexes:0"), /^0 /);
  assert.match(await imported({ "FT._LIST": "-ERR this command is not available" }), /^0 /);
});

test("an index that is listed but cannot be read is reported", async () => {
  assert.match(
    await imported({ "FT._LIST": ["books"] }),
    /^1 .*index books: it cannot be read in the source/,
  );
});

test("synonyms fail the import, and a refusal to list them is mentioned", async () => {
  assert.match(await imported({ ...books, "FT.SYNDUMP": [] }), /^0 /);
  for (const synonyms of [["novel", ["1"]], new Map([["novel", ["1"]]])])
    assert.match(await imported({ ...books, "FT.SYNDUMP": synonyms }), /^1 .*index books: .*synonyms/);
  assert.match(await imported({ ...books, "FT.SYNDUMP": "-NOPERM denied" }), /^0 .*allow FT.SYNDUMP/s);
});

test("indexes that database 0 does not list are reported", async () => {
  const valkey = { "FT._LIST": [], "3 FT._LIST": ["books"], "FT.INFO": infoOf("state", "ready") };
  assert.match(
    await imported(valkey, `search_number_of_indexes:1\r\n${otherDatabase}`),
    /^1 not copied: the search index books of database 3[^\n]*\ncopied/,
  );
  assert.match(await imported(books, "search_number_of_indexes:3"), /^1 not copied: 2 of the search indexes/);
  // Redis lists the same indexes in every database.
  assert.match(await imported(books, `search_number_of_indexes:1\r\n${otherDatabase}`), /^0 /);
});
