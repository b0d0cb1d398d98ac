import { limits } from "../../base/limits.ts";
import { tooManyRequests } from "../calls/status.ts";
import { forEachToken } from "../messages/json-tokens.ts";

/**
 * Splits a text into the JSON values that stand in it one behind the other, as clients send them to a method that takes many. What
 * is no JSON comes back as it is, for the parser to refuse. Throws EtcdError if there are more values than a call may have watches.
 */
export function valuesIn(text: string): string[] {
  const values: string[] = [];
  let depth = 0;
  let from = 0;
  forEachToken(text, (token, index) => {
    if (!"{}[]".includes(token)) return;
    depth += token === "{" || token === "[" ? 1 : -1;
    if (depth !== 0) return;
    values.push(text.slice(from, index + 1));
    from = index + 1;
    if (values.length > limits.etcdWatchesMax) throw tooManyRequests;
  });
  const rest = text.slice(from);
  return values.length > 0 && rest.trim() === "" ? values : [...values, rest];
}
