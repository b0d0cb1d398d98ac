import { isDeepStrictEqual } from "node:util";
import { Meter } from "../../../src/base/meter.ts";
import { withoutPauses } from "../../../src/engine/executor/long/budget.ts";
import type { Reply } from "../../../src/protocol/reply.ts";
import { ReplyWriter } from "../../../src/protocol/reply-writer.ts";
import type { Request } from "../../../src/search/query.ts";
import { writeResults } from "../../../src/search/replies/results.ts";
import { parseRequest } from "../../../src/search/syntax/request.ts";
import { decode, show } from "../engine/harness.ts";
import { compareMatches, isSameScore, type Match, PlainEvaluation } from "./plain-evaluation.ts";
import type { Words } from "./random-documents.ts";
import type { ReadPoint } from "./read-point.ts";

interface Page {
  readonly total: number;
  readonly hits: readonly {
    readonly key: string;
    /** NaN without WITHSCORES. */
    readonly score: number;
    readonly attributes: Reply | undefined;
  }[];
}

/** Describes how the result of FT.SEARCH differs from the plain evaluation, or returns "" if it does not. */
export function differenceOf({ revision, index, documents }: ReadPoint, words: Words, reply: Reply): string {
  const request = parseRequest(words.slice(2), index.schema);
  const matches = new PlainEvaluation(index.schema, documents).matches(request);
  const problem = problemOf(request, matches, reply);
  if (problem === "") return "";
  const all = matches.map(
    ({ stored, score }) => `${stored.key} (revision ${stored.revision}, score ${score})`,
  );
  return [
    `${problem} at revision ${revision}.`,
    `  index: ${index.words.join(" ")}`,
    `  query: ${JSON.stringify(words)}`,
    `  reply: ${show(reply).slice(0, 1_000)}`,
    `  matches: ${all.join(", ").slice(0, 1_000)}`,
  ].join("\n");
}

function problemOf(request: Request, matches: readonly Match[], reply: Reply): string {
  if (!Array.isArray(reply) && !(reply instanceof Map)) return "The reply is no result";
  const { offset, limit, withScores } = request;
  const { total, hits } = pageOf(request, reply);
  if (total !== matches.length) return `The total is not ${matches.length}`;
  if (hits.length !== matches.slice(offset, offset + limit).length) return "The page has the wrong length";
  const found = hits.flatMap(({ key }) => matches.filter(({ stored }) => stored.key === key));
  if (new Set(found).size < hits.length) return "A key does not match, or is repeated";
  const expected = pageOf(request, replyOf(request, found, reply instanceof Map ? 3 : 2)).hits;
  for (const [at, match] of found.entries()) {
    const { key, score, attributes } = hits[at]!;
    const orders = matches.map((other) => compareMatches(request, other, match));
    const first = orders.filter((order) => order < 0).length;
    const end = orders.filter((order) => order <= 0).length;
    const isInverted = found.slice(0, at).some((earlier) => compareMatches(request, earlier, match) > 0);
    if (offset + at < first || offset + at >= end || isInverted) return `${key} has the wrong position`;
    if (withScores && !isSameScore(score, match.score)) return `${key} has the wrong score`;
    if (!isDeepStrictEqual(attributes, expected[at]!.attributes))
      return `The attributes of ${key} are not ${show(expected[at]!.attributes ?? null)}`;
  }
  return "";
}

function replyOf(request: Request, matches: readonly Match[], protocol: number): Reply {
  const out = new ReplyWriter();
  out.protocol = protocol;
  const hits = matches.map(({ stored: { key }, score, distances }, id) => ({ id, key, score, distances }));
  const open = (id: number) => matches[id]!.stored.document;
  const pace = { meter: new Meter(), isDue: () => false };
  withoutPauses(writeResults(out, request, { total: 0, hits }, open, pace));
  return decode(out)[0]!;
}

function pageOf({ withScores, returned }: Request, reply: Reply): Page {
  if (reply instanceof Map) {
    const hits = (get(reply, "results") as Reply[]).map((hit) => ({
      key: textOf(get(hit, "id")),
      score: Number(get(hit, "score")),
      attributes: get(hit, "extra_attributes"),
    }));
    return { total: Number(get(reply, "total_results")), hits };
  }
  const [total, ...rest] = reply as Reply[];
  const hits: Page["hits"][number][] = [];
  while (rest.length > 0)
    hits.push({
      key: textOf(rest.shift()),
      score: withScores ? Number(textOf(rest.shift())) : Number.NaN,
      attributes: returned?.length === 0 ? undefined : rest.shift(),
    });
  return { total: Number(total), hits };
}

function get(map: Reply, name: string): Reply | undefined {
  return [...(map as Map<Reply, Reply>)].find(([key]) => textOf(key) === name)?.[1];
}

function textOf(reply: Reply | undefined): string {
  return Buffer.isBuffer(reply) ? reply.toString("latin1") : String(reply);
}
