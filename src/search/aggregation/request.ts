import { limits } from "../../base/limits.ts";
import { SearchError } from "../errors.ts";
import type { Schema } from "../schema.ts";
import { countOf, SearchArguments } from "../syntax/arguments.ts";
import { badArgument, shown, tooLarge } from "../syntax/errors.ts";
import { QueryOptions } from "../syntax/options.ts";
import { nameOf, parseLimit, parseSortKeys } from "./clauses.ts";
import { RowExpressionParser } from "./expressions.ts";
import type { Aggregation, CursorOptions, Grouping, Stage, Window } from "./pipeline.ts";
import { parseReducer } from "./reducers.ts";
import { bytesOf } from "./rows.ts";
import { RowScope } from "./scope.ts";

/** One clause of the pipeline. It is resolved after the query, which needs the options that follow it. */
type Clause = (builder: PipelineBuilder) => void;

interface Reduction {
  readonly reducer: string;
  readonly list: readonly string[];
  readonly name: string;
}

/** Parses the arguments of FT.AGGREGATE after the name of the index. */
export function parseAggregation(words: readonly string[], schema: Schema): Aggregation {
  if (words.length > limits.aggregationArgumentsMax)
    throw tooLarge(`FT.AGGREGATE may have ${limits.aggregationArgumentsMax} arguments: use fewer steps`);
  const args = new SearchArguments(words);
  const text = args.text("FT.AGGREGATE");
  const options = new QueryOptions();
  const clauses: Clause[] = [];
  let addsScores = false;
  let cursor: CursorOptions | undefined;
  while (!args.isDone) {
    const word = args.text("FT.AGGREGATE");
    const option = word.toUpperCase();
    const clause = readClause(option, args);
    if (clause !== undefined) clauses.push(clause);
    else if (option === "ADDSCORES") addsScores = true;
    else if (option === "WITHCURSOR")
      cursor = parseCursor(args, { count: defaultCursorCount, idleMs: limits.cursorIdleMsMax });
    else options.read(word, args);
  }
  const { context, ...selection } = options.parseQuery(text, schema);
  const builder = new PipelineBuilder(new RowScope({ schema, query: context }, addsScores));
  for (const clause of clauses) clause(builder);
  return {
    ...selection,
    scorer: addsScores ? selection.scorer : undefined,
    ...builder.finish(),
    cursor,
    argumentBytes: bytesOf(words),
  };
}

function readClause(option: string, args: SearchArguments): Clause | undefined {
  switch (option) {
    case "LOAD": {
      const list = args.accept("*") ? undefined : args.list(option);
      return (builder) => builder.load(list);
    }
    case "APPLY": {
      const text = args.text(option);
      const name = args.accept("AS") ? args.text("AS") : text;
      return (builder) => builder.apply(text, name);
    }
    case "FILTER": {
      const text = args.text(option);
      return (builder) => builder.filter(text);
    }
    case "SORTBY": {
      const list = args.list(option);
      const max = args.accept("MAX") ? ["MAX", args.text("MAX")] : [];
      return (builder) => builder.sort([...list, ...max]);
    }
    case "LIMIT": {
      const limit = parseLimit(args);
      return (builder) => builder.limit(limit);
    }
    case "GROUPBY": {
      const names = args.list(option).map(nameOf);
      const reductions: Reduction[] = [];
      while (args.accept("REDUCE")) reductions.push(readReduction(args));
      return (builder) => builder.group(names, reductions);
    }
    default:
      return undefined;
  }
}

function readReduction(args: SearchArguments): Reduction {
  const reducer = args.text("REDUCE");
  const list = args.list("REDUCE");
  const generated = `__generated_alias${reducer}${list.map(nameOf).join()}`;
  const name = args.accept("AS") ? args.text("AS") : generated.replace(/[A-Z]+/g, (s) => s.toLowerCase());
  return { reducer, list, name };
}

/** Parses the options of WITHCURSOR or FT.CURSOR READ. One that is missing or 0 keeps its previous value. */
export function parseCursor(args: SearchArguments, previous: CursorOptions): CursorOptions {
  let { count, idleMs } = previous;
  for (;;) {
    if (args.accept("COUNT")) count = countOf(args.text("COUNT"), "COUNT") || count;
    else if (args.accept("MAXIDLE")) idleMs = countOf(args.text("MAXIDLE"), "MAXIDLE") || idleMs;
    else return { count, idleMs: Math.min(idleMs, limits.cursorIdleMsMax) };
  }
}

/** Turns the clauses into stages. As in Redis, the SORTBY and LIMIT of a stage are one step, in whatever order they come. */
class PipelineBuilder {
  readonly #stages: Stage[] = [];
  readonly #expressions = new RowExpressionParser();
  #scope: RowScope;
  /** The window of the current stage, with the number of steps before it. */
  #window: (Window & { readonly at: number }) | undefined;

  constructor(scope: RowScope) {
    this.#scope = scope;
  }

  /** `list` is undefined for `LOAD *`. */
  load(list: readonly string[] | undefined): void {
    if (list === undefined) this.#scope.loadAll();
    for (const args = new SearchArguments(list ?? []); !args.isDone;) {
      const identifier = nameOf(args.text("LOAD"));
      this.#scope.load(identifier, args.accept("AS") ? args.text("AS") : identifier);
    }
  }

  apply(text: string, name: string): void {
    const expression = this.#expressions.parse(text, this.#scope);
    this.#scope.steps.push({ kind: "apply", slot: this.#scope.define(name), expression });
  }

  filter(text: string): void {
    const expression = this.#expressions.parse(text, this.#scope);
    this.#scope.steps.push({ kind: "filter", expression });
  }

  sort(list: readonly string[]): void {
    if (this.#window?.keys.length)
      throw new SearchError("Multiple SORTBY steps are not allowed: sort by several properties in one step");
    const { keys, max } = parseSortKeys(list, this.#scope);
    const { offset = 0, count = defaultSortedCount } = this.#window ?? {};
    this.#window = { keys, offset, count: max || count, at: this.#scope.steps.length };
  }

  limit(limit: Pick<Window, "offset" | "count">): void {
    this.#window = { keys: [], at: this.#scope.steps.length, ...this.#window, ...limit };
  }

  group(names: readonly string[], reductions: readonly Reduction[]): void {
    if (this.#stages.length === limits.searchDepthMax)
      throw badArgument("GROUPBY", `at most ${limits.searchDepthMax} steps`);
    const slots = names.map((name) => this.#scope.slotOf(name));
    const reducers = reductions.map(({ reducer, list }) => parseReducer(reducer, list, this.#scope));
    this.#endStage({ slots, reducers });
    this.#scope = new RowScope();
    for (const name of [...names, ...reductions.map((reduction) => reduction.name)]) {
      if (this.#scope.has(name))
        throw new SearchError(`Property \`${shown(name)}\` specified more than once`);
      this.#scope.define(name);
    }
  }

  finish(): Pick<Aggregation, "stages" | "columns"> {
    if (this.#window === undefined) this.limit({ offset: 0, count: Number.POSITIVE_INFINITY });
    const columns = this.#scope.columns();
    this.#endStage(undefined);
    return { stages: this.#stages, columns };
  }

  #endStage(grouping: Grouping | undefined): void {
    const { steps, width } = this.#scope;
    const window = this.#window;
    const at = window?.at ?? steps.length;
    this.#stages.push({ width, before: steps.slice(0, at), window, after: steps.slice(at), grouping });
    this.#window = undefined;
  }
}

/** The defaults of Redis for the rows of one read, and for SORTBY without MAX or LIMIT. */
const defaultCursorCount = 1_000;
const defaultSortedCount = 10;
