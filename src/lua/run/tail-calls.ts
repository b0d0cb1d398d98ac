import { budget } from "../budget.ts";
import { stackOverflow } from "../error.ts";
import { none } from "../kinds.ts";
import type { LuaFunction, Value, Values } from "../value.ts";
import { enter, type FrameBody, pending } from "./heap-frames.ts";

const noFunction: LuaFunction = () => undefined;

/** The pending tail call, which the enclosing `tailCall` loop will execute. */
let nextCallee: LuaFunction = noFunction;
let nextArgs: Value[] = none;
/** Sentinel returned by a function that has deferred its tail call to the enclosing `tailCall` loop. */
const deferred: Value[] = [];

/** The value of `budget.depth` at which the innermost `tailCall` calls functions; -1 if there is none. */
export const tailCalls: { depth: number } = { depth: -1 };

/** Native stack used by `tailCall`, in machine words, excluding the arguments. */
const tailCallWords = 20;

/**
 * Trampoline for `return f(…)` in a function that was called at `depth`. If that function was itself called
 * by `tailCall`, it returns first and f is called in its place. A chain of tail calls therefore uses no more
 * frames than a single one.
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

/**
 * Like `tailCall`, for a function that runs as a generator (see heap-frames.ts). `line` is its current line.
 */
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

/** Clears the tail call state after a script has ended. */
export function forgetTailCalls(): void {
  nextCallee = noFunction;
  nextArgs = none;
  tailCalls.depth = -1;
}
