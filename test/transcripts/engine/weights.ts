import { basename } from "node:path";
import { type Node, parseSync, Visitor } from "oxc-parser";

/** A number in the source that decides how many steps an operation is charged. */
interface Weight {
  /** The name of its constant or property, or else the charge that contains it. */
  readonly name: string;
  readonly value: number;
  readonly start: number;
  readonly end: number;
}

/** The functions whose arguments are steps. */
const chargingFunction = /(^|\.#?)(spend\w*|charge|addWork)$/;
/** The variables, properties and functions that hold or return steps. */
const stepsName = /(^|\.#?)(steps|(extraW|w)ork)$|^steps(Per|To|Of)|[a-z]Steps$|^bytesPerStep$/;

/** Returns the constants of a costs.ts, and the numbers that any file adds to a step count or multiplies in one. */
export function weightsIn(path: string, source: string): Weight[] {
  const weights = new Map<number, Weight>();
  const textOf = ({ start, end }: Node): string => source.slice(start, end).replace(/\s+/g, " ");
  const add = (name: string, node: Node | null): void => {
    if (node?.type === "ObjectExpression") {
      for (const each of node.properties) if (each.type === "Property") add(textOf(each.key), each.value);
    } else if (node?.type === "Literal" && typeof node.value === "number" && node.value !== 0)
      weights.set(node.start, { name, value: node.value, start: node.start, end: node.end });
    else if (node !== null) for (const operand of operandsOf(node)) add(name, operand);
  };
  const holdsSteps = (name: string): boolean => basename(path) === "costs.ts" || stepsName.test(name);
  let functionName = "";
  new Visitor({
    VariableDeclarator: ({ id, init }) => {
      if (id.type === "Identifier" && holdsSteps(id.name)) add(id.name, init);
    },
    FunctionDeclaration: ({ id }) => {
      functionName = id?.name ?? "";
    },
    "FunctionDeclaration:exit": () => {
      functionName = "";
    },
    ReturnStatement: ({ argument }) => {
      if (holdsSteps(functionName)) add(functionName, argument);
    },
    AssignmentExpression: (node) => {
      if (/^[+-]=$/.test(node.operator) && stepsName.test(textOf(node.left))) add(textOf(node), node.right);
    },
    CallExpression: (node) => {
      if (chargingFunction.test(textOf(node.callee)))
        for (const each of node.arguments) add(textOf(node), each);
    },
  }).visit(parseSync(path, source, { preserveParens: false }).program);
  return [...weights.values()].sort((a, b) => a.start - b.start);
}

/** Returns the terms, factors or alternatives of an expression. */
function operandsOf(node: Node): readonly Node[] {
  if (node.type === "TSAsExpression") return [node.expression];
  if (node.type === "ConditionalExpression") return [node.consequent, node.alternate];
  return node.type === "BinaryExpression" && /^[+*/]$/.test(node.operator) ? [node.left, node.right] : [];
}
