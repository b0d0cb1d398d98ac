import { type Node, parseSync, type Span, Visitor } from "oxc-parser";

/** A replacement for an expression of a source file, or for a part of a Lua script in a template literal. */
export interface Mutation extends Span {
  readonly text: string;
  readonly language: "typescript" | "lua";
}

/** Returns all mutations of a TypeScript file. */
export function mutationsOf(source: string): Mutation[] {
  const mutations: Mutation[] = [];
  /** Types and property names are not expressions, and an assertion fails only together with another bug. */
  const excluded: Span[] = [];
  const textOf = ({ start, end }: Span): string => source.slice(start, end);
  const replace = ({ start, end }: Span, ...texts: string[]): void => {
    for (const text of texts)
      if (text !== source.slice(start, end)) mutations.push({ start, end, text, language: "typescript" });
  };
  const swapOperator = (node: Span & { left: Node; operator: string; right: Node }): void => {
    for (const other of swaps[node.operator] ?? [])
      replace(node, `${textOf(node.left)} ${other} ${textOf(node.right)}`);
  };
  new Visitor({
    TSLiteralType: (node) => excluded.push(node),
    Property: ({ key, computed }) => computed || excluded.push(key),
    CallExpression: (node) => /^assert\b/.test(textOf(node.callee)) && excluded.push(node),
    IfStatement: ({ test }) => replace(test, "true", "false"),
    ConditionalExpression: ({ test }) => replace(test, "true", "false"),
    LogicalExpression: (node) => replace(node, textOf(node.left), textOf(node.right)),
    BinaryExpression: swapOperator,
    AssignmentExpression: swapOperator,
    UnaryExpression: (node) => node.operator === "!" && replace(node, textOf(node.argument)),
    MemberExpression: (node) =>
      textOf(node).startsWith("Math.") && replace(node, ...(swaps[textOf(node)] ?? [])),
    ExpressionStatement: ({ expression }) =>
      textOf(expression).startsWith("super(") || replace(expression, "void 0"),
    Literal(node) {
      if (typeof node.value === "boolean") replace(node, String(!node.value));
      if (node.value === 0 || node.value === 1) replace(node, String(1 - node.value));
    },
    TemplateLiteral(node) {
      if (!textOf(node).includes("redis.call(")) return;
      for (const { start, value } of node.quasis)
        mutations.push(...luaMutationsOf(value.raw, source.indexOf(value.raw, start)));
    },
  }).visit(parseSync("source.ts", source).program);
  return mutations.filter(
    ({ start, end }) => !excluded.some((span) => span.start <= start && end <= span.end),
  );
}

/** Returns the mutations of a part of a Lua script, which starts at `offset` of its file. */
function luaMutationsOf(script: string, offset: number): Mutation[] {
  return luaRules.flatMap(([pattern, ...texts]) =>
    [...script.matchAll(pattern)].flatMap(({ 0: found, index }) =>
      texts.map(
        (text): Mutation => ({
          start: offset + index,
          end: offset + index + found.length,
          text,
          language: "lua",
        }),
      ),
    ),
  );
}

/** Returns a source in which each mutation applies only while `isMutantActive` returns true for its ID. */
export function withSwitches(
  source: string,
  mutations: readonly (Mutation & { readonly id: string })[],
): string {
  const insertions = mutations.flatMap(({ id, start, end, text, language }) => {
    const condition = `isMutantActive("${id}")`;
    const [before, after] =
      language === "lua"
        ? [`\${${condition} ? \`${text}\` : \``, "`}"]
        : [`(${condition} ? (${text}) : (`, "))"];
    // At one offset, the switches that end there are closed first, and then the outermost one is opened.
    return [
      { offset: start, order: source.length - end, text: before },
      { offset: end, order: -1, text: after },
    ];
  });
  insertions.sort((a, b) => a.offset - b.offset || a.order - b.order);
  const parts = insertions.map(
    ({ offset, text }, i) => source.slice(insertions[i - 1]?.offset ?? 0, offset) + text,
  );
  return parts.join("") + source.slice(insertions.at(-1)?.offset ?? 0);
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
  // A line with one call or assignment that opens no function.
  [/(?<=\n *)(?!.*\bfunction\b)[\w.]+(?:\(.*\)| = .*)(?=\n)/g, ""],
];
