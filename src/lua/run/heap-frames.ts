import { budget, spendExtra } from "../budget.ts";
import { LuaError, passed, stackOverflow } from "../error.ts";
import type { LuaFunction, Value, Values } from "../value.ts";

/**
 * The body of a Lua function that runs as a generator, with its frame on the heap. It calls another Lua
 * function by yielding its current line, and is resumed with the results.
 */
export type FrameBody = Generator<number, Values, Values>;

/**
 * The heap version of a Lua function: a generator, so that its frame is not on the native stack during calls.
 */
export interface HeapFunction {
  /**
   * Creates the generator. Arguments: the enclosing `Scope` (if any), the upvalues, the parameters, then an
   * array of the `...` values.
   */
  readonly begin: (...inputs: unknown[]) => FrameBody;
  /** Native stack used while this function is the innermost frame, in machine words. */
  readonly stackWords: number;
}

/** The heap versions of the functions of one script. */
export interface HeapCode {
  /** The name of the script in error messages. */
  readonly source: string;
  /** Whether the script mentions coroutines, so that its functions may be suspended by `coroutine.yield`. */
  readonly hasCoroutines: boolean;
  /** Native stack that must remain for V8 to compile one of the functions, in machine words. */
  readonly compileWords: number;
  functionAt(index: number): HeapFunction;
}

/** An active call whose state is on the heap. */
export class Frame {
  readonly body: FrameBody;
  readonly stackWords: number;
  /** The script that the function belongs to; undefined for a coroutine's initial frame. */
  readonly code: HeapCode | undefined;
  caller: Frame | undefined = undefined;
  /** Source line of the call that this frame is waiting on. */
  line = 0;
  /**
   * Whether the frame may yield: it belongs to a coroutine, with no library function on the call chain in
   * between.
   */
  mayYield = false;

  constructor(body: FrameBody, stackWords: number, code: HeapCode | undefined) {
    this.body = body;
    this.stackWords = stackWords;
    this.code = code;
  }
}

/** The result of `coroutine.yield`: the coroutine's innermost frame and the yielded values. */
export class Suspension {
  readonly top: Frame;
  readonly values: Value[];

  constructor(top: Frame, values: Value[]) {
    this.top = top;
    this.values = values;
  }
}

/**
 * Sentinel that `enter` returns instead of results. The calling frame must yield, and receives the results
 * when resumed.
 */
export const pending: Value[] = [];

/** The frame that `runFrames` is executing. */
let current: Frame | undefined;
/**
 * The function that `enter` is calling. If it is a Lua function, it stores its new frame in `request` instead
 * of running it.
 */
let entered: LuaFunction | undefined;
/** The callee frame or coroutine suspension that the last `pending` result refers to. */
let request: Frame | Suspension | undefined;

/** Native stack used by `onHeap`, `runFrames`, a generator resume and `enter` together, in machine words. */
const loopWords = 70;
/**
 * Steps (deterministic units of CPU cost) charged for creating a frame and suspending and resuming its
 * caller. `invoke` charges them in scripts with coroutines, and `onHeap` in all others.
 */
const stepsPerFrame = 150;
/**
 * Steps charged per waiting frame that an error unwinds. The frame is not resumed, so this is much cheaper
 * than for a native frame.
 */
const stepsToDropFrame = 20;
/** A value of `budget.heapBelow` with which every Lua function runs on the heap. */
const always = 2 ** 29;

/**
 * Runs the heap (generator) version of the Lua function `self`. Its native version calls this when the native
 * stack is too deep. `stack` is `budget.stack` after subtracting the native version's frame.
 */
export function onHeap(
  self: LuaFunction,
  code: HeapCode,
  index: number,
  stack: number,
  inputs: unknown[],
): Values {
  const isEntered = entered === self;
  entered = undefined;
  if (stack < code.compileWords) stackOverflow();
  const { begin, stackWords } = code.functionAt(index);
  spendExtra((code.hasCoroutines ? 0 : stepsPerFrame) + 4 * inputs.length + (stackWords >> 2));
  const frame = new Frame(begin(...inputs), stackWords, code);
  if (!isEntered) return runFrames(frame, undefined, stack) as Values;
  request = frame;
  return pending;
}

/**
 * Calls a function from a heap frame. A library function runs immediately; a Lua function returns `pending`.
 */
export function enter(callee: LuaFunction, args: Value[], _line?: number): Values {
  const { stack } = budget;
  budget.stack -= args.length;
  if (budget.stack < 0) stackOverflow();
  entered = callee;
  const result = callee(...args);
  budget.stack = stack;
  return result;
}

/** Like `enter`, but also handles `coroutine.yield`. Used in scripts with coroutines. */
export function invoke(callee: LuaFunction, args: Value[], _line?: number): Values {
  budget.steps -= stepsPerFrame;
  if (callee !== yieldControl || !current!.mayYield) return enter(callee, args);
  request = new Suspension(current!, args);
  return pending;
}

/**
 * The function value of `coroutine.yield`. `invoke` intercepts every valid yield, so this only runs for
 * invalid ones.
 */
export function yieldControl(): never {
  throw new LuaError("attempt to yield across metamethod/C-call boundary", 0);
}

/**
 * Resumes `top` with `input`, and runs frames until the outermost one returns or a coroutine yields. Only the
 * innermost frame is on the native stack. `stack` is the remaining native stack in machine words.
 */
export function runFrames(top: Frame, input: Values, stack: number): Values | Suspension {
  const { stack: outerStack, heapBelow } = budget;
  const outer = current;
  let frame = top;
  let value = input;
  budget.heapBelow = always;
  try {
    for (;;) {
      current = frame;
      budget.stack = stack - loopWords - frame.stackWords;
      if (budget.stack < 0) stackOverflow();
      const step = frame.body.next(value);
      if (step.done) {
        if (frame.caller === undefined) return step.value;
        frame = frame.caller;
        value = step.value;
        continue;
      }
      // Charge by frame size, because a generator saves and restores all its registers when it yields.
      spendExtra(frame.stackWords >> 2);
      frame.line = step.value;
      if (request instanceof Suspension) return request;
      const callee = request!;
      callee.caller = frame;
      callee.mayYield = frame.mayYield && callee.code!.hasCoroutines;
      frame = callee;
    }
  } catch (error) {
    const steps = budget.rules.hasCalibratedCosts ? stepsToDropFrame : undefined;
    for (let { caller } = frame; caller !== undefined; caller = caller.caller)
      if (caller.code !== undefined) passed(error, caller.line, caller.code.source, steps);
    throw error;
  } finally {
    current = outer;
    budget.stack = outerStack;
    budget.heapBelow = heapBelow;
  }
}

/** Releases references to the finished script's values. */
export function forgetFrames(): void {
  entered = undefined;
  request = undefined;
}
