import assert from "node:assert/strict";
import { Redis } from "ioredis";
import { testSize } from "../support/test-size.ts";
import { kvClient, socketErrors, type Use } from "./uses.ts";

/** Enough that a build takes many rounds of the workers. */
const articles = testSize(2_000, 50_000);
const wordsPerArticle = 250;
const touchedPerRound = articles / 10;

type Call = (...words: [string, ...(string | number)[]]) => Promise<unknown>;

/** An application that searches an index in the cache, through a client of each member and through one of the cluster. */
export const search: Use = {
  database: 0,
  rules: "+@all -@dangerous +info ~article:*",
  async open(access) {
    const { redis, ca, username, password, onError } = access;
    const options = { username, password, tls: { ca }, maxRetriesPerRequest: null };
    const direct = redis.map((address) => new Redis(`redis://${address}`, options));
    for (const client of direct)
      client.on("error", (error) => socketErrors.test(error.message) || onError(error));
    const client = kvClient(access, 0);
    const call: Call = (...words) => client.call(...words);
    await call("FT.CREATE", "articles", "PREFIX", 1, "article:", "SCHEMA", "body", "TEXT");
    for (let from = 0; from < articles; from += touchedPerRound)
      await Promise.all(keysFrom(from).map((key, i) => call("HSET", key, "body", textOf(from + i))));
    // The index must not shrink, although the cache evicts keys.
    const touch = async (round: number): Promise<void> =>
      void (await call("TOUCH", ...keysFrom((round * touchedPerRound) % articles)));
    const calls = [call, ...direct.map((one) => one.call.bind(one) as Call)];
    return {
      workers: [touch, ...calls.map((each, n) => (round: number) => query(each, n, round))],
      close: () => [client.destroy(), ...direct.map((one) => one.disconnect())],
    };
  },
};

async function query(call: Call, worker: number, round: number): Promise<void> {
  // A query would wait for a build, but FT.INFO reports it.
  const info = fieldsOf(await call("FT.INFO", "articles"));
  assert.equal(Number(info.get("indexing")), 0, "a member serves during a build");
  assert.ok(Number(info.get("num_docs")) > articles / 2, "the index was evicted");
  const word = `worker${worker}round${round}`;
  const key = `article:new${worker}`;
  await call("HSET", key, "body", word);
  const found = fieldsOf(await call("FT.SEARCH", "articles", word)).get("total_results");
  // If the member restarts between the write and the query, the cache may evict the article meanwhile.
  if (found !== 1) assert.deepEqual([found, await call("EXISTS", key)], [0, 0], "a query missed a write");
}

/** Returns the fields of a RESP3 map, which ioredis flattens. */
function fieldsOf(reply: unknown): Map<unknown, unknown> {
  if (!Array.isArray(reply)) return reply as Map<unknown, unknown>;
  return new Map(reply.flatMap((name, i) => (i % 2 === 0 ? [[name, reply[i + 1]]] : [])));
}

function keysFrom(from: number): string[] {
  return Array.from({ length: touchedPerRound }, (_, i) => `article:${from + i}`);
}

function textOf(article: number): string {
  return Array.from({ length: wordsPerArticle }, (_, i) => `w${(article * 31 + i * 977) % 9_973}`).join(" ");
}
