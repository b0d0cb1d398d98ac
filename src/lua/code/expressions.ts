import { hashText } from "../hash.ts";
import type { Binary, Call, Expression, TableTree, Variable } from "../syntax/tree.ts";
import { Table } from "../table.ts";
import type { Value } from "../value.ts";
import { costs } from "./costs.ts";
import { boolean, type Code, type FunctionWriter, isOpen, nameArgument, quoted } from "./function-writer.ts";
import { writeBinary, writeUnary } from "./operators.ts";

/**
 * One step of a left-associative chain: a binary operation, call or index applied to the expression on its
 * left.
 */
type Link = Binary | Call | Extract<Expression, { kind: "index" }>;

/**
 * Length of generated code above which a chain such as `a.b.c` is flattened, by storing its intermediate
 * result in a scratch variable (`c` in the generated code). This limits nesting, since V8's parser is
 * recursive.
 */
const nestedLengthMax = 1_000;
/** Native frame size, in machine words, added by a call to a runtime function such as `index` or `concat`. */
const wordsPerOperation = 6;

/**
 * Generates code for an expression. Chains such as `a or b or c` and `a.b.c` are handled iteratively, so they
 * may have any length.
 */
export function writeExpression(writer: FunctionWriter, expression: Expression): Code {
  const links: Link[] = [];
  let first = expression;
  while (first.kind === "binary" || first.kind === "call" || first.kind === "index") {
    links.push(first);
    first = first.kind === "binary" ? first.left : first.kind === "call" ? first.callee : first.table;
  }
  writer.cost.items += 1 + links.length;
  const { held } = writer;
  let mostHeld = held;
  let mostWords = writer.expressionWords;
  writer.expressionWords = 0;
  let code = writeOperand(writer, first);
  let before = "";
  for (const link of links.reverse()) {
    if (code.text.length > nestedLengthMax && !code.isPlain) {
      before += `c=${code.text},`;
      code = mapTexts(code, () => "c", "(c!==undefined&&c!==false)");
      mostWords = Math.max(mostWords, writer.expressionWords);
      writer.expressionWords = 0;
      // Reuse temporaries, except when replaying entries of release 0.1.0. There the number of temporaries
      // counts toward the call depth limit, so it must not change.
      mostHeld = Math.max(mostHeld, writer.held);
      if (writer.script.rules.allowsDeepNesting) writer.held = held;
    }
    code = writeLink(writer, link, code);
  }
  writer.expressionWords = Math.max(mostWords, writer.expressionWords);
  writer.held = Math.max(mostHeld, writer.held);
  return before === "" ? code : mapTexts(code, (text) => `(${before}${text})`, `(${before}${code.test})`);
}

/**
 * Returns a copy of `code` with `map` applied to its value expressions, and with its condition (if any)
 * replaced by `test`.
 */
function mapTexts(code: Code, map: (text: string) => string, test: string): Code {
  return {
    ...code,
    text: map(code.text),
    ...(code.all !== undefined && { all: map(code.all) }),
    ...(code.test !== undefined && { test }),
  };
}

function writeLink(writer: FunctionWriter, link: Link, left: Code): Code {
  if (link.kind === "call") return writeCall(writer, link, left);
  const code =
    link.kind === "index"
      ? writeIndex(writer, left, link.key, link.line)
      : writeBinary(writer, link, left, (right) => writeExpression(writer, right));
  if (!code.isPlain) writer.expressionWords += wordsPerOperation;
  return code;
}

function writeOperand(writer: FunctionWriter, expression: Exclude<Expression, Link>): Code {
  switch (expression.kind) {
    case "nil":
      return { text: "undefined", isPlain: true };
    case "boolean":
      return boolean(String(expression.value));
    case "number":
    case "string":
      return literal(expression.value);
    case "varargs":
      return { text: "va[0]", all: "copied(va)" };
    case "function":
      return { text: writer.writeClosure(expression.tree) };
    case "local":
      return writeVariable(writer, expression.variable, expression.isUpvalue);
    case "global":
      return writeGlobal(writer, expression.name, expression.line);
    case "single":
      return withoutName(writeExpression(writer, expression.value));
    case "unary": {
      const operand = writeExpression(writer, expression.operand);
      writer.expressionWords += wordsPerOperation;
      return writeUnary(writer, expression.operator, operand, expression.line);
    }
    case "table": {
      const code = writeTable(writer, expression);
      writer.expressionWords += 2 * wordsPerOperation;
      return code;
    }
  }
}

/** Generates the elements of an array literal that holds all values of an expression list. */
export function writeList(writer: FunctionWriter, expressions: readonly Expression[]): string {
  return expressions
    .map((expression, i) => {
      const { text, all } = writeExpression(writer, expression);
      return all === undefined || i + 1 < expressions.length ? text : `...spread(${all})`;
    })
    .join();
}

function withoutName({ text, test, kind }: Code): Code {
  return { text, ...(test !== undefined && { test }), ...(kind !== undefined && { kind }) };
}

function literal(value: number | string): Code {
  if (typeof value === "string") return { text: quoted(value), test: "true", kind: "string", isPlain: true };
  return { text: String(value), test: "true", kind: "number", isPlain: true };
}

function writeVariable(writer: FunctionWriter, variable: Variable, isUpvalue: boolean): Code {
  const code = {
    text: writer.read(variable),
    name: `${isUpvalue ? "upvalue" : "local"} '${variable.name}'`,
    // Lua reads an upvalue before it evaluates the right operand, which may change it, so it must be copied.
    isPlain: !(isUpvalue && variable.isReassigned),
  };
  if (variable.isAppendedTo && writer.script.rules.hasLinearAppends)
    return { ...code, text: `read(${code.text})`, content: code.text };
  if (!variable.isNumber || variable.isReassigned) return code;
  return { ...code, kind: "number", test: "true" };
}

/**
 * Generates a read of a global. Scripts cannot change globals, so libraries and their functions are resolved
 * at compile time.
 */
function writeGlobal(writer: FunctionWriter, name: string, line: number): Code {
  const { script, tree } = writer;
  const called = `global '${name}'`;
  const globals = script.globals[tree.line === 0 ? 0 : 1];
  const value = globals.get(name);
  if (value === undefined)
    return { text: writer.slowPath(`unknownGlobal(${quoted(name)})`, line), name: called };
  if (name === "KEYS" || name === "ARGV") return { text: `run.${name}`, isPlain: true, name: called };
  if (value === globals) return { text: `globalTable(${script.nameOf(value)})`, name: called };
  return writeConstant(writer, value, called);
}

function writeConstant(writer: FunctionWriter, value: Value, name: string): Code {
  if (typeof value === "number" || typeof value === "string") {
    if (typeof value === "string" || Number.isFinite(value)) return { ...literal(value), name };
  }
  return { text: writer.script.nameOf(value), isPlain: true, name, constant: value };
}

const fieldLengthMax = 256;

function writeIndex(writer: FunctionWriter, table: Code, key: Expression, line: number): Code {
  const field = key.kind === "string" ? key.value : undefined;
  const name = `field '${field ?? "?"}'`;
  const known =
    table.constant instanceof Table && field !== undefined ? table.constant.get(field) : undefined;
  if (known !== undefined) return writeConstant(writer, known, name);
  writer.cost.steps += costs.index;
  // Long or computed keys use the runtime's `index()`, which unlike `field()` charges for the bytes that it
  // compares.
  if (field === undefined || (field.length > fieldLengthMax && writer.script.rules.hasCalibratedCosts)) {
    const { text } = writeExpression(writer, key);
    return { text: writer.slowPath(`index(${table.text},${text}${nameArgument(table)})`, line), name };
  }
  return { text: writer.slowPath(writeField(writer, table.text, field, table), line), name };
}

function writeField({ script }: FunctionWriter, text: string, field: string, table: Code): string {
  return `field(${text},${quoted(field)},${hashText(field, script.rules.hashesAllBytes)}${nameArgument(table)})`;
}

function writeCall(writer: FunctionWriter, call: Call, object: Code): Code {
  const all = writeCalled(writer, call, writeCallee(writer, call, object));
  return { text: `one(${all})`, all };
}

export interface Callee {
  readonly text: string;
  /** For a method call, the code for the receiver (`self`). */
  readonly self: string | undefined;
  /** Whether the callee is a library function that was resolved at compile time. */
  readonly isKnown: boolean;
}

/** Generates the code that resolves the function to call. `object` is the generated code of `call.callee`. */
export function writeCallee(writer: FunctionWriter, call: Call, object: Code): Callee {
  writer.cost.steps += costs.call;
  if (call.method === undefined) {
    if (typeof object.constant === "function") return { text: object.text, self: undefined, isKnown: true };
    const [name, before] = writer.storeInTemporary(object);
    const text = `(${before}typeof ${name}==="function"?${name}:callable(${name}${nameArgument(object)}))`;
    return { text, self: undefined, isKnown: false };
  }
  writer.cost.steps += costs.index;
  writer.cost.items += call.method.length >>> 3;
  const [self, before] = writer.storeInTemporary(object);
  const name = writer.temporary();
  const found = `${before}${name}=${writer.slowPath(writeField(writer, self, call.method, object), call.line)}`;
  const called = quoted(`method '${call.method}'`);
  const text = `(${found},typeof ${name}==="function"?${name}:callable(${name},${called}))`;
  return { text, self, isKnown: false };
}

/**
 * Returns the line number of a call. It is negated for a method call, so that error messages do not count
 * `self` as an argument (see `passed` in error.ts).
 */
export function lineOf({ method, line }: Call): number {
  return method === undefined ? line : -line;
}

/**
 * Generated code for a call's arguments: the single-valued ones (`fixed`), and a trailing call or `...` that
 * may yield any number of values (`open`).
 */
export interface Arguments {
  readonly fixed: readonly string[];
  readonly open: string | undefined;
}

/**
 * Maximum number of arguments passed individually. Each needs a register, so a longer list is built as an
 * array.
 */
const fixedArgumentsMax = 24;

/** Generates an array literal that holds the arguments. */
export function writeArgumentArray({ fixed, open }: Arguments): string {
  return `[${open === undefined ? fixed : [...fixed, `...spread(${open})`]}]`;
}

/**
 * Generates the arguments of a direct JavaScript call, and adds their stack use to the frame size estimate.
 */
export function writeNativeArguments(writer: FunctionWriter, args: Arguments): string[] {
  const { fixed, open } = args;
  const isLong = fixed.length > fixedArgumentsMax;
  writer.expressionWords += wordsPerOperation + (isLong ? 2 : 2 * fixed.length);
  if (isLong) return [`...pushed(${writeArgumentArray(args)},b)`];
  return open === undefined ? [...fixed] : [...fixed, `...pushed(${open},b)`];
}

/**
 * Generates a call from a function that runs as a generator, with its frame on the heap (see
 * run/heap-frames.ts). `mark` is the code that sets the current line.
 */
export function writeHeapCall(writer: FunctionWriter, callee: string, args: Arguments, mark: string): string {
  writer.expressionWords += 2 * wordsPerOperation;
  const enter = writer.script.hasCoroutines ? "invoke" : "enter";
  // Evaluate arguments with long code, and all before them, into temporaries first. This limits nesting in
  // the generated code.
  const parts = [callee, ...args.fixed, ...(args.open === undefined ? [] : [args.open])];
  const lastLong = writer.script.isOnHeap
    ? parts.findLastIndex(({ length }) => length > nestedLengthMax)
    : -1;
  let before = "";
  for (let i = 0; i <= lastLong; i++) {
    const name = writer.temporary();
    before += `${name}=${parts[i]},`;
    parts[i] = name;
  }
  const open = args.open === undefined ? undefined : parts.pop();
  const list = writeArgumentArray({ fixed: parts.slice(1), open });
  return `(${before}(r=${enter}(${parts[0]},${list},${mark}))===pending?yield L:r)`;
}

function writeCalled(writer: FunctionWriter, call: Call, { text: callee, self }: Callee): string {
  writer.arguments = Math.max(writer.arguments, 2 * call.args.length + 2);
  const codes = call.args.map((argument) => writeExpression(writer, argument));
  const open = codes.at(-1)?.all;
  const fixed = codes.slice(0, open === undefined ? undefined : -1).map(({ text }) => text);
  if (self !== undefined) fixed.unshift(self);
  // Set the call's line only after all arguments have been evaluated.
  const mark = writer.mark(lineOf(call), "");
  if (writer.script.isOnHeap || writer.script.hasCoroutines)
    return writeHeapCall(writer, callee, { fixed, open }, mark);
  const args = writeNativeArguments(writer, { fixed, open });
  if (mark === "") return `${callee}(${args})`;
  const last = args.pop();
  if (last === undefined) return `(${mark},${callee})()`;
  const held = writer.temporary();
  args.push(
    last.startsWith("...")
      ? `...(${held}=${last.slice(3)},${mark},${held})`
      : `(${held}=${last},${mark},${held})`,
  );
  return `${callee}(${args})`;
}

function writeTable(writer: FunctionWriter, { list, entries, line }: TableTree): Code {
  writer.cost.steps += costs.table + costs.operation * list.length + costs.table * entries.length;
  const isCounted = list.length === 0 || !isOpen(list.at(-1)!);
  const size = roundedSize(isCounted ? list.length : list.length - 1);
  const items = `[${writeList(writer, list)}]`;
  // Lua rounds up the array size of a long list, which affects the iteration order of keys added later.
  const sized = size > list.length ? `padded(${items},${size})` : items;
  const table = `new Table(${sized}${entries.length === 0 ? "" : `,${roundedSize(entries.length)}`})`;
  if (entries.length === 0) return { text: table };
  const parts = entries.flatMap((pair) => pair.map((part) => writeExpression(writer, part).text));
  return { text: writer.slowPath(`filled(${table},[${parts}])`, line) };
}

/** Rounds a table size up as Lua does, which encodes it as a 3-bit mantissa and an exponent. */
function roundedSize(size: number): number {
  let mantissa = size;
  let exponent = 0;
  for (; mantissa >= 16; exponent++) mantissa = (mantissa + 1) >> 1;
  return mantissa * 2 ** exponent;
}
