import type { Block, Call, Expression, Statement, Variable } from "../syntax/tree.ts";
import { Cost, costs } from "./costs.ts";
import {
  type Callee,
  lineOf,
  writeArgumentArray,
  writeCallee,
  writeExpression,
  writeHeapCall,
  writeList,
  writeNativeArguments,
} from "./expressions.ts";
import { type Code, type FunctionWriter, isOpen, nameArgument } from "./function-writer.ts";

/** What a function or a loop adds to its block. */
interface Frame {
  /** Its parameters or loop variables. */
  readonly variables?: readonly Variable[];
  /** Generate the code before and after the statements. */
  readonly begin?: () => string;
  readonly end?: () => string;
}

/** Generates the statements of a block. */
export function writeBlock(
  writer: FunctionWriter,
  block: Block,
  { variables = [], begin, end }: Frame = {},
): string {
  const start = writer.roots.beginBlock();
  let text = (begin?.() ?? "") + writer.roots.writeScope(variables, block.flatMap(localsOf));
  writer.line = 0;
  for (const statement of block) {
    writer.held = 0;
    writer.cost.steps += costs.operation;
    text += writer.mark(statement.line, ";") + writeStatement(writer, statement);
  }
  text += end?.() ?? "";
  writer.line = 0;
  return text + writer.roots.endBlock(start);
}

function localsOf(statement: Statement): readonly Variable[] {
  if (statement.kind === "local") return statement.variables;
  return statement.kind === "local function" ? [statement.variable] : [];
}

/**
 * Generates a loop body. Each iteration first charges its own cost to the script's budget. `items` is the
 * number of operands and operators that it also evaluates outside the block, such as in the condition.
 */
function writeLoopBody(writer: FunctionWriter, block: Block, items: number, frame: Frame): string {
  const { cost, roots } = writer;
  const { loop } = roots;
  writer.cost = new Cost();
  writer.cost.steps = costs.round;
  writer.cost.items = items;
  roots.loop = roots.beginBlock();
  const text = writeBlock(writer, block, frame);
  const chargeCode = `if((budget.steps-=${writer.steps})<0)exhausted();`;
  const prologue = chargeCode + writer.writeRefund() + writer.writeExtraCost();
  writer.cost = cost;
  roots.loop = loop;
  return `{${prologue}${text}}`;
}

function writeBreak({ roots }: FunctionWriter): string {
  return `{${roots.writeRelease(roots.loop!)}break}`;
}

function writeStatement(writer: FunctionWriter, statement: Statement): string {
  switch (statement.kind) {
    case "local":
      return writeLocal(writer, statement.variables, statement.values);
    case "local function": {
      const target = writer.declare(statement.variable);
      return `${target}=${writer.writeClosure(statement.tree)};`;
    }
    case "assignment":
      return writeAssignment(writer, statement.targets, statement.values);
    case "call":
      return `${writeExpression(writer, statement.call).all};`;
    case "do":
      return `{${writeBlock(writer, statement.block)}}`;
    case "if":
      return writeIf(writer, statement);
    case "while":
      return writeWhile(writer, statement);
    case "repeat": {
      const end = () => {
        const mark = writer.mark(statement.testLine, ";");
        writer.held = 0;
        return `${mark}if(${writer.test(writeExpression(writer, statement.test))})${writeBreak(writer)}`;
      };
      return `for(;;)${writeLoopBody(writer, statement.block, 0, { end })}`;
    }
    case "for":
      return writeNumericFor(writer, statement);
    case "for in":
      return writeForIn(writer, statement);
    case "return":
      return writeReturn(writer, statement.values);
    case "break":
      return writeBreak(writer);
  }
}

function writeWhile(
  writer: FunctionWriter,
  { test, block, line }: Extract<Statement, { kind: "while" }>,
): string {
  const { cost } = writer;
  const { steps, items, bytes } = cost;
  const condition = writer.test(writeExpression(writer, test));
  // The enclosing block is charged for the first evaluation of the condition, and each iteration for the
  // next.
  const again = Math.max(cost.steps - steps, cost.items - items);
  const begin = () => {
    writer.cost.bytes += cost.bytes - bytes;
    return "";
  };
  return `while(L=${line},${condition})${writeLoopBody(writer, block, again, { begin })}`;
}

function writeLocal(
  writer: FunctionWriter,
  variables: readonly Variable[],
  values: readonly Expression[],
): string {
  const codes = values.map((value) => writeExpression(writer, value));
  for (const [i, variable] of variables.entries()) variable.isNumber = codes[i]?.kind === "number";
  const [before, texts] = adjust(writer, values, codes, variables.length);
  const declared = variables.map((variable, i) => `${writer.declare(variable)}=${texts[i]};`);
  return before + declared.join("");
}

/**
 * Adjusts a value list to `count` values, as in a Lua assignment. Returns any setup code and the code for
 * each value.
 */
function adjust(
  writer: FunctionWriter,
  values: readonly Expression[],
  codes: readonly Code[],
  count: number,
): readonly [before: string, texts: string[]] {
  const texts = codes.map(({ text }) => text);
  const last = values.at(-1);
  if (last !== undefined && isOpen(last) && count > values.length) {
    const [all, target] = writer.declareHidden();
    const names = Array.from({ length: count }, (_, i) => `${all}[${i}]`);
    return [
      `${target}=[${texts
        .slice(0, -1)
        .map((text) => `${text},`)
        .join("")}...spread(${codes.at(-1)!.all})];`,
      names,
    ];
  }
  if (texts.length > count) texts[count - 1] = `[${texts.splice(count - 1)}][0]`;
  while (texts.length < count) texts.push("undefined");
  return ["", texts];
}

function writeAssignment(
  writer: FunctionWriter,
  targets: readonly Expression[],
  values: readonly Expression[],
): string {
  if (targets.length === 1 && values.length === 1) {
    const place = writeTarget(writer, targets[0]!);
    return place(writeExpression(writer, values[0]!).text);
  }
  // Evaluate the target tables and keys first, then all values, and assign from right to left.
  let text = "";
  const hold = (value: string): string => {
    const name = writer.temporary();
    text += `${name}=${value};`;
    return name;
  };
  const places = targets.map((target) => writeTarget(writer, target, hold));
  const codes = values.map((value) => writeExpression(writer, value));
  const [before, texts] = adjust(writer, values, codes, targets.length);
  text += before;
  const names = texts.map(hold);
  return (
    text +
    places
      .map((place, i) => place(names[i]!))
      .reverse()
      .join("")
  );
}

/**
 * Returns a function that generates an assignment of the given value code to `target`, a variable or table
 * field.
 */
function writeTarget(
  writer: FunctionWriter,
  target: Expression,
  hold: (value: string) => string = (value) => value,
): (value: string) => string {
  writer.cost.items += 2;
  if (target.kind === "local") return (value) => writer.assign(target.variable, value);
  if (target.kind !== "index") return (value) => `protectedGlobal(${value});`;
  writer.cost.steps += 2 * costs.index;
  const table = writeExpression(writer, target.table);
  const key = writeExpression(writer, target.key);
  const parts = [table, key].map(({ text }) => hold(text));
  return (value) => `setIndex(${parts},${value}${nameArgument(table)});`;
}

function writeIf(
  writer: FunctionWriter,
  { branches, otherwise }: Extract<Statement, { kind: "if" }>,
): string {
  // Each branch breaks out of one labeled block, so a long elseif chain causes no nesting.
  const label = `b${writer.script.nextId()}`;
  const leave = branches.length > 1 || otherwise !== undefined ? `break ${label};` : "";
  let text = "";
  for (const { test, block, line } of branches) {
    const mark = writer.mark(line, ";");
    text += `${mark}if(${writer.test(writeExpression(writer, test))}){${writeBlock(writer, block)}${leave}}`;
  }
  if (otherwise !== undefined) text += writeBlock(writer, otherwise);
  return leave === "" ? text : `${label}:{${text}}`;
}

function writeNumericFor(
  writer: FunctionWriter,
  { variable, first, last, step, block }: Extract<Statement, { kind: "for" }>,
): string {
  const [i, declareI] = writer.declareHidden(true);
  const [limit, declareLimit] = writer.declareHidden(true);
  const [by, declareBy] = writer.declareHidden(true);
  const bound = (value: Expression | undefined, what: string) => {
    if (value === undefined) return "1";
    const { text, kind } = writeExpression(writer, value);
    return kind === "number" ? text : `bound(${text},"${what}")`;
  };
  const bounds = `${declareI}=${bound(first, "initial value")};${declareLimit}=${bound(last, "limit")};${declareBy}=${bound(step, "step")}`;
  // Lua subtracts the step and adds it back before the first iteration, which may round the value.
  const begun = `${bounds};${i}=${i}-${by}+${by};`;
  const round = writeLoopBody(writer, block, 0, {
    variables: [variable],
    begin: () => `${writer.declare(variable)}=${i};`,
  });
  if (step === undefined) return `${begun}for(;${i}<=${limit};${i}++)${round}`;
  return `${begun}for(;${by}>0?${i}<=${limit}:${i}>=${limit};${i}+=${by})${round}`;
}

function writeForIn(
  writer: FunctionWriter,
  { variables, values, block, line }: Extract<Statement, { kind: "for in" }>,
): string {
  const [walk, target] = writer.declareHidden();
  const text = `${target}=new Walk([${writeList(writer, values)}]);`;
  const source = (i: number) => `${walk}.${["key", "value"][i] ?? `all[${i}]`}`;
  const begin = () => variables.map((variable, i) => `${writer.declare(variable)}=${source(i)};`).join("");
  writer.cost.steps += costs.call;
  return `${text}while(L=${line},${walk}.next())${writeLoopBody(writer, block, 0, { variables, begin })}`;
}

function writeReturn(writer: FunctionWriter, values: readonly Expression[]): string {
  const [first] = values;
  if (values.length === 1 && first!.kind === "call" && !writer.script.hasCoroutines) {
    const callee = writeCallee(writer, first, writeExpression(writer, first.callee));
    if (!callee.isKnown) return writeTailCall(writer, first, callee);
  }
  const held = writer.temporary();
  const { text, all } =
    values.length === 1 ? writeExpression(writer, first!) : { text: `[${writeList(writer, values)}]` };
  return `${held}=${all ?? text};${writer.leave}return ${held};`;
}

/**
 * Generates `return f(…)` as a tail call, so that a chain of such calls uses bounded stack (see
 * run/tail-calls.ts).
 */
function writeTailCall(writer: FunctionWriter, call: Call, callee: Callee): string {
  const name = writer.temporary();
  let text = `${name}=${callee.text};`;
  const fixed = callee.self === undefined ? [] : [callee.self];
  let open: string | undefined;
  for (const [i, argument] of call.args.entries()) {
    const { text: one, all } = writeExpression(writer, argument);
    const isSpread = all !== undefined && i + 1 === call.args.length;
    const held = writer.temporary();
    text += `${held}=${isSpread ? all : one};`;
    if (isSpread) open = held;
    else fixed.push(held);
  }
  text += writer.mark(lineOf(call), ";");
  const args = { fixed, open };
  const operands = `budget.depth+w,${name},${writeArgumentArray(args)}`;
  const most = writer.expressionWords;
  writer.expressionWords = 0;
  const [ordinary, tail] = writer.script.isOnHeap
    ? [writeHeapCall(writer, name, args, ""), `yield*tailCallOnHeap(${operands},L)`]
    : [`${name}(${writeNativeArguments(writer, args)})`, `tailCall(${operands})`];
  writer.expressionWords = Math.max(most, writer.expressionWords);
  text += `${name}=budget.depth>${writer.script.rules.tailDepth}?${ordinary}:${tail};`;
  return `${text}${writer.leave}return ${name};`;
}
