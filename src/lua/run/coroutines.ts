import { allocate, budget, spendReduced } from "../budget.ts";
import { exhausted } from "../error.ts";
import { many } from "../kinds.ts";
import type { Coroutine, LuaFunction, Value } from "../value.ts";
import { Frame, type FrameBody, invoke, pending, runFrames, Suspension } from "./heap-frames.ts";

/** Call depth charged to `budget.depth` for resuming a coroutine, in machine words. */
const wordsToResume = 300;
/** Native stack charged, in machine words, for resuming a coroutine and for its initial frame. */
const stackWordsToResume = 50;
const stackWordsToStart = 20;

let current: Coroutine | undefined;

/** The running coroutine; undefined if the main script is running. */
export function currentCoroutine(): Coroutine | undefined {
  return current;
}

/**
 * Runs a coroutine until it yields or returns, and returns those values. Its errors propagate to the caller.
 */
export function resume(coroutine: Coroutine, args: Value[]): Value[] {
  spendReduced(100 + 10 * args.length, 500 + 10 * args.length);
  const outer = current;
  const { depth } = budget;
  budget.depth -= wordsToResume + coroutine.words;
  if (budget.depth < 0) exhausted();
  if (outer !== undefined) outer.status = "normal";
  current = coroutine;
  coroutine.status = "running";
  const top = coroutine.top ?? firstFrame(coroutine.start, args);
  coroutine.top = undefined;
  try {
    const result = runFrames(top, args, budget.stack - stackWordsToResume);
    if (!(result instanceof Suspension)) return many(result);
    keepFrames(coroutine, result.top, depth - wordsToResume - budget.depth);
    return result.values;
  } finally {
    coroutine.status = coroutine.top === undefined ? "dead" : "suspended";
    current = outer;
    if (outer !== undefined) outer.status = "running";
    budget.depth = depth;
  }
}

/**
 * Saves the frames of a suspended coroutine. They no longer count toward the call depth, so their peak size
 * is charged as memory.
 */
function keepFrames(coroutine: Coroutine, top: Frame, words: number): void {
  coroutine.top = top;
  coroutine.words = words;
  if (words <= coroutine.mostWords) return;
  allocate(4 * (words - coroutine.mostWords));
  coroutine.mostWords = words;
}

function firstFrame(start: LuaFunction, args: Value[]): Frame {
  const frame = new Frame(callStart(start, args), stackWordsToStart, undefined);
  frame.mayYield = true;
  return frame;
}

function* callStart(start: LuaFunction, args: Value[]): FrameBody {
  const result = invoke(start, args);
  return result === pending ? yield 0 : result;
}

/** Clears the current coroutine, which an aborted script may have left set. */
export function forgetCoroutine(): void {
  current = undefined;
}
