import { limits } from "../../base/limits.ts";
import { SearchError } from "../errors.ts";
import { shown, tooLarge } from "../syntax/errors.ts";
import { builtins, operandOf } from "./functions.ts";
import { bytesOf, compareValues, isList, numberOf, type Row, type RowWork, type Value } from "./rows.ts";

/** Computes a value from a row. Throws SearchError if an operand is missing or has the wrong type. */
export type Expression = (row: Row, work: RowWork) => Value;

/** What an expression can refer to. Each method returns a slot, or throws SearchError. */
export interface Names {
  slotOf(name: string): number;
  slotOfMatchedTerms(): number;
}

/** Combines a value with the next operand, which it need not evaluate. */
type Operator = (left: Value, right: Expression, row: Row, work: RowWork) => Value;

export function isTrue(value: Value): boolean {
  if (typeof value === "number") return value !== 0;
  return value !== null && (typeof value === "string" || isList(value) ? value.length : value.size) > 0;
}

/** Parses the expressions of one command, with one limit on their total size. README.md has the grammar. */
export class RowExpressionParser {
  #bytes = 0;
  #tokens = 0;
  #names!: Names;
  #text = "";
  /** The current token, which is empty at the end, and its offset. */
  #token = "";
  #start = 0;
  #depth = 0;

  parse(text: string, names: Names): Expression {
    this.#bytes += text.length;
    if (this.#bytes > limits.searchQueryBytesMax) throw tooLong(`${limits.searchQueryBytesMax} bytes`);
    [this.#names, this.#text, this.#token, this.#start] = [names, text, "", 0];
    const tokensBefore = this.#tokens;
    this.#next();
    const expression = this.#chain(0);
    if (this.#token !== "") this.#fail();
    const steps = (this.#tokens - tokensBefore) * stepsPerToken;
    return (row, work) => {
      work.spend(steps);
      return expression(row, work);
    };
  }

  /** Parses operands that the operators of one level join. The result is a loop, so a chain may have any length. */
  #chain(level: number): Expression {
    const operators = levels[level];
    if (operators === undefined) return this.#power();
    const first = this.#chain(level + 1);
    const rest: (readonly [Operator, Expression])[] = [];
    while (operators.has(this.#token) && (operators !== comparisons || rest.length === 0))
      rest.push([operators.get(this.#next())!, this.#chain(level + 1)]);
    if (rest.length === 0) return first;
    return (row, work) => {
      let value = first(row, work);
      for (const [operator, operand] of rest) value = operator(value, operand, row, work);
      return value;
    };
  }

  #power(): Expression {
    const base = this.#operand();
    if (!this.#accept("^")) return base;
    const exponent = this.#nested(() => this.#power());
    return (row, work) => power(base(row, work), exponent, row, work);
  }

  #operand(): Expression {
    if (this.#accept("(")) return this.#closed(this.#inner());
    if (this.#accept("!")) {
      const operand = this.#nested(() => this.#chain(levels.indexOf(comparisons)));
      return (row, work) => Number(!isTrue(operand(row, work)));
    }
    if (this.#isProperty()) {
      const name = unescaped(this.#token.slice(1));
      const slot = this.#property();
      return (row) => (row[slot] === undefined ? failOnMissing(name) : row[slot]);
    }
    if (/^(?!inf$|null$)[a-z_]/i.test(this.#token)) return this.#call(this.#next());
    const value = this.#literal();
    return () => value;
  }

  #literal(): Value {
    if (/^["']./s.test(this.#token)) return unescaped(this.#next().slice(1, -1));
    if (this.#accept("NULL")) return null;
    const sign = this.#accept("-") ? -1 : 1;
    if (sign > 0) this.#accept("+");
    const number = numberOf(this.#token) ?? this.#fail();
    this.#next();
    return sign * number;
  }

  #call(word: string): Expression {
    const name = word.toLowerCase();
    if (!this.#accept("(")) throw new SearchError(`Unknown symbol '${shown(word)}': write a property with @`);
    if (name === "exists") return this.#closed(this.#exists());
    if (name === "case") {
      const [condition, ifTrue, ifFalse] = this.#arguments(name, 3, 3);
      return (row, work) => (isTrue(condition!(row, work)) ? ifTrue! : ifFalse!)(row, work);
    }
    if (name === "matched_terms") {
      const [count] = this.#arguments(name, 0, 1);
      const slot = this.#names.slotOfMatchedTerms();
      return (row, work) => {
        const [terms, wanted = 0] = [row[slot] as readonly Value[], numberOf(count?.(row, work))];
        return terms.length === 0 ? null : wanted >= 1 ? terms.slice(0, wanted) : terms;
      };
    }
    const builtin = builtins.get(name);
    if (builtin === undefined) throw new SearchError(`Unknown function name '${shown(word)}'`);
    const [min, max, call] = builtin;
    const args = this.#arguments(name, min, max);
    return (row, work) =>
      call(
        args.map((argument) => counted(argument(row, work), work)),
        work,
      );
  }

  /** Parses the argument of `exists`, which is the only place where a property may be missing. */
  #exists(): Expression {
    if (this.#isProperty() && this.#peek() === ")") {
      const slot = this.#property();
      return (row) => Number(row[slot] !== undefined && row[slot] !== null);
    }
    const operand = this.#inner();
    return (row, work) => Number(operand(row, work) !== undefined);
  }

  #arguments(name: string, min: number, max: number): Expression[] {
    const args = this.#token === ")" ? [] : [this.#inner()];
    while (this.#accept(",")) args.push(this.#inner());
    this.#closed(args);
    if (args.length < min || args.length > max)
      throw new SearchError(`Invalid number of arguments for the function '${name}'`);
    return args;
  }

  #isProperty(): boolean {
    return this.#token.length > 1 && this.#token.startsWith("@");
  }

  #property(): number {
    return this.#names.slotOf(unescaped(this.#next().slice(1)));
  }

  #inner(): Expression {
    return this.#nested(() => this.#chain(0));
  }

  #nested(parse: () => Expression): Expression {
    if (++this.#depth > limits.searchDepthMax) throw tooLong(`${limits.searchDepthMax} levels of nesting`);
    const expression = parse();
    this.#depth--;
    return expression;
  }

  #closed<Parsed>(parsed: Parsed): Parsed {
    return this.#accept(")") ? parsed : this.#fail();
  }

  #accept(token: string): boolean {
    if (this.#token.length !== token.length || this.#token.toUpperCase() !== token) return false;
    this.#next();
    return true;
  }

  /** Moves to the next token, and returns the current one. */
  #next(): string {
    if (++this.#tokens > limits.searchConditionsMax) throw tooLong(`${limits.searchConditionsMax} tokens`);
    const current = this.#token;
    this.#token = this.#peek();
    this.#start = tokenPattern.lastIndex - this.#token.length;
    return current;
  }

  #peek(): string {
    tokenPattern.lastIndex = this.#start + this.#token.length;
    try {
      return tokenPattern.exec(this.#text)![1]!;
    } catch {
      // If V8 has not optimized the pattern, a token of several megabytes overflows its backtracking stack.
      throw tooLarge("a number, name or string of an expression is too long: shorten it");
    }
  }

  #fail(): never {
    throw new SearchError(`Syntax error at offset ${this.#start} near '${shown(this.#token)}'`);
  }
}

/** Matches a number, a property, a name, a string, an operator, any other character, or the end. */
const tokenPattern =
  /[ \t-\r]*((?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?|@[\w\x80-\xff]*(?:\\.[\w\x80-\xff]*)*|\w+|"[^"\\]*(?:\\.[^"\\]*)*"|'[^'\\]*(?:\\.[^'\\]*)*'|[<>=!]=|&&|\|\||.|$)/sy;
/** Steps (engine/costs.ts) to evaluate one token, and to read one byte of a string. */
const stepsPerToken = 20;
const stepsPerByte = 4;

/** Removes each backslash before punctuation or white space. */
function unescaped(text: string): string {
  return text.replace(/\\([^a-zA-Z\d\x80-\xff])/g, "$1");
}

function tooLong(limit: string): SearchError {
  return tooLarge(`the expressions of an aggregation may have ${limit}: simplify them`);
}

function failOnMissing(name: string): never {
  throw new SearchError(
    `Could not find the value for a parameter name, consider using EXISTS if applicable for ${shown(name)}`,
  );
}

function counted(value: Value, work: RowWork): Value {
  if (typeof value !== "number") work.spend(bytesOf(value) * stepsPerByte);
  return value;
}

function arithmetic(compute: (a: number, b: number) => number): Operator {
  return (left, right, row, work) =>
    compute(operandOf(counted(left, work)), operandOf(counted(right(row, work), work)));
}

function comparison(holds: (order: number | undefined) => boolean): Operator {
  return (left, right, row, work) =>
    Number(holds(orderOf(counted(left, work), counted(right(row, work), work))));
}

function ordering(holds: (order: number) => boolean): Operator {
  return comparison((order) => {
    if (order === undefined)
      throw new SearchError(
        "Error converting string to a number in a comparison: remove such rows with FILTER",
      );
    return holds(order);
  });
}

/** Compares as numbers if either value is one. Returns undefined if the other cannot be converted. */
function orderOf(left: Value, right: Value): number | undefined {
  if (left === null || right === null || (typeof left !== "number" && typeof right !== "number"))
    return compareValues(left, right);
  const [a, b] = [numberOf(left), numberOf(right)];
  return a === undefined || b === undefined ? undefined : a < b ? -1 : Number(a > b);
}

/** Unlike JavaScript, C defines these powers of 1 and -1. */
const power = arithmetic((a, b) =>
  a === 1 || (a === -1 && Math.abs(b) === Number.POSITIVE_INFINITY) ? 1 : a ** b,
);

const comparisons: ReadonlyMap<string, Operator> = new Map([
  ["==", comparison((order) => order === 0)],
  ["!=", comparison((order) => order !== 0)],
  ["<", ordering((order) => order < 0)],
  ["<=", ordering((order) => order <= 0)],
  [">", ordering((order) => order > 0)],
  [">=", ordering((order) => order >= 0)],
]);

/** The operators that join from left to right, from the lowest precedence to the highest. */
const levels: readonly ReadonlyMap<string, Operator>[] = [
  new Map([["||", (left, right, row, work) => Number(isTrue(left) || isTrue(right(row, work)))]]),
  new Map([["&&", (left, right, row, work) => Number(isTrue(left) && isTrue(right(row, work)))]]),
  comparisons,
  new Map([
    ["+", arithmetic((a, b) => a + b)],
    ["-", arithmetic((a, b) => a - b)],
  ]),
  new Map([
    ["*", arithmetic((a, b) => a * b)],
    ["/", arithmetic((a, b) => a / b)],
    ["%", arithmetic((a, b) => a % b)],
  ]),
];
