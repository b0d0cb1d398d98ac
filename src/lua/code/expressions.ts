import { hashText } from "../hash.ts";
import type { Call, Expression, TableTree, Variable } from "../syntax/tree.ts";
import { Table } from "../table.ts";
import type { Value } from "../value.ts";
import { costs } from "./costs.ts";
import {
  boolean,
  type Code,
  type FunctionWriter,
  isOpen,
  nameArgument,
  nameOfVariable,
  quoted,
} from "./function-writer.ts";
import { writeBinary, writeUnary } from "./operators.ts";

export function writeExpression(writer: FunctionWriter, expression: Expression): Code {
  const write = (part: Expression) => writeExpression(writer, part);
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
      writer.steps += costs.closure;
      return { text: writer.script.writeFunction(expression.tree) };
    case "local":
      return writeVariable(expression.variable, expression.isUpvalue);
    case "global":
      return writeGlobal(writer, expression.name, expression.line);
    case "index":
      return writeIndex(writer, write(expression.table), expression.key, expression.line);
    case "call":
      return writeCall(writer, expression);
    case "single":
      return withoutName(write(expression.value));
    case "unary":
      return writeUnary(writer, expression.operator, write(expression.operand), expression.line);
    case "binary":
      return writeBinary(writer, expression, write);
    case "table":
      return writeTable(writer, expression);
  }
}

/** All values of a list of expressions, as they stand between the parentheses of a call. */
export function writeList(writer: FunctionWriter, expressions: readonly Expression[]): string {
  return expressions
    .map((expression, i) => {
      const { text, all } = writeExpression(writer, expression);
      return all === undefined || i + 1 < expressions.length ? text : `...many(${all})`;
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

function writeVariable(variable: Variable, isUpvalue: boolean): Code {
  const code = {
    text: nameOfVariable(variable),
    name: `${isUpvalue ? "upvalue" : "local"} '${variable.name}'`,
    // Lua copies an upvalue before it computes what stands right of it, which may change it.
    isPlain: !(isUpvalue && variable.isReassigned),
  };
  if (!variable.isNumber || variable.isReassigned) return code;
  return { ...code, kind: "number", test: "true" };
}

/** Scripts cannot change globals. So libraries and their functions are looked up here, and not when the script runs. */
function writeGlobal(writer: FunctionWriter, name: string, line: number): Code {
  const { script, tree } = writer;
  const called = `global '${name}'`;
  const globals = script.globals[tree.line === 0 ? 0 : 1];
  const value = globals.get(name);
  if (value === undefined)
    return { text: writer.slowly(`unknownGlobal(${quoted(name)})`, line), name: called };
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

function writeIndex(writer: FunctionWriter, table: Code, key: Expression, line: number): Code {
  const field = key.kind === "string" ? key.value : undefined;
  const name = `field '${field ?? "?"}'`;
  const known =
    table.constant instanceof Table && field !== undefined ? table.constant.get(field) : undefined;
  if (known !== undefined) return writeConstant(writer, known, name);
  writer.steps += costs.index;
  if (field === undefined) {
    const { text } = writeExpression(writer, key);
    return { text: writer.slowly(`index(${table.text},${text}${nameArgument(table)})`, line), name };
  }
  return { text: writer.slowly(writeField(table.text, field, table), line), name };
}

function writeField(text: string, field: string, table: Code): string {
  return `field(${text},${quoted(field)},${hashText(field)}${nameArgument(table)})`;
}

function writeCall(writer: FunctionWriter, call: Call): Code {
  const all = writeCalled(writer, call, writeCallee(writer, call));
  return { text: `one(${all})`, all };
}

export interface Callee {
  readonly text: string;
  /** The object, if the function is a method. */
  readonly self: string | undefined;
  /** The function belongs to a library. */
  readonly isKnown: boolean;
}

export function writeCallee(writer: FunctionWriter, call: Call): Callee {
  writer.steps += costs.call;
  const object = writeExpression(writer, call.callee);
  if (call.method === undefined) {
    if (typeof object.constant === "function") return { text: object.text, self: undefined, isKnown: true };
    const [name, before] = writer.hold(object);
    const text = `(${before}typeof ${name}==="function"?${name}:callable(${name}${nameArgument(object)}))`;
    return { text, self: undefined, isKnown: false };
  }
  writer.steps += costs.index;
  const [self, before] = writer.hold(object);
  const name = writer.temporary();
  const found = `${before}${name}=${writer.slowly(writeField(self, call.method, object), call.line)}`;
  const called = quoted(`method '${call.method}'`);
  const text = `(${found},typeof ${name}==="function"?${name}:callable(${name},${called}))`;
  return { text, self, isKnown: false };
}

/** The line of a call, which is negative for a method: `passed` in error.ts. */
export function lineOf({ method, line }: Call): number {
  return method === undefined ? line : -line;
}

function writeCalled(writer: FunctionWriter, call: Call, { text: callee, self }: Callee): string {
  writer.arguments = Math.max(writer.arguments, 2 * call.args.length + 2);
  const codes = call.args.map((argument) => writeExpression(writer, argument));
  const args = codes.map(({ text, all }, i) =>
    all === undefined || i + 1 < codes.length ? text : `...many(${all})`,
  );
  if (self !== undefined) args.unshift(self);
  // The line of the call holds when all arguments are computed.
  const mark = writer.mark(lineOf(call), "");
  if (writer.script.hasCoroutines)
    return `(yield*invoke(${callee},[${args}]${mark === "" ? "" : `,${mark}`}))`;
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
  writer.steps += costs.table + costs.operation * list.length + costs.table * entries.length;
  const isCounted = list.length === 0 || !isOpen(list.at(-1)!);
  const size = roundedSize(isCounted ? list.length : list.length - 1);
  const items = `[${writeList(writer, list)}]`;
  // Lua reserves a little more than is needed for a long list, which shows in the order of keys that come later.
  const sized = size > list.length ? `padded(${items},${size})` : items;
  const table = `new Table(${sized}${entries.length === 0 ? "" : `,${roundedSize(entries.length)}`})`;
  if (entries.length === 0) return { text: table };
  const parts = entries.flatMap((pair) => pair.map((part) => writeExpression(writer, part).text));
  return { text: writer.slowly(`filled(${[table, ...parts]})`, line) };
}

/** Lua keeps the sizes of a new table in three bits and an exponent. */
function roundedSize(size: number): number {
  let mantissa = size;
  let exponent = 0;
  for (; mantissa >= 16; exponent++) mantissa = (mantissa + 1) >> 1;
  return mantissa * 2 ** exponent;
}
