import type { Binary, Expression } from "../syntax/tree.ts";
import { costs } from "./costs.ts";
import { boolean, type Code, type FunctionWriter, nameArgument, quoted } from "./function-writer.ts";

/**
 * Once a block has this many operands and operators, arithmetic is emitted as runtime calls without an inline
 * fast path.
 */
const compactFrom = 2_000;

/**
 * Generates a binary operation whose left operand is already generated: inline for two numbers, and through a
 * runtime function otherwise.
 */
export function writeBinary(
  writer: FunctionWriter,
  { operator, right, line, isAppend }: Binary,
  first: Code,
  write: (expression: Expression) => Code,
): Code {
  writer.cost.steps += costs.operation;
  writer.script.countOperation();
  if (operator === "and" || operator === "or")
    return writeLogical(writer, operator, first, () => write(right));
  const names = (a: Code, b: Code) => {
    return a.name === undefined && b.name === undefined ? "" : `,${quoted(a.name)},${quoted(b.name)}`;
  };
  if (operator === "..") {
    const second = write(right);
    writer.cost.steps += costs.index;
    const head = isAppend && first.content ? `append(${first.content}` : `concat(${first.text}`;
    const text = `${head},${second.text}${names(first, second)})`;
    return { text: writer.slowPath(text, line), kind: "string" };
  }
  if (operator === "==" || operator === "~=")
    return writeEqual(writer, operator === "~=", first, write(right));
  // V8 does not optimize a huge function, so an inline fast path would only make it slower to compile.
  if (
    writer.cost.items > compactFrom &&
    writer.script.rules.hasCalibratedCosts &&
    !first.isPlain &&
    operator[0] !== "<" &&
    operator[0] !== ">"
  ) {
    const second = write(right);
    return {
      text: writer.slowPath(
        `arithmetic("${operator}",${first.text},${second.text}${names(first, second)})`,
        line,
      ),
    };
  }
  // A local variable on the left is not copied to a temporary. If a call in the right operand assigns it, the
  // operation therefore uses the new value, as in Lua.
  const [a, beforeA] = writer.storeInTemporary(first);
  const second = write(right);
  const [b, beforeB] = writer.storeInTemporary(second);
  const unknown = [[first, a] as const, [second, b] as const].filter(([{ kind }]) => kind !== "number");
  const areNumbers = unknown.map(([, name]) => `typeof ${name}==="number"`).join("&&");
  const choose = (fast: string, slow: string) => {
    if (areNumbers === "") return `(${beforeA}${beforeB}${fast})`;
    return `(${beforeA}${beforeB}${areNumbers}?${fast}:${writer.slowPath(slow, line)})`;
  };
  if (operator[0] === "<" || operator[0] === ">") {
    const compare = operator.length === 1 ? "less" : "lessOrEqual";
    const operands = operator[0] === "<" ? `${a},${b}` : `${b},${a}`;
    return boolean(choose(`${a}${operator}${b}`, `${compare}(${operands})`));
  }
  const text = choose(
    arithmetic(operator, a, b),
    `arithmetic("${operator}",${a},${b}${names(first, second)})`,
  );
  return areNumbers === "" ? { text, kind: "number" } : { text };
}

function arithmetic(operator: string, a: string, b: string): string {
  if (operator === "%") return `modulo(${a},${b})`;
  return operator === "^" ? `power(${a},${b})` : `${a}${operator}${b}`;
}

function writeLogical(writer: FunctionWriter, operator: "and" | "or", left: Code, write: () => Code): Code {
  const [a, before] = writer.storeInTemporary(left);
  const isTrue = left.kind === "boolean" ? `${before}${a}` : `${before}${a}!==undefined&&${a}!==false`;
  const { line } = writer;
  const right = write();
  if (writer.line !== line) writer.line = 0;
  const text = operator === "and" ? `(${isTrue}?${right.text}:${a})` : `(${isTrue}?${a}:${right.text})`;
  const sign = operator === "and" ? "&&" : "||";
  return { text, test: `(${writer.test(left)}${sign}${writer.test(right)})` };
}

function writeEqual(writer: FunctionWriter, isNot: boolean, left: Code, right: Code): Code {
  // Charge by length, because comparing with a string literal may read all its bytes.
  for (const { kind, isPlain, text } of [left, right])
    if (kind === "string" && isPlain) writer.cost.items += text.length >>> 3;
  // Only tables can have an `__eq` metamethod.
  const isSimple = [left, right].some(({ kind, text }) => kind !== undefined || text === "undefined");
  const first = right.text === '""' ? peeked(left) : left.text;
  if (isSimple) return boolean(`(${first}${isNot ? "!==" : "==="}${right.text})`);
  return boolean(`${isNot ? "!" : ""}equal(${left.text},${right.text})`);
}

/** Generates an operand of which at most the length is used. */
function peeked({ text, content }: Code): string {
  return content === undefined ? text : `peek(${content})`;
}

export function writeUnary(writer: FunctionWriter, operator: string, operand: Code, line: number): Code {
  writer.cost.steps += costs.operation;
  if (operator === "not") return boolean(`!${writer.test(operand)}`);
  if (operator === "#") {
    writer.cost.steps += costs.index;
    return {
      text: writer.slowPath(`length(${peeked(operand)}${nameArgument(operand)})`, line),
      kind: "number",
    };
  }
  if (operand.kind === "number") return { text: `(-${operand.text})`, kind: "number" };
  const [name, before] = writer.storeInTemporary(operand);
  const slow = writer.slowPath(`negate(${name}${nameArgument(operand)})`, line);
  return { text: `(${before}typeof ${name}==="number"?-${name}:${slow})` };
}
