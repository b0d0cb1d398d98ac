import assert from "node:assert/strict";
import { type Node, parseSync, type Span, Visitor } from "oxc-parser";

/** A replacement for one range of a source file. */
export interface Mutant extends Span {
  readonly text: string;
}

/** Returns all mutants of a TypeScript file, or of the functions and methods with the given names. */
export function mutantsOf(source: string, names: readonly string[]): Mutant[] {
  const mutants: Mutant[] = [];
  const functions: (Span & { name: string })[] = [];
  const textOf = ({ start, end }: Span): string => source.slice(start, end);
  const replace = ({ start, end }: Span, ...texts: string[]): void => {
    for (const text of texts) mutants.push({ start, end, text });
  };
  const swapOperator = ({ left, operator, right }: { left: Node; operator: string; right: Node }): void => {
    const start = source.indexOf(operator, left.end);
    assert.ok(start < right.start);
    replace({ start, end: start + operator.length }, ...(swaps[operator] ?? []));
  };
  new Visitor({
    FunctionDeclaration: (node) => functions.push({ ...node, name: textOf(node.id!) }),
    MethodDefinition: (node) => functions.push({ ...node, name: textOf(node.key) }),
    IfStatement: ({ test }) => replace(test, "true", "false"),
    ConditionalExpression: ({ test }) => replace(test, "true", "false"),
    LogicalExpression: (node) => replace(node, `(${textOf(node.left)})`, `(${textOf(node.right)})`),
    BinaryExpression: swapOperator,
    AssignmentExpression: swapOperator,
    UnaryExpression: (node) => node.operator === "!" && replace(node, textOf(node.argument)),
    MemberExpression: (node) => replace(node, ...(swaps[textOf(node)] ?? [])),
    ExpressionStatement: (node) => replace(node, ";"),
    Literal(node) {
      if (typeof node.value === "boolean") replace(node, String(!node.value));
      if (node.value === 0 || node.value === 1) replace(node, String(1 - node.value));
    },
    TemplateElement(node) {
      if (!node.value.raw.includes("redis.call(")) return;
      for (const [pattern, ...texts] of luaRules)
        for (const { 0: found, index } of textOf(node).matchAll(pattern))
          replace({ start: node.start + index, end: node.start + index + found.length }, ...texts);
    },
  }).visit(parseSync("source.ts", source).program);
  if (names.length === 0) return mutants;
  return names.flatMap((name) => {
    const spans = functions.filter((one) => one.name === name);
    assert.ok(spans.length > 0, `there is no function ${name}`);
    return mutants.filter(({ start }) => spans.some((span) => span.start <= start && start < span.end));
  });
}

const swaps: Readonly<Record<string, readonly string[]>> = {
  "===": ["!=="],
  "!==": ["==="],
  "<": ["<=", ">="],
  "<=": ["<", ">"],
  ">": [">=", "<="],
  ">=": [">", "<"],
  "+": ["-"],
  "-": ["+"],
  "*": ["/"],
  "/": ["*"],
  "+=": ["-="],
  "-=": ["+="],
  "|=": ["="],
  "||=": ["="],
  "&&=": ["="],
  "??=": ["="],
  "Math.min": ["Math.max"],
  "Math.max": ["Math.min"],
};

/** Patterns in Lua scripts, each with its replacements. */
const luaRules: readonly (readonly [RegExp, ...string[]])[] = [
  [/(?<=if ).+?(?= then)/g, "true", "false"],
  [/ and /g, " or "],
  [/ or /g, " and "],
  [/\bnot /g, ""],
  [/ == /g, " ~= "],
  [/ ~= /g, " == "],
  [/ < /g, " <= ", " >= "],
  [/ > /g, " >= ", " <= "],
  [/ >= /g, " > ", " < "],
  [/ \+ /g, " - "],
  [/ - /g, " + "],
  [/math\.min/g, "math.max"],
  [/math\.max/g, "math.min"],
  // A line with one call or assignment.
  [/(?<=^ *)[\w.]+(?:\(.*\)| = .*)$/gm, ""],
];
