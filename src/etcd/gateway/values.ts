import { limits } from "../../base/limits.ts";
import { tooManyRequests } from "../calls/status.ts";
import { forEachToken } from "../messages/json-tokens.ts";

/**
 * Splits concatenated JSON values, as clients send them to a streaming method. Invalid JSON is returned
 * unchanged for the parser to reject. Throws `EtcdError` if there are more values than
 * `limits.etcdWatchesMax`.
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
