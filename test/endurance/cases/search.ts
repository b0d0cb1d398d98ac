import assert from "node:assert/strict";
import { type Clients, type Command, succeed, times, untilRefused } from "../clients.ts";
import type { Case } from "../endure.ts";

function create(name: string): Command {
  return ["FT.CREATE", name, "PREFIX", 1, `${name}:`, ..."SCHEMA text TEXT tag TAG n NUMERIC".split(" ")];
}

/** Writes a document whose words and tag no other has. */
function write(index: string, id: string, words: number): Command {
  const text = times(words, (i) => `w${id}x${i}ing`).join(" ");
  return ["HSET", `${index}:${id}`, "text", text, "tag", id, "n", id.length];
}

async function staySearching(clients: Clients) {
  const client = await clients.redis(create("own"), write("own", "a", 1), create("shared"));
  return async () => assert.deepEqual(await client.call("FT.SEARCH", "own", "*", "NOCONTENT"), [1, "own:a"]);
}

/** Fills the cluster with indexes. Each short-lived client creates, uses and drops one. */
function definitions(name: string, limits: NonNullable<Case["limits"]>): Case {
  return {
    name,
    limits,
    stay: staySearching,
    async fill(clients) {
      const { length } = await untilRefused(await clients.redis(), /^-TOO_LARGE/, (i) => create(`all${i}`));
      return {
        amount: length / 10,
        release: (operator) => operator.redis(...times(length, (i) => ["FT.DROPINDEX", `all${i}`])),
      };
    },
    async visit(clients) {
      const index = `index${clients.id}`;
      const search = ["FT.SEARCH", index, "wa*"];
      await clients.redis(create(index), write(index, "a", 5), search, ["FT.DROPINDEX", index, "DD"]);
      return 1;
    },
  };
}

/** Fills the cluster with aliases. Each short-lived client adds and removes one. */
const aliases: Case = {
  name: "aliases of search indexes",
  limits: { searchAliasesMax: 500 },
  stay: staySearching,
  async fill(clients) {
    const client = await clients.redis(create("aliased"));
    const { length } = await untilRefused(client, /^-TOO_LARGE/, (i) => [
      "FT.ALIASADD",
      `all${i}`,
      "aliased",
    ]);
    return { amount: length / 10, release: (operator) => operator.redis(["FT.DROPINDEX", "aliased"]) };
  },
  async visit(clients) {
    const alias = `alias${clients.id}`;
    await clients.redis(["FT.ALIASADD", alias, "shared"], ["FT.SEARCH", alias, "*"], ["FT.ALIASDEL", alias]);
    return 1;
  },
};

const documents: Case = {
  name: "search documents with ever new words",
  args: ["--maxmemory-scope", "data", "--maxmemory", "12mb"],
  limits: { indexMarkBytesMax: 65_536 },
  stay: staySearching,
  async fill(clients) {
    const client = await clients.redis();
    const { length } = await untilRefused(client, /^-OOM/, (i) => write("shared", `${clients.id}a${i}`, 20));
    assert.deepEqual(await client.call("FT.SEARCH", "shared", "*", "LIMIT", 0, 0), [length]);
    return {
      amount: length,
      async release(operator) {
        const other = await operator.redis();
        const keys = (await other.call("KEYS", "shared:*")) as string[];
        await succeed(other, [["DEL", ...keys]]);
        // This transaction leaves too many marks, so the indexes are built again.
        const key = `shared:${"k".repeat(1_000)}`;
        await succeed(other, [
          ["MULTI"],
          ...times(200, (i) => ["HSET", key, "n", i]),
          ["DEL", key],
          ["EXEC"],
        ]);
      },
    };
  },
  async visit(clients) {
    const writes = times(10, (i) => write("shared", `${clients.id}b${i}`, 20));
    const search = ["FT.SEARCH", "shared", `w${clients.id}b*`];
    await clients.redis(...writes, search, ["DEL", ...writes.map((words) => words[1]!)]);
    return writes.length;
  },
};

/** Fills a member with cursors that nobody reads. Each short-lived client reads one to its end. */
function cursors(name: string, limits: NonNullable<Case["limits"]>): Case {
  const open: Command = ["FT.AGGREGATE", "shared", "*", "LOAD", "*", "WITHCURSOR", "COUNT", 1];
  const documents = times(2, (i) => write("shared", `cursor${i}`, 100));
  return {
    name,
    limits,
    stay: staySearching,
    async fill(clients) {
      const replies = await untilRefused(await clients.redis(...documents), /^-TOO_LARGE/, () => open);
      const ids = replies.map((reply) => (reply as [unknown, number])[1]);
      return {
        amount: ids.length,
        bytes: ids.length * 4_000,
        release: (operator) => operator.redis(...ids.map((id) => ["FT.CURSOR", "DEL", "shared", id])),
      };
    },
    async visit(clients) {
      const client = await clients.redis(...documents);
      const [, id] = (await client.call(...open)) as [unknown, number];
      await succeed(client, [["FT.CURSOR", "READ", "shared", id]]);
      return 1;
    },
  };
}

export const searchCases: Case[] = [
  definitions("search indexes", { searchIndexesMax: 1_000 }),
  definitions("search definitions", { searchDefinitionsHeapBytesMax: 2_000_000 }),
  aliases,
  documents,
  cursors("search cursors", { cursorsMax: 500 }),
  cursors("rows of search cursors", { cursorBytesMax: 2_000_000 }),
];
