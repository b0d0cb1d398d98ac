import { budget, spend } from "../budget.ts";
import { exhausted, LuaError } from "../error.ts";
import { many } from "../kinds.ts";
import type { Coroutine, LuaFunction, PausableBody, PausableFunction, Value, Values } from "../value.ts";

/** Words of the stack that it takes to resume a coroutine. */
const wordsToResume = 300;

let current: Coroutine | undefined;

/** The coroutine that runs now; undefined: the script itself does. */
export function currentCoroutine(): Coroutine | undefined {
  return current;
}

/** Makes a Lua function from its body. Where a library function calls it, it cannot stop at a coroutine.yield. */
export function pausable(body: (...args: Value[]) => PausableBody): LuaFunction {
  const run: LuaFunction = (...args) => runToEnd(body(...args));
  return Object.assign(run, { body });
}

function runToEnd(body: PausableBody): Values {
  let step = body.next([]);
  while (!step.done) step = body.throw(new LuaError("attempt to yield across metamethod/C-call boundary", 0));
  return step.value;
}

/** coroutine.yield. `invoke` knows it; a call from elsewhere gets here. */
export function yieldControl(): never {
  throw new LuaError("attempt to yield across metamethod/C-call boundary", 0);
}

/** Calls a function in a script that uses coroutines. */
export function* invoke(callee: PausableFunction, args: Value[], _line?: number): PausableBody {
  budget.steps -= 150;
  if (callee === yieldControl) return yield args;
  return callee.body === undefined ? callee(...args) : yield* callee.body(...args);
}

/** Lets a coroutine go on until its next coroutine.yield, or to its end. Throws its errors. */
export function resume(coroutine: Coroutine, args: Value[]): Value[] {
  spend(500 + 10 * args.length);
  const outer = current;
  const { depth } = budget;
  budget.depth -= wordsToResume + coroutine.words;
  if (budget.depth < 0) exhausted();
  if (outer !== undefined) outer.status = "normal";
  current = coroutine;
  coroutine.status = "running";
  let isDone: boolean | undefined = true;
  try {
    const body = coroutine.body ?? begin(coroutine, args);
    const step = body.next(args);
    isDone = step.done;
    coroutine.words = depth - wordsToResume - budget.depth;
    return many(step.value);
  } finally {
    coroutine.status = isDone ? "dead" : "suspended";
    current = outer;
    if (outer !== undefined) outer.status = "running";
    budget.depth = depth;
  }
}

function begin(coroutine: Coroutine, args: Value[]): PausableBody {
  coroutine.body = invoke(coroutine.start, args);
  return coroutine.body;
}

/** Call this before a script begins: one that was stopped may have left a coroutine running. */
export function forgetCoroutine(): void {
  current = undefined;
}
