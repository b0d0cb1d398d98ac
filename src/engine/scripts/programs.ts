import { limits } from "../../base/limits.ts";
import { outsideBudget } from "../../lua/budget.ts";
import type { Globals } from "../../lua/code/function-writer.ts";
import { compile } from "../../lua/compile.ts";
import { library, makeGlobals } from "../../lua/libraries.ts";
import type { Rules } from "../../lua/rules.ts";
import { Table } from "../../lua/table.ts";
import type { LuaFunction } from "../../lua/value.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { flagsOf, noFlags, type ScriptFlags } from "../state/scripts/flags.ts";
import { apiGlobals, byRules, scriptApi, sha1Of } from "./redis-library.ts";
import { TextCache } from "./text-cache.ts";

/** A script that is ready to run. */
export interface Program {
  readonly run: LuaFunction;
  readonly rules: Rules;
  /**
   * The size for which compilation is charged: the length of the script's text, or a tenth of text plus
   * generated code if that is more.
   */
  readonly bytes: number;
  /** The length of the generated code. */
  readonly codeLength: number;
  readonly flags: ScriptFlags;
  /**
   * Whether the script declares flags in a shebang line. If so, it is rejected up front in cases where a
   * script without flags would fail only when it calls a command.
   */
  readonly hasFlags: boolean;
}

/** Maximum number of cached scripts. It exceeds what an application needs. */
const cachedMax = 2_000;

/** Creates a cache of compiled code, limited by entry count and by the bytes of source plus generated code. */
export function newProgramCache<T, Key = string>(): TextCache<T, Key> {
  return new TextCache(cachedMax, limits.compiledBytesMax);
}

/** Returns the size for which compilation is charged. See `Program.bytes`. */
export function chargedBytesOf(sourceBytes: number, keptBytes: number): number {
  return Math.max(sourceBytes, Math.floor(keptBytes / 10));
}

/**
 * A local cache of compiled scripts by the hash of their text. On a miss, a member compiles the replicated
 * text again.
 */
export class Programs {
  readonly #globalsFor: (rules: Rules) => Globals;
  readonly #source: string;
  readonly #cache = newProgramCache<Program>();

  constructor(globalsFor: (rules: Rules) => Globals, source: string) {
    this.#globalsFor = globalsFor;
    this.#source = source;
  }

  /**
   * Returns the cached script, or undefined. A cache miss must not change the command's result, so the caller
   * recompiles with `make`.
   */
  find(name: string, rules: Rules): Program | undefined {
    const program = this.#cache.get(name);
    return program?.rules === rules ? program : undefined;
  }

  /**
   * Compiles and caches a script. Throws a LuaError if it is invalid. `onCode` gets the length of the generated
   * code, even if that is too long.
   */
  make(
    name: string,
    script: string,
    rules: Rules,
    cachedBytesMax?: number,
    onCode?: (length: number) => void,
  ): Program {
    const flags = flagsOf(script, rules);
    const text = flags === undefined ? script : script.slice(script.indexOf("\n"));
    let keptBytes = script.length;
    const run = outsideBudget(() =>
      compile({ text, source: this.#source, globals: this.#globalsFor(rules), rules }, (codeLength) => {
        keptBytes += codeLength;
        onCode?.(codeLength);
      }),
    );
    const program = {
      run,
      rules,
      bytes: chargedBytesOf(script.length, keptBytes),
      codeLength: keptBytes - script.length,
      flags: flags ?? noFlags,
      hasFlags: flags !== undefined,
    };
    this.#cache.set(name, program, keptBytes, cachedBytesMax);
    return program;
  }
}

const scriptGlobals = byRules((rules): Globals => {
  const globals = makeGlobals(rules, {
    KEYS: new Table(),
    ARGV: new Table(),
    ...apiGlobals(rules, library(scriptApi(rules))),
  });
  return [globals, globals];
});

/** Cache of compiled EVAL scripts. */
export const scriptPrograms: Programs = new Programs(scriptGlobals, "@user_script");

/** SHA-1 digests of recently run EVAL scripts, keyed by script text. */
const names = new TextCache<string>(1_000, 8_388_608);

/** Returns the hex SHA-1 digest of a script's text, from the cache if possible. */
export function nameOfScript(text: string): string {
  const known = names.get(text);
  if (known !== undefined) return known;
  const name = sha1Of(text);
  names.set(text, name, text.length);
  return name;
}

const digestLength = 40;
/** Recently requested digests, indexed by a hash of their first characters. */
const recentNames: string[] = new Array(256).fill("");

/**
 * Returns an argument that names a script, in lower case. A repeated name yields the same string object, which
 * saves creating it and hashing it for each Map lookup.
 */
export function nameAt(args: Arguments, index: number): string {
  if (args.lengthOf(index) !== digestLength) return args.text(index).toLowerCase();
  const { bytes } = args;
  const from = args.start[index]!;
  const slot = (bytes[from]! * 49 + bytes[from + 1]! * 7 + bytes[from + 2]!) % recentNames.length;
  const recent = recentNames[slot]!;
  let equal = 0;
  while (equal < recent.length && recent.charCodeAt(equal) === bytes[from + equal]) equal++;
  if (equal === digestLength) return recent;
  const name = args.text(index).toLowerCase();
  recentNames[slot] = name;
  return name;
}
