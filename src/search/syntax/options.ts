import { SearchError, unsupported } from "../errors.ts";
import type { Request, Scorer } from "../query.ts";
import type { Schema } from "../schema.ts";
import { countOf, type SearchArguments, unknownOption } from "./arguments.ts";
import { QueryContext } from "./context.ts";
import { badArgument, shown } from "./errors.ts";
import { QueryParser } from "./parser.ts";

const omittedOptions: ReadonlyMap<string, string> = new Map([
  ["INFIELDS", "write @field1|field2:(words) in the query"],
  ["INKEYS", "store the ID in a TAG field, and write @field:{id1|id2} in the query"],
  ["NOSTOPWORDS", "create the index with STOPWORDS 0"],
  ["SLOP", "use a phrase in double quotes"],
  ["INORDER", "use a phrase in double quotes"],
  ["TIMEOUT", "remove it, because a query is limited by its work instead of time"],
  ..."HIGHLIGHT SUMMARIZE EXPANDER EXPLAINSCORE PAYLOAD WITHPAYLOADS WITHOUTCOUNT WITHCURSOR FORMAT"
    .split(" ")
    .map((option) => [option, "remove it"] as const),
]);

/** The options that FT.SEARCH and FT.AGGREGATE share. */
export class QueryOptions {
  readonly #parameters = new Map<string, string>();
  #dialect: 1 | 2 = 1;
  #isVerbatim = false;
  #scorer: Scorer = "BM25STD";

  /** Reads the option that begins with `word`. Throws if it is not one of these. */
  read(word: string, args: SearchArguments): void {
    const option = word.toUpperCase();
    if (option === "DIALECT") this.#dialect = parseDialect(args.text(option));
    else if (option === "PARAMS") addParameters(this.#parameters, args.list(option));
    else if (option === "VERBATIM") this.#isVerbatim = true;
    else if (option === "SCORER") this.#scorer = args.only(option, "BM25STD", "TFIDF");
    else if (option === "LANGUAGE") args.only(option, "ENGLISH");
    // The total is always exact, which is what WITHCOUNT asks for.
    else if (option !== "WITHCOUNT") throw unknownOption(word, omittedOptions);
  }

  /** Parses a query, after all options have been read. */
  parseQuery(
    text: string,
    schema: Schema,
  ): Pick<Request, "query" | "nearest" | "scorer"> & { context: QueryContext } {
    const context = new QueryContext(text, schema, {
      dialect: this.#dialect,
      parameters: this.#parameters,
      isVerbatim: this.#isVerbatim,
    });
    const { query, nearest } = new QueryParser(context).parse();
    return { context, query, nearest, scorer: this.#scorer };
  }
}

function parseDialect(text: string): 1 | 2 {
  const dialect = countOf(text, "DIALECT");
  if (dialect !== 1 && dialect !== 2) throw unsupported(`DIALECT ${dialect}`, "use DIALECT 2");
  return dialect;
}

function addParameters(parameters: Map<string, string>, list: readonly string[]): void {
  if (list.length % 2 !== 0) throw badArgument("PARAMS", "pairs of a name and a value");
  for (let i = 0; i < list.length; i += 2) {
    if (parameters.has(list[i]!)) throw new SearchError(`Duplicate parameter \`${shown(list[i]!)}\``);
    parameters.set(list[i]!, list[i + 1]!);
  }
}
