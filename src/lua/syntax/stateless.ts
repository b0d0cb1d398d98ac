import type { Rules } from "../rules.ts";
import { parse } from "./parser.ts";
import type { Call, Expression, Statement, Variable } from "./tree.ts";

/**
 * Whether the functions that a script defines share no mutable state between calls: no top-level variable is
 * reassigned or holds a mutable table. If so, the functions only need to be created once.
 */
export function isStateless(text: string, source: string, rules: Rules): boolean {
  return parse(text, source, rules).main.block.every((statement) => isHarmless(statement, rules));
}

/**
 * Whether a top-level statement creates no mutable state. Release 0.1.0 treated every call and return as
 * stateless, although a call may create stateful closures. That behavior remains for replaying its
 * log entries.
 */
function isHarmless(statement: Statement, { detectsStatefulCalls }: Rules): boolean {
  switch (statement.kind) {
    case "local function":
      return isConstant(statement.variable);
    case "local":
      return statement.variables.every(isConstant) && statement.values.every(isUnchanging);
    case "call":
      return !detectsStatefulCalls || isPlainLibraryCall(statement.call);
    case "return":
      return !detectsStatefulCalls || statement.values.every(isUnchanging);
    default:
      return false;
  }
}

/**
 * Whether this is a library call, such as `redis.register_function(…)`, that runs none of the script's own
 * code.
 */
function isPlainLibraryCall({ callee, args }: Call): boolean {
  return (
    callee.kind === "index" &&
    callee.table.kind === "global" &&
    isUnchanging(callee) &&
    args.every(isPlainArgument)
  );
}

/**
 * Whether an argument can be evaluated without a call. Table literals are allowed, because the library
 * function does not return them to the script.
 */
function isPlainArgument(value: Expression): boolean {
  if (value.kind !== "table") return value.kind === "local" || isUnchanging(value);
  return (
    value.list.every(isPlainArgument) &&
    value.entries.every(([key, item]) => key.kind === "string" && isPlainArgument(item))
  );
}

function isConstant({ isReassigned }: Variable): boolean {
  return !isReassigned;
}

/**
 * Whether an expression yields an immutable value. Globals and their fields count, because libraries are
 * read-only.
 */
function isUnchanging(expression: Expression): boolean {
  let value = expression;
  for (; value.kind === "index"; value = value.table) if (!isUnchanging(value.key)) return false;
  switch (value.kind) {
    case "nil":
    case "boolean":
    case "number":
    case "string":
    case "function":
    case "global":
      return true;
    case "unary":
      return isUnchanging(value.operand);
    default:
      return false;
  }
}
