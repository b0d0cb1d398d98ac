import { budget } from "../budget.ts";
import { stackOverflow } from "../error.ts";
import { none } from "../kinds.ts";
import type { LuaFunction, Value, Values } from "../value.ts";
import { enter, type FrameBody, pending } from "./heap-frames.ts";

const noFunction: LuaFunction = () => undefined;

/** The call that a function leaves to the enclosing `tailCall`. */
let nextCallee: LuaFunction = noFunction;
let nextArgs: Value[] = none;
/** Returned by a function that has left a call to the enclosing `tailCall`. */
const deferred: Value[] = [];

/** The value of `budget.depth` at which the innermost `tailCall` calls functions; -1 if there is none. */
export const tailCalls: { depth: number } = { depth: -1 };

/** Words of the native stack for `tailCall`, without the arguments. */
const tailCallWords = 20;

/**
 * Executes `return f(…)` for a function that was called at this depth. If `tailCall` itself has called that function, the
 * function returns first, and f is called in its place. A chain of tail calls thus takes no more frames than a single one.
 *
 * Code that catches a LuaError must restore `tailCalls.depth`.
 */
export function tailCall(depth: number, callee: LuaFunction, args: Value[]): Values {
  nextCallee = callee;
  nextArgs = args;
  const outer = tailCalls.depth;
  if (depth === outer) return deferred;
  tailCalls.depth = budget.depth;
  const { stack } = budget;
  let result: Values;
  do {
    budget.stack = stack - tailCallWords - nextArgs.length;
    if (budget.stack < 0) stackOverflow();
    result = nextCallee(...nextArgs);
  } while (result === deferred);
  tailCalls.depth = outer;
  return result;
}

/** `tailCall` for a function that runs on the heap, and is at this line. */
export function* tailCallOnHeap(depth: number, callee: LuaFunction, args: Value[], line: number): FrameBody {
  nextCallee = callee;
  nextArgs = args;
  const outer = tailCalls.depth;
  if (depth === outer) return deferred;
  tailCalls.depth = budget.depth;
  let result: Values;
  do {
    result = enter(nextCallee, nextArgs);
    if (result === pending) result = yield line;
  } while (result === deferred);
  tailCalls.depth = outer;
  return result;
}

/** Drops what the script that has ended has left here. */
export function forgetTailCalls(): void {
  nextCallee = noFunction;
  nextArgs = none;
  tailCalls.depth = -1;
}
