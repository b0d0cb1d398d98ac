import { outsideBudget } from "../../lua/budget.ts";
import type { Globals } from "../../lua/code/function-writer.ts";
import { compile } from "../../lua/compile.ts";
import { fail } from "../../lua/error.ts";
import { library, makeGlobals, makeOnlyGlobals } from "../../lua/libraries.ts";
import type { Rules } from "../../lua/rules.ts";
import { run } from "../../lua/run/current.ts";
import { isStateless } from "../../lua/syntax/stateless.ts";
import type { LuaFunction, Value, Values } from "../../lua/value.ts";
import type { Functions, Library } from "../state/scripts/functions.ts";
import { chargedBytesOf, newProgramCache } from "./programs.ts";
import { apiGlobals, byRules, functionApi, loadApi } from "./redis-library.ts";
import { type RegisteredFunction, registeredBy, registerFunction } from "./register.ts";

/**
 * The two sets of Lua globals of a library. The first applies while it loads, when it can only register
 * functions. The second applies while a function runs, and matches that of scripts except for KEYS and ARGV.
 */
const globalsFor = byRules(
  (rules): Globals => [
    makeOnlyGlobals(
      apiGlobals(
        rules,
        makeOnlyGlobals({
          ...loadApi(rules),
          register_function: (...args: Value[]) => registerFunction(args, rules),
        }),
      ),
    ),
    makeGlobals(rules, apiGlobals(rules, library(functionApi(rules)))),
  ],
);
const source = "@user_function";

/** This member's compiled libraries. Generated code can be a hundred times as long as its source. */
const cache = newProgramCache<LibraryProgram, symbol>();

/**
 * Returns the compiled library, compiling it first if it is not cached for these `rules`. A cache miss does not
 * change a command's result.
 */
export function programOfLibrary(
  functions: Functions,
  library: Library,
  rules: Rules,
  cachedBytesMax?: number,
): LibraryProgram {
  const cached = cache.get(library.id);
  if (cached?.rules === rules) return cached;
  const program = new LibraryProgram(functions.codeOf(library), rules);
  cacheProgram(library, program, cachedBytesMax);
  return program;
}

/** Caches a compiled library, which may evict others. */
export function cacheProgram(library: Library, program: LibraryProgram, cachedBytesMax?: number): void {
  cache.set(library.id, program, program.keptBytes, cachedBytesMax);
}

/** A library of functions that is ready to run. */
export class LibraryProgram {
  readonly rules: Rules;
  /** The length of the source plus the generated code. */
  readonly keptBytes: number;
  /** The size for which compilation is charged. */
  readonly bytes: number;
  /** The length of the generated code. */
  readonly codeLength: number;
  readonly #load: LuaFunction;
  readonly #isStateless: boolean;
  #functions: ReadonlyMap<string, RegisteredFunction> | undefined;

  /** Compiles a library. Throws a LuaError if the code is invalid. `onCode` gets the generated code's length. */
  constructor(code: string, rules: Rules, onCode?: (length: number) => void) {
    this.rules = rules;
    // Strip the shebang line but keep its newline, so that line numbers stay correct.
    const text = code.slice(code.indexOf("\n"));
    let keptBytes = code.length;
    this.#load = outsideBudget(() =>
      compile({ text, source, globals: globalsFor(rules), rules }, (codeLength) => {
        keptBytes += codeLength;
        onCode?.(codeLength);
      }),
    );
    this.keptBytes = keptBytes;
    this.bytes = chargedBytesOf(code.length, keptBytes);
    this.codeLength = keptBytes - code.length;
    this.#isStateless = outsideBudget(() => isStateless(text, source, rules));
  }

  /** Runs the code and returns its functions by lowercase name. May throw a LuaError. */
  load(): ReadonlyMap<string, RegisteredFunction> {
    return registeredBy(this.#load);
  }

  /**
   * Calls a function with the keys and arguments of the current run. The library's variables are reset for
   * each call, since a member that starts from a snapshot would not have their values.
   */
  call(name: string): Values {
    const found = (this.#functions ?? this.#loadForCall()).get(name) ?? fail("Function not found", 0);
    return found.callback(run.KEYS, run.ARGV);
  }

  /**
   * Loads the library for a call. A stateless library is loaded only once. That load does not count toward
   * the script's work limit, since other members may have loaded it earlier and all must count the same work.
   */
  #loadForCall(): ReadonlyMap<string, RegisteredFunction> {
    if (!this.#isStateless) return this.load();
    this.#functions = outsideBudget(() => this.load());
    return this.#functions;
  }
}
