import { limits } from "../../../base/limits.ts";
import { unsupported } from "../../../search/errors.ts";
import { shown } from "../../../search/syntax/errors.ts";
import { affixBytesMin } from "../../../search/syntax/terms.ts";
import { stemmedBytesMin } from "../../../search/text/stem.ts";
import type { Execution } from "../../executor/execution.ts";

/** A pattern selects any number of terms, and an index has fewer than this. */
const expansionsMax = 2 ** 32 - 1;

/** The settings of Redis that describe kvorum too. */
function settings(): Readonly<Record<string, number | string>> {
  return {
    MINPREFIX: affixBytesMin,
    MINSTEMLEN: stemmedBytesMin,
    MAXSEARCHRESULTS: limits.searchResultsMax,
    MAXEXPANSIONS: expansionsMax,
    MAXPREFIXEXPANSIONS: expansionsMax,
    TIMEOUT: 0,
    ON_TIMEOUT: "fail",
    DEFAULT_SCORER: "BM25STD",
    CURSOR_MAX_IDLE: limits.cursorIdleMsMax,
    DEFAULT_DIALECT: 1,
  };
}

/** Executes FT.CONFIG. As in Redis, the argument is one name or `*`, and an unknown name has an empty reply. */
export function config({ args, out }: Execution): void {
  if (!args.is(1, "get")) {
    out.error(unsupported(`FT.CONFIG ${shown(args.text(1))}`, "search has no settings to change").message);
    return;
  }
  const wanted = args.text(2).toUpperCase();
  const found = Object.entries(settings()).filter(([name]) => wanted === "*" || wanted === name);
  if (out.protocol === 2) out.array(found.length);
  else out.map(found.length);
  for (const [name, value] of found) {
    if (out.protocol === 2) out.array(2);
    out.simple(name);
    out.bulkText(String(value));
  }
}
