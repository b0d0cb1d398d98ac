import { limits } from "../../base/limits.ts";
import { SearchError, unsupported } from "../errors.ts";
import type { Query, Request, Returned, Sort } from "../query.ts";
import type { Schema } from "../schema.ts";
import { countOf, SearchArguments } from "./arguments.ts";
import type { QueryContext } from "./context.ts";
import { shown, tooLarge } from "./errors.ts";
import { joined, vanished } from "./operators.ts";
import { QueryOptions } from "./options.ts";
import { SearchPaths } from "./paths.ts";
import { type Filter, parseFilter } from "./ranges.ts";

/** Parses the arguments of FT.SEARCH after the name of the index. */
export function parseRequest(words: readonly string[], schema: Schema): Request {
  const args = new SearchArguments(words);
  const text = args.text("FT.SEARCH");
  const options = new QueryOptions();
  let offset = 0;
  let limit = 10;
  let sortName: string | undefined;
  let isDescending = false;
  let returnLists: (readonly string[])[] | undefined;
  let hasContent = true;
  let withScores = false;
  let withSortKeys = false;
  const filters: Filter[] = [];
  while (!args.isDone) {
    const word = args.text("FT.SEARCH");
    const option = word.toUpperCase();
    if (option === "LIMIT") {
      offset = parseBound(args, "OFFSET");
      limit = parseBound(args, "LIMIT");
    } else if (option === "SORTBY") {
      if (sortName !== undefined) throw new SearchError("Multiple SORTBY steps are not allowed");
      sortName = args.text(option);
      isDescending = !args.accept("ASC") && args.accept("DESC");
    } else if (option === "RETURN") {
      returnLists ??= [];
      returnLists.push(args.list(option));
    } else if (option === "NOCONTENT") hasContent = false;
    else if (option === "WITHSCORES") withScores = true;
    else if (option === "WITHSORTKEYS") withSortKeys = true;
    else if (option === "FILTER" || option === "GEOFILTER") filters.push(parseFilter(args, option));
    else options.read(word, args);
  }
  const { context, query, nearest, scorer } = options.parseQuery(text, schema);
  const sort = sortName === undefined ? undefined : resolveSort(context, sortName, isDescending);
  const returned = hasContent ? returnLists && resolveReturned(context, returnLists, schema) : [];
  return {
    query: filtered(context, query, filters),
    nearest,
    scorer,
    sort,
    offset,
    limit,
    withScores,
    withSortKeys,
    returned,
    distances: [...context.distances.values()],
  };
}

function filtered(context: QueryContext, query: Query, filters: readonly Filter[]): Query {
  if (query === vanished) return query;
  return filters.reduce((others, filter) => {
    context.countCondition();
    return others.kind === "all" ? filter(context) : joined("and", others, filter(context));
  }, query);
}

function parseBound(args: SearchArguments, name: "OFFSET" | "LIMIT"): number {
  const bound = countOf(args.text("LIMIT"), "LIMIT");
  if (bound > limits.searchResultsMax)
    throw new SearchError(`${name} exceeds maximum of ${limits.searchResultsMax}`);
  return bound;
}

function resolveSort(context: QueryContext, name: string, isDescending: boolean): Sort {
  const by = context.property(name) ?? (name.startsWith("@") ? context.property(name.slice(1)) : undefined);
  if (by === undefined) throw new SearchError(`Property \`${shown(name)}\` not loaded nor in schema`);
  if ("type" in by && (by.type === "GEO" || by.type === "VECTOR"))
    throw unsupported(`SORTBY a ${by.type} field`, "sort by another field, or by the distance of KNN");
  return { by, isDescending };
}

/** Resolves the lists of all RETURN options. If a name is repeated, its first attribute counts. */
function resolveReturned(
  context: QueryContext,
  lists: readonly (readonly string[])[],
  schema: Schema,
): Returned[] {
  const returned = new Map<string, Returned>();
  const paths = new SearchPaths();
  for (const list of lists) {
    for (const args = new SearchArguments(list); !args.isDone;) {
      const identifier = args.text("RETURN");
      const name = args.accept("AS") ? args.text("AS") : identifier;
      if (returned.has(name)) continue;
      if (returned.size === limits.searchReturnedMax)
        throw tooLarge(
          `RETURN may have ${limits.searchReturnedMax} attributes: omit it to get whole documents`,
        );
      const isPath = schema.keyType === "JSON" && identifier.startsWith("$");
      const source = context.property(identifier) ?? {
        identifier,
        path: isPath ? paths.parse(identifier) : undefined,
      };
      returned.set(name, { name, source });
    }
  }
  return [...returned.values()];
}
