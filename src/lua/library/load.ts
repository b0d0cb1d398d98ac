import { allocateExternal, allocateForever, budget, spend, spendExtra } from "../budget.ts";
import type { Globals } from "../code/function-writer.ts";
import { compile, compilerBytesPerCharacter } from "../compile.ts";
import { LuaError } from "../error.ts";
import { one } from "../kinds.ts";
import { call } from "../run/calls.ts";
import { caught } from "../run/protect.ts";
import { StringBuilder } from "../string-builder.ts";
import type { Value, Values } from "../value.ts";
import { textAt, wrongType } from "./arguments.ts";

/** Steps (deterministic units of CPU cost) charged per source character when compiling. */
const stepsPerCharacter = 100;
const stepsToCompile = 50_000;

/**
 * Charges for the generated code. Log entries of release 0.1.0 are charged steps only for code beyond five
 * times the length of the source.
 */
function payForCode(length: number, textLength: number): void {
  spendExtra(budget.rules.hasCalibratedCosts ? 60 * length : 20 * Math.max(length - 5 * textLength, 0));
  allocateForever(2_000 + 4 * length + textLength);
}

/** Creates Lua's `loadstring` and `load`. The code that they compile uses `globals`. */
export function loadFunctions(globals: Globals): Readonly<Record<string, Value>> {
  const load = (code: string | StringBuilder, source: string): Values => {
    spend(stepsToCompile + stepsPerCharacter * code.length);
    // The compiled function retains the chunk name, `source`.
    allocateForever(source.length);
    // The memory that the compiler needs briefly must be free too.
    allocateExternal(compilerBytesPerCharacter * code.length);
    allocateExternal(-compilerBytesPerCharacter * code.length);
    const text = code.toString();
    try {
      // Precompiled code is refused, as in Redis.
      if (text[0] === "\x1b") throw new LuaError(`${source}: bad binary format`, 0);
      return compile({ text, source, globals, rules: budget.rules }, (length) =>
        payForCode(length, text.length),
      );
    } catch (error) {
      if (!(error instanceof LuaError)) throw error;
      return [undefined, caught(error)];
    }
  };
  return {
    loadstring: (...args) => {
      const code = textAt(args, 0, "loadstring");
      return load(code, args[1] === undefined ? code : textAt(args, 1, "loadstring"));
    },
    load: (...args) => {
      if (typeof args[0] !== "function") wrongType("function", args, 0, "load");
      const code = new StringBuilder();
      for (;;) {
        const piece = one(call(args[0]));
        if (piece === undefined || piece === "") break;
        if (typeof piece !== "string") return [undefined, "reader function must return a string"];
        code.add(piece);
      }
      return load(code, args[1] === undefined ? "=(load)" : textAt(args, 1, "load"));
    },
  };
}
