import type { Int64 } from "../base/int64.ts";
import type { Arguments } from "./arguments.ts";

/**
 * One condition of the IF command, such as `stock NUMBER > 0`: a key, the attribute to compare, an
 * operator and an operand.
 */
export interface Condition {
  /** Position of the key among the arguments. */
  readonly key: number;
  readonly attribute: ComparedAttribute;
  /**
   * Whether the condition holds, given the result of comparing the key's attribute with the operand. A
   * negative `order` means that the attribute is smaller.
   */
  readonly allows: (order: number) => boolean;
  /** Position of the operand among the arguments. */
  readonly operand: number;
  /** The operand parsed as an integer; 0 for the attributes "value" and "number". */
  readonly number: Int64;
}

export type ComparedAttribute = (typeof attributes)[number];

/**
 * Parses the conditions of IF, each of which takes five arguments including the preceding IF or AND:
 *
 *     IF stock NUMBER > 0 AND owner VALUE = me
 *
 * Returns an error reply text if they are invalid.
 */
export function readConditions(args: Arguments): readonly Condition[] | string {
  const conditions: Condition[] = [];
  // Each condition has five arguments, counting the IF or AND before it.
  if (args.count % argsPerCondition !== 0) return syntaxError;
  for (let at = 1; at < args.count; at += argsPerCondition) {
    if (at > 1 && !args.is(at - 1, "and")) return syntaxError;
    const attribute = attributes.find((each) => args.is(at + 1, each));
    if (attribute === undefined)
      return `ERR syntax error: IF compares ${attributeList} of a key, not '${args.quoted(at + 1)}'`;
    const allows = comparisons.get(args.text(at + 2));
    if (allows === undefined)
      return `ERR syntax error: IF compares with ${[...comparisons.keys()].join(" ")}, not '${args.quoted(at + 2)}'`;
    const isInteger = attribute !== "value" && attribute !== "number";
    const number = isInteger ? args.integer(at + 3) : 0;
    if (number === undefined) return "ERR value is not an integer or out of range";
    conditions.push({ key: at, attribute, allows, operand: at + 3, number });
  }
  return conditions;
}

const attributes = ["value", "number", "version", "revision", "created", "lease"] as const;
const attributeList: string = attributes.map((attribute) => attribute.toUpperCase()).join(", ");
const argsPerCondition = 5;
const syntaxError =
  "ERR syntax error: a condition is KEY FACT COMPARISON OPERAND, and AND stands between two";

const comparisons: ReadonlyMap<string, Condition["allows"]> = new Map([
  ["=", (order: number) => order === 0],
  ["!=", (order: number) => order !== 0],
  ["<", (order: number) => order < 0],
  ["<=", (order: number) => order <= 0],
  [">", (order: number) => order > 0],
  [">=", (order: number) => order >= 0],
]);
