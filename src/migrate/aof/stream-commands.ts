import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { contentIid } from "../../rdb/idempotency.ts";

type Words = readonly Buffer[];

/**
 * Executes an XADD or XTRIM of an AOF. Redis logs them in forms that it accepts only while it loads that file: an exact
 * trim with LIMIT, and IDMP with the ID of the new entry.
 */
export function replayStreamCommand(logged: Words, execute: (words: Words) => Reply): Reply {
  const words = logged.slice(0, 2);
  let name: Words | undefined;
  let at = 2;
  for (let count = optionLength(logged, at); count > 0; at += count, count = optionLength(logged, at)) {
    const option = logged.slice(at, at + count);
    if (/^idmp/i.test(String(option[0]))) name = option.slice(1);
    else if (!/^limit$/i.test(String(option[0]))) words.push(...option);
  }
  const [id, ...texts] = logged.slice(at);
  if (name === undefined || id === undefined) return execute(words.concat(logged.slice(at)));
  // A duplicate is logged too, with `*` or with the ID of the original entry.
  if (String(id) === "*") return null;
  const reply = execute(words.concat(id, texts));
  if (reply instanceof ReplyError) return reply.message.includes("equal or smaller") ? null : reply;
  const record = [Buffer.from("XIDMPRECORD"), logged[1]!, name[0]!, name[1] ?? contentIid(texts), id];
  // This fails only if the command has trimmed its own entry.
  execute(record);
  return reply;
}

/** Returns the number of words of the option at `at`, or 0 if there is none. */
function optionLength(words: Words, at: number): number {
  const option = words[at]?.toString("latin1", 0, 16).toUpperCase() ?? "";
  if (option === "MAXLEN" || option === "MINID") return /^[=~]$/.test(String(words[at + 1])) ? 3 : 2;
  if (option === "IDMP") return 3;
  if (option === "IDMPAUTO" || option === "LIMIT") return 2;
  return ["NOMKSTREAM", "KEEPREF", "DELREF", "ACKED"].includes(option) ? 1 : 0;
}
