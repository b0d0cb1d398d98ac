import { halfSipHash } from "../../base/hash/half-sip-hash.ts";
import { SearchError } from "../errors.ts";
import type { Steps } from "../evaluation/context.ts";
import { sortInSlices } from "../evaluation/sorting.ts";
import { amountOf, countOf, SearchArguments } from "../syntax/arguments.ts";
import { badArgument, shown } from "../syntax/errors.ts";
import { nameOf, parseLimit, parseSortKey, parseSortKeys } from "./clauses.ts";
import { ExactSum } from "./exact-sum.ts";
import { KeptRows, orderBy } from "./kept-rows.ts";
import type { Accumulator, Reducer, RowContext, Window } from "./pipeline.ts";
import {
  bytesOf,
  type Column,
  compareValues,
  entriesOf,
  isList,
  numberOf,
  type Row,
  type SortKey,
  type Value,
} from "./rows.ts";
import type { RowScope } from "./scope.ts";

/** Parses the name and the arguments of REDUCE. */
export function parseReducer(word: string, list: readonly string[], scope: RowScope): Reducer {
  const name = word.toUpperCase();
  const parse = parsers.get(name);
  if (parse === undefined) throw new SearchError(`No such reducer: ${shown(word)}`);
  const args = new SearchArguments(list);
  const reducer = parse(args, scope, name);
  if (!args.isDone) throw badArgument(name, "fewer arguments");
  return reducer;
}

type Parser = (args: SearchArguments, scope: RowScope, name: string) => Reducer;

/** Returns the parser of a reducer whose first argument is a property. */
function ofProperty(parse: (slot: number, args: SearchArguments, scope: RowScope) => Reducer): Parser {
  return (args, scope, name) => parse(scope.slotOf(nameOf(args.text(name))), args, scope);
}

const countDistinct = ofProperty((slot) => (context) => new Distinct(context, slot, false));

const parsers: ReadonlyMap<string, Parser> = new Map([
  ["COUNT", () => () => new Count()],
  ["COUNT_DISTINCT", countDistinct],
  ["COUNT_DISTINCTISH", countDistinct],
  ["TOLIST", ofProperty((slot) => (context) => new Distinct(context, slot, true))],
  ["SUM", ofProperty((slot) => () => new Sum(slot, false))],
  ["AVG", ofProperty((slot) => () => new Sum(slot, true))],
  ["MIN", ofProperty((slot) => () => new Extremum(slot, Math.min))],
  ["MAX", ofProperty((slot) => () => new Extremum(slot, Math.max))],
  ["STDDEV", ofProperty((slot) => ofNumbers(slot, standardDeviation))],
  ["QUANTILE", ofProperty((slot, args) => quantile(slot, amountOf(args.text("QUANTILE"), "QUANTILE")))],
  [
    "RANDOM_SAMPLE",
    ofProperty((slot, args) => sample(slot, countOf(args.text("RANDOM_SAMPLE"), "RANDOM_SAMPLE"))),
  ],
  [
    "FIRST_VALUE",
    ofProperty((slot, args, scope) => first(slot, args.accept("BY") ? [parseSortKey(args, scope)] : [])),
  ],
  ["COLLECT", parseCollect],
]);

class Count implements Accumulator {
  #count = 0;

  add(): void {
    this.#count++;
  }

  finish(): Value {
    return this.#count;
  }
}

class Sum implements Accumulator {
  readonly #slot: number;
  readonly #isAverage: boolean;
  readonly #sum = new ExactSum();
  #count = 0;

  constructor(slot: number, isAverage: boolean) {
    this.#slot = slot;
    this.#isAverage = isAverage;
  }

  add(row: Row): void {
    const number = numberOf(row[this.#slot]);
    if (number === undefined) return;
    this.#sum.add(number);
    this.#count++;
  }

  finish(): Value {
    return this.#count === 0 ? Number.NaN : this.#sum.total / (this.#isAverage ? this.#count : 1);
  }
}

class Extremum implements Accumulator {
  readonly #slot: number;
  readonly #choose: typeof Math.min;
  #extreme: number;

  constructor(slot: number, choose: typeof Math.min) {
    this.#slot = slot;
    this.#choose = choose;
    this.#extreme = choose();
  }

  add(row: Row): void {
    this.#extreme = this.#choose(this.#extreme, numberOf(row[this.#slot]) ?? this.#extreme);
  }

  finish(): Value {
    return this.#extreme;
  }
}

/** Counts the different values other than null, or lists them in ascending order. A list contributes its elements to a list. */
class Distinct implements Accumulator {
  readonly #context: RowContext;
  readonly #slot: number;
  readonly #isListed: boolean;
  readonly #values = new Map<Value, Value>();

  constructor(context: RowContext, slot: number, isListed: boolean) {
    this.#context = context;
    this.#slot = slot;
    this.#isListed = isListed;
  }

  add(row: Row): void {
    const value = row[this.#slot] ?? null;
    if (this.#isListed) for (const element of elementsOf(value)) this.#addValue(element);
    else this.#addValue(value);
  }

  #addValue(value: Value): void {
    if (value === null) return;
    const bytes = bytesOf(value);
    this.#context.work.spend(stepsPerValue + bytes);
    const key = this.#context.keys.of(value);
    if (this.#values.has(key)) return;
    this.#context.hold(entryBytes + (key === value ? bytes : 2 * bytes));
    this.#values.set(key, value === 0 ? 0 : value);
  }

  finish(): Value | Steps<Value> {
    return this.#isListed ? sorted(this.#context, [...this.#values.values()]) : this.#values.size;
  }
}

function elementsOf(value: Value = null): readonly Value[] {
  return isList(value) ? value : [value];
}

function sorted<Item extends Value>(context: RowContext, values: Item[]): Steps<Item[]> {
  return sortInSlices(context, values, (a, b) => {
    context.meter.spend(stepsPerComparison);
    return compareValues(a, b);
  });
}

/** Returns a reducer that needs all numbers of its group. */
function ofNumbers(slot: number, reduce: (context: RowContext, numbers: number[]) => Steps<number>): Reducer {
  return (context) => {
    const numbers: number[] = [];
    return {
      add(row) {
        for (const number of elementsOf(row[slot]).map(numberOf)) {
          context.work.spend(stepsPerValue);
          if (number === undefined) continue;
          context.hold(bytesOf(number));
          // The sum turns -0 into 0, which would tie with it in a sort.
          numbers.push(number + 0);
        }
      },
      finish: () => reduce(context, numbers),
    };
  };
}

/** Returns the standard deviation of a sample. */
function* standardDeviation(context: RowContext, numbers: readonly number[]): Steps<number> {
  function* sumOf(term: (number: number) => number): Steps<number> {
    const sum = new ExactSum();
    for (const number of numbers) {
      context.meter.spend(stepsPerValue);
      sum.add(term(number));
      if (context.isDue()) yield;
    }
    return sum.total;
  }
  if (numbers.length < 2) return 0;
  const mean = (yield* sumOf((number) => number)) / numbers.length;
  return Math.sqrt((yield* sumOf((number) => (number - mean) * (number - mean))) / (numbers.length - 1));
}

/** Returns the reducer for the smallest number that at least `share` of the numbers do not exceed. */
function quantile(slot: number, share: number): Reducer {
  if (share > 1) throw badArgument("QUANTILE", "a number from 0 to 1");
  return ofNumbers(slot, function* (context, numbers) {
    const rank = Math.max(1, Math.ceil(share * numbers.length));
    return (yield* sorted(context, numbers))[rank - 1] ?? Number.NaN;
  });
}

/** Returns the reducer for the value of the first row. As in Redis, a row whose key is null comes last in both directions. */
function first(slot: number, keys: readonly SortKey[]): Reducer {
  const lacksKey = (row: Row): number => Number(keys.some((key) => (row[key.slot] ?? null) === null));
  return (context) => {
    const compare = orderBy(context, keys, context.compare);
    const kept = new KeptRows(context, 1, (a, b) => lacksKey(a) - lacksKey(b) || compare(a, b));
    return {
      add: (row) => kept.add(row),
      *finish() {
        return (yield* kept.sorted())[0]![slot] ?? null;
      },
    };
  };
}

/** Returns the reducer for the values of the rows with the smallest hashes, which every member agrees on. */
function sample(slot: number, size: number): Reducer {
  return (context) => {
    const kept = new KeptRows(
      context,
      size,
      orderBy(context, byHashAndValue, () => 0),
    );
    return {
      add(row) {
        if (row[slot] === undefined) return;
        const { buffer, byteOffset, length } = Buffer.from(context.identify(row), "latin1");
        context.work.spend(stepsPerHash + 4 * length);
        kept.add([halfSipHash(0, 0, new DataView(buffer), byteOffset, byteOffset + length), row[slot]]);
      },
      *finish() {
        return (yield* kept.sorted()).map(([, value]) => value!);
      },
    };
  };
}

function parseCollect(args: SearchArguments, scope: RowScope): Reducer {
  args.choice("COLLECT", ["FIELDS"]);
  const names = args.accept("*") ? ["*"] : args.list("FIELDS").map(nameOf);
  const columns = names.includes("*")
    ? scope.columns()
    : names.map((name) => ({ name, slot: scope.slotOf(name) }));
  let window: Window = { keys: [], offset: 0, count: Number.POSITIVE_INFINITY };
  let isDistinct = false;
  while (!args.isDone) {
    const option = args.choice("COLLECT", ["DISTINCT", "SORTBY", "LIMIT"]);
    if (option === "DISTINCT") isDistinct = true;
    else if (option === "LIMIT") window = { ...window, ...parseLimit(args) };
    else window = { ...window, keys: parseSortKeys(args.list(option), scope).keys };
  }
  return collect(columns, window, isDistinct);
}

function collect(columns: readonly Column[], { keys, offset, count }: Window, isDistinct: boolean): Reducer {
  return (context) => {
    const keptCount = isDistinct ? Number.POSITIVE_INFINITY : offset + count;
    const kept = new KeptRows(context, keptCount, orderBy(context, keys, context.compare));
    return {
      add: (row) => kept.add(row),
      *finish() {
        const collected = new Map<string | number, Value>();
        for (const row of yield* kept.sorted()) {
          const entries = entriesOf(columns, row);
          const key = isDistinct ? context.keys.of(entries) : collected.size;
          if (!collected.has(key)) collected.set(key, entries);
          const bytes = bytesOf(entries);
          context.hold(isDistinct ? 2 * bytes : bytes);
          context.meter.spend(stepsPerValue + 2 * bytes);
          if (context.isDue()) yield;
        }
        return [...collected.values()].slice(offset, offset + count);
      },
    };
  };
}

const byHashAndValue: readonly SortKey[] = [0, 1].map((slot) => ({ slot, isDescending: false }));
/** Steps (engine/costs.ts). */
const stepsPerValue = 80;
const stepsPerComparison = 30;
const stepsPerHash = 400;
const entryBytes = 48;
