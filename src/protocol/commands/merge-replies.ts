import { assert } from "../../base/assert.ts";
import type { Sharding } from "./sharding.ts";

/** Reads and creates replies of one form: encoded in the server, and decoded in KvClient. */
export interface ReplyForm<R> {
  isNull(reply: R): boolean;
  isArray(reply: R): boolean;
  numberOf(reply: R): number;
  elementsOf(reply: R): readonly R[];
  integer(value: number): R;
  array(elements: readonly R[]): R;
  concatenate(arrays: readonly R[]): R;
}

/** Merges the successful replies of several shards by a command's response policy. `random` returns a uint32. */
export function mergeReplies<R>(
  form: ReplyForm<R>,
  { response, special }: Sharding,
  replies: readonly R[],
  random: () => number = () => 0,
): R {
  if (response === undefined) return form.concatenate(replies);
  switch (response) {
    case "all_succeeded":
    case "one_succeeded":
      return replies[0]!;
    case "agg_sum":
      return form.integer(replies.reduce((sum, reply) => sum + form.numberOf(reply), 0));
    case "agg_min":
    case "agg_logical_and":
      return minimum(form, replies);
    case "special": {
      assert(special === "random", "a special policy that is merged has a rule");
      const found = replies.filter((reply) => !form.isNull(reply));
      return found[random() % found.length] ?? replies[0]!;
    }
  }
}

/** One shard's reply to a "multi_shard" command, and the indexes of the keys that it was sent. */
export interface KeyedReply<R> {
  readonly indexes: readonly number[];
  readonly reply: R;
}

/** Merges the replies to a command that was divided by keys. Values are returned in the order of their keys. */
export function mergeByKeys<R>(form: ReplyForm<R>, sharding: Sharding, parts: readonly KeyedReply<R>[]): R {
  const replies = parts.map(({ reply }) => reply);
  if (sharding.response !== undefined) return mergeReplies(form, sharding, replies);
  const values = new Array<R>(parts.reduce((count, { indexes }) => count + indexes.length, 0));
  for (const { indexes, reply } of parts)
    for (const [i, value] of form.elementsOf(reply).entries()) values[indexes[i]!] = value;
  return form.array(values);
}

/** Returns the lowest of integer replies, or for arrays of integers the lowest at each position. */
function minimum<R>(form: ReplyForm<R>, replies: readonly R[]): R {
  if (!form.isArray(replies[0]!)) return form.integer(Math.min(...replies.map(form.numberOf)));
  const arrays = replies.map(form.elementsOf);
  const columns = arrays[0]!.map((_, at) => arrays.map((elements) => elements[at]!));
  return form.array(columns.map((column) => minimum(form, column)));
}
