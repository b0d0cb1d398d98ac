import { halfSipHash } from "../../../src/base/hash/half-sip-hash.ts";
import { Meter } from "../../../src/base/meter.ts";
import { isTrue, RowExpressionParser } from "../../../src/search/aggregation/expressions.ts";
import {
  compareValues,
  identityOf,
  isList,
  numberOf,
  type Value,
} from "../../../src/search/aggregation/rows.ts";
import { sortTextOf } from "../../../src/search/analysis.ts";
import type { Bytes } from "../../../src/search/document.ts";
import { AttributeReader } from "../../../src/search/replies/attributes.ts";
import type { Schema } from "../../../src/search/schema.ts";
import { SearchArguments } from "../../../src/search/syntax/arguments.ts";
import { parseRequest } from "../../../src/search/syntax/request.ts";
import { readValues } from "../../../src/search/values.ts";
import type { StoredDocument } from "./documents.ts";
import { PlainEvaluation } from "./plain-evaluation.ts";
import type { Words } from "./random-documents.ts";

export type Properties = Map<string, Value | undefined>;

export interface PlainResult {
  readonly total: number;
  readonly rows: readonly Properties[];
  /** The COUNT of WITHCURSOR. */
  readonly pageSize: number | undefined;
}

interface Row {
  readonly properties: Properties;
  /** What RANDOM_SAMPLE hashes. */
  readonly identity: string;
  readonly stored?: StoredDocument;
}

type Order = readonly (readonly [name: string, direction: number])[];

/**
 * Executes the arguments of FT.AGGREGATE after the name one clause after the other, on arrays of all rows, which are always
 * in order. It needs the query's options before the clauses, and LIMIT directly after its SORTBY. It has no
 * `LOAD *`, and shares the evaluation of one expression with the product. Throws SearchError if that fails.
 */
export function plainAggregation(
  schema: Schema,
  documents: readonly StoredDocument[],
  words: Words,
): PlainResult {
  const start = words.findIndex((word, at) => at > 0 && clauseNames.includes(word));
  const query = start < 0 ? words : words.slice(0, start);
  const pipeline = new Pipeline(schema, documents, query);
  for (const args = new SearchArguments(words.slice(query.length)); !args.isDone;)
    pipeline.run(args.text(""), args);
  return { ...pipeline, rows: pipeline.rows.map(({ properties }) => properties) };
}

const clauseNames = "LOAD APPLY FILTER GROUPBY SORTBY LIMIT WITHCURSOR".split(" ");

class Pipeline {
  rows: Row[];
  total: number;
  pageSize: number | undefined;
  readonly #schema: Schema;

  constructor(schema: Schema, documents: readonly StoredDocument[], query: Words) {
    this.#schema = schema;
    const request = parseRequest(
      query.map((word) => (word === "ADDSCORES" ? "WITHSCORES" : word)),
      schema,
    );
    const matches = new PlainEvaluation(schema, documents).matches(request);
    // The matches of KNN are already ordered by their distance.
    if (request.nearest === undefined)
      matches.sort(({ stored: a }, { stored: b }) => a.revision - b.revision || compareValues(a.key, b.key));
    this.rows = matches.map(({ stored, score, distances }) => {
      const properties: Properties = new Map(query.includes("ADDSCORES") ? [["__score", score]] : []);
      for (const distance of request.distances) properties.set(distance.name!, distances.get(distance));
      return { properties, identity: stored.key, stored };
    });
    this.total = matches.length;
  }

  run(clause: string, args: SearchArguments): void {
    const { length } = this.rows;
    const after = (keyword: string): string | undefined => (args.accept(keyword) ? args.text("") : undefined);
    if (clause === "WITHCURSOR") this.pageSize = Number(after("COUNT"));
    else if (clause === "LOAD")
      for (const list = new SearchArguments(args.list("")); !list.isDone;) {
        const field = list.text("").slice(1);
        this.#load(field, list.accept("AS") ? list.text("") : field, false);
      }
    else if (clause === "APPLY") {
      const values = this.#evaluate(args.text(""));
      const name = after("AS")!;
      for (const [at, { properties }] of this.rows.entries()) properties.set(name, values[at]);
    } else if (clause === "FILTER") {
      const values = this.#evaluate(args.text(""));
      this.rows = this.rows.filter((_, at) => isTrue(values[at]!));
      this.total -= length - this.rows.length;
    } else if (clause === "GROUPBY") this.#group(args);
    else {
      let [offset, count] = [0, 10];
      if (clause === "SORTBY") {
        const order = this.#orderOf(args.list(""));
        if (order.at(-1)![1] < 0 && this.rows[0]?.stored) this.rows.reverse();
        this.rows = sortedBy(this.rows, order);
        count = Number(after("MAX") ?? count);
      }
      if (clause === "LIMIT" || args.accept("LIMIT"))
        [offset, count] = [Number(args.text("")), Number(args.text(""))];
      this.rows = this.rows.slice(offset, offset + count);
    }
  }

  #load(field: string, name: string, isImplicit: boolean): string {
    for (const { properties, stored } of this.rows)
      if (!properties.has(name)) properties.set(name, this.#valueOf(stored!, field, isImplicit));
    return name;
  }

  /** Loads the property that an argument names, unless the rows have it. */
  #use(word: string): string {
    const name = word.replace("@", "");
    return this.#load(name, name, true);
  }

  #valueOf({ key, document }: StoredDocument, name: string, isImplicit: boolean): Value | undefined {
    if (name === "__key") return key;
    const field = this.#schema.fields.find((each) => each.name === name)!;
    const isSorted = isImplicit && field.isSortable;
    const values = readValues(field, document);
    if (field.type === "NUMERIC" && (isSorted || document.keyType === "HASH")) return values?.numbers[0];
    if (isSorted && (field.type === "TEXT" || field.type === "TAG"))
      return values && sortTextOf(field, values);
    const value = new AttributeReader(new Meter()).read(document, field);
    return typeof value === "object"
      ? value && textOf(value)
      : value === undefined
        ? undefined
        : Number(value);
  }

  #evaluate(text: string): Value[] {
    const names: string[] = [];
    const expression = new RowExpressionParser().parse(text, {
      slotOf: (name) => names.push(this.#use(name)) - 1,
      slotOfMatchedTerms: () => -1,
    });
    return this.rows.map(({ properties }) =>
      expression(
        names.map((name) => properties.get(name)),
        new Meter(),
      ),
    );
  }

  #orderOf(list: Words): Order {
    return list.flatMap((word, at) =>
      word.startsWith("@") ? [[this.#use(word), list[at + 1] === "DESC" ? -1 : 1] as const] : [],
    );
  }

  #group(args: SearchArguments): void {
    const names = args.list("").map((word) => this.#use(word));
    const reducers: (readonly [name: string, reduce: (rows: readonly Row[]) => Value])[] = [];
    while (args.accept("REDUCE")) {
      const reduce = this.#reducerOf(args.text(""), args.list(""));
      args.accept("AS");
      reducers.push([args.text(""), reduce]);
    }
    const memberships = this.rows.flatMap((row) =>
      combinations(names.map((name) => row.properties.get(name) ?? null)).map((values) => ({ row, values })),
    );
    const groups = [...Map.groupBy(memberships, ({ values }) => identityOf(values))];
    this.rows = groups
      .sort(([, a], [, b]) => compareValues(a[0]!.values, b[0]!.values))
      .map(([identity, members]) => {
        const properties: Properties = new Map(names.map((name, at) => [name, members[0]!.values[at]]));
        for (const [name, reduce] of reducers) properties.set(name, reduce(members.map(({ row }) => row)));
        return { properties, identity };
      });
    this.total = groups.length;
  }

  #reducerOf(reducer: string, list: Words): (rows: readonly Row[]) => Value {
    if (reducer === "COUNT") return (rows) => rows.length;
    if (reducer === "COLLECT") {
      // The form is FIELDS 1 field SORTBY 2 field direction LIMIT offset count.
      const [name, order] = [this.#use(list[2]!), this.#orderOf(list.slice(5))];
      const [offset, count] = list.slice(8).map(Number) as [number, number];
      return (rows) =>
        sortedBy(rows, order)
          .slice(offset, offset + count)
          .map(
            ({ properties }) =>
              new Map(properties.get(name) === undefined ? [] : [[name, properties.get(name)!]]),
          );
    }
    const [name, order] = [this.#use(list[0]!), this.#orderOf(list.slice(1))];
    if (reducer === "FIRST_VALUE")
      return (rows) => {
        const sorted = sortedBy(rows, order);
        const keyed = sorted.find(({ properties }) => order.every(([by]) => properties.get(by) !== null));
        const hasKey = keyed && order.every(([by]) => keyed.properties.get(by) !== undefined);
        return (hasKey ? keyed : sorted[0]!).properties.get(name) ?? null;
      };
    return (rows) => {
      const present = rows.filter(({ properties }) => properties.get(name) !== undefined);
      const values = present.map(({ properties }) => properties.get(name)!);
      if (reducer !== "RANDOM_SAMPLE") return reduce(reducer, values, Number(list[1]));
      const hashed = present.map(({ identity }, at) => [hashOf(identity), values[at]!]);
      return hashed
        .sort(compareValues)
        .slice(0, Number(list[1]))
        .map(([, value]) => value!);
    };
  }
}

function reduce(reducer: string, values: readonly Value[], share: number): Value {
  const numbersIn = (list: readonly Value[]): number[] => list.flatMap((value) => numberOf(value) ?? []);
  const distinct = (list: readonly Value[]): Value[] => [
    ...new Map(list.filter((value) => value !== null).map((value) => [identityOf(value), value])).values(),
  ];
  const elements = values.flatMap((value) => (isList(value) ? value : [value]));
  const numbers = numbersIn(reducer === "STDDEV" || reducer === "QUANTILE" ? elements : values);
  const { length } = numbers;
  const mean = exactSum(numbers) / length;
  const squares = exactSum(numbers.map((number) => (number - mean) * (number - mean)));
  const results: Record<string, Value> = {
    COUNT_DISTINCT: distinct(values).length,
    COUNT_DISTINCTISH: distinct(values).length,
    TOLIST: distinct(elements).sort(compareValues),
    SUM: length === 0 ? Number.NaN : exactSum(numbers),
    AVG: mean,
    MIN: Math.min(...numbers),
    MAX: Math.max(...numbers),
    STDDEV: length < 2 ? 0 : Math.sqrt(squares / (length - 1)),
    QUANTILE: numbers.toSorted(compareValues).find((_, at) => at + 1 >= share * length) ?? Number.NaN,
  };
  return results[reducer]!;
}

/** Returns the double that is nearest to the sum. No number may have bits below 2^-300, or be above 2^700. */
export function exactSum(numbers: readonly number[]): number {
  if (!numbers.every(Number.isFinite)) return numbers.reduce((a, b) => a + b);
  return Number(numbers.reduce((sum, number) => sum + BigInt(number * 2 ** 300), 0n)) / 2 ** 300;
}

/** Returns every way to choose one element of each list among the values. */
function combinations([first, ...rest]: readonly Value[]): Value[][] {
  if (first === undefined) return [[]];
  if (!isList(first)) return combinations(rest).map((others) => [first, ...others]);
  return (first.length === 0 ? [null] : first).flatMap((element) => combinations([element, ...rest]));
}

function sortedBy(rows: readonly Row[], order: Order): Row[] {
  let sorted = [...rows];
  for (const [name, direction] of order.toReversed()) {
    const valueIn = ({ properties }: Row): Value | undefined => properties.get(name);
    const present = sorted.filter((row) => valueIn(row) !== undefined);
    present.sort((a, b) => direction * compareValues(valueIn(a)!, valueIn(b)!));
    sorted = [...present, ...sorted.filter((row) => valueIn(row) === undefined)];
  }
  return sorted;
}

function hashOf(text: string): number {
  return halfSipHash(0, 0, new DataView(Uint8Array.from(Buffer.from(text, "latin1")).buffer), 0, text.length);
}

function textOf({ bytes, from, to }: Bytes): string {
  return bytes.toString("latin1", from, to);
}
