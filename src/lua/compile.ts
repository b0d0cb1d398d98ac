import { noteAllocation } from "../base/memory/allocations.ts";
import { outsideBudget } from "./budget.ts";
import type { Globals } from "./code/function-writer.ts";
import { noScope } from "./code/roots.ts";
import { HeapWriter, NativeWriter, writeStub } from "./code/script-writer.ts";
import { chunkName, fail } from "./error.ts";
import type { Rules } from "./rules.ts";
import type { HeapCode, HeapFunction } from "./run/heap-frames.ts";
import * as runtime from "./run/index.ts";
import { coroutineWord } from "./syntax/lexer.ts";
import { parse } from "./syntax/parser.ts";
import type { LuaFunction, Value } from "./value.ts";

/** A script's source text, plus all other inputs that determine its compiled form. */
export interface Chunk {
  readonly text: string;
  /** The name of the script in error messages. */
  readonly source: string;
  readonly globals: Globals;
  readonly rules: Rules;
}

/**
 * V8 compiles a function on its first call, and its parser uses up to `wordsPerLevel` words of native stack
 * per nesting level. limits.stackBytesMin allows for `freeLevels` levels. Deeper nesting is charged to the
 * script's own stack budget.
 */
const wordsPerLevel = 400;
const freeLevels = 64;

/** Estimated memory that compiling dense code takes briefly. */
export const compilerBytesPerCharacter = 256;

/** Maximum length of the generated code. Typical code is five times as long as its source. */
const codeLengthMax = 48 * 2 ** 20;

/**
 * Compiles Lua 5.1 to one JavaScript function. Throws a LuaError for a syntax error. `pay` is called with the
 * length of the generated code before V8 compiles it or it is refused, so that the caller can charge for it.
 *
 * Script text only enters the generated code as JSON-encoded string literals.
 */
export function compile(chunk: Chunk, pay: (codeLength: number) => void = () => {}): LuaFunction {
  const { text, source, globals, rules } = chunk;
  noteAllocation(compilerBytesPerCharacter * text.length);
  const { main, levels, mentionsCoroutine } = parse(text, source, rules);
  const checkLength = (length: number): void => {
    if (length <= codeLengthMax || !rules.limitsSizes) return;
    pay(codeLengthMax);
    fail(`${chunkName(source)}:1: script is too complex: split it, or pass its data as arguments`, 0);
  };
  const hasCoroutines = rules.allowsDeepNesting ? mentionsCoroutine : coroutineWord.test(text);
  const writer = new NativeWriter(globals, rules, hasCoroutines, checkLength);
  const code = writer.writeFunction(main, noScope);
  checkLength(code.length);
  pay(code.length);
  const heapCode = new LazyHeapCode(chunk, writer, Math.max(levels - freeLevels, 0) * wordsPerLevel);
  // Always run the heap versions of the functions (generators; see LazyHeapCode) if the script uses
  // coroutines or is deeply nested. Only they can be suspended, and only they check that enough stack remains
  // for V8 to compile them.
  const isAlwaysOnHeap = heapCode.hasCoroutines || heapCode.compileWords > 0;
  return evaluate(isAlwaysOnHeap ? writeStub(main) : code, writer.constants, heapCode);
}

/**
 * Lazily compiles the heap versions of a script's functions: generators that keep their frames off the native
 * stack. Most scripts never need them.
 */
class LazyHeapCode implements HeapCode {
  readonly source: string;
  readonly hasCoroutines: boolean;
  readonly compileWords: number;
  readonly #chunk: Chunk;
  readonly #depthWords: readonly number[];
  #functions: readonly HeapFunction[] | undefined;

  constructor(chunk: Chunk, { hasCoroutines, depthWords }: NativeWriter, compileWords: number) {
    this.compileWords = compileWords;
    this.source = chunk.source;
    this.hasCoroutines = hasCoroutines;
    this.#chunk = chunk;
    this.#depthWords = depthWords;
  }

  functionAt(index: number): HeapFunction {
    this.#functions ??= outsideBudget(() => this.#compile());
    return this.#functions[index]!;
  }

  #compile(): readonly HeapFunction[] {
    const { text, source, globals, rules } = this.#chunk;
    const writer = new HeapWriter(globals, rules, this.hasCoroutines, this.#depthWords);
    return evaluate(writer.writeScript(parse(text, source, rules).main), writer.constants, this);
  }
}

/**
 * Unreachable code that keeps a function out of V8's compilation cache, which would hold it until the heap is full.
 * V8 caches no code with a tagged template, because each evaluation needs a template object of its own.
 */
const uncached = "R``";

/**
 * Evaluates generated JavaScript. In scope are the runtime's exports, the constants `k0`, `k1` …, the script
 * name `S`, and `heapCode` as `H`.
 */
function evaluate<T>(expression: string, constants: readonly Value[], heapCode: HeapCode): T {
  const names = constants.map((_, i) => `,k${i}=K[${i}]`).join("");
  const code = `"use strict";const {${Object.keys(runtime)}}=R${names};return ${expression};${uncached}`;
  return new Function("R", "K", "S", "H", code)(runtime, constants, heapCode.source, heapCode);
}
