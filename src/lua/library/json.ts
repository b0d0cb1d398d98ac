import { allocateForever, spend } from "../budget.ts";
import { badArgument } from "../error.ts";
import type { Rules } from "../rules.ts";
import { Table } from "../table.ts";
import { Userdata, type Value } from "../value.ts";
import { textAt } from "./arguments.ts";
import { JsonReader } from "./json-decode.ts";
import { JsonWriter } from "./json-encode.ts";
import { JsonSettings, settingFunctions } from "./json-settings.ts";

/** `cjson.null`, which represents JSON null in Lua. */
const jsonNull = new Userdata("userdata: (nil)");

const defaultSettings = new JsonSettings();
/** The current script's copy of the global `cjson` settings, created when it first accesses them. */
let changed: JsonSettings | undefined;

/**
 * Resets the cjson settings. Call this when a script has ended, so that every script starts with the defaults
 * on every member.
 */
export function forgetJsonSettings(): void {
  changed = undefined;
}

/** Creates the cjson functions. Those that may change a setting call `settings` with `true`. */
function functions(
  rules: Rules,
  settings: (mayChange: boolean) => JsonSettings,
): Readonly<Record<string, Value>> {
  const onlyOne = (args: readonly Value[], name: string) => {
    if (args.length !== 1) badArgument(1, name, "expected 1 argument");
  };
  return {
    encode: (...args) => {
      onlyOne(args, "encode");
      return new JsonWriter(settings(false)).write(args[0]);
    },
    decode: (...args) => {
      onlyOne(args, "decode");
      return new JsonReader(textAt(args, 0, "decode"), settings(false), jsonNull).read();
    },
    ...settingFunctions(() => settings(true), rules),
    new: () => {
      spend(3_000);
      allocateForever(2_000);
      const own = new JsonSettings();
      return Table.of(functions(rules, () => own));
    },
    null: jsonNull,
    _NAME: "cjson",
    _VERSION: "2.1.0",
  };
}

export function jsonLibrary(rules: Rules): Readonly<Record<string, Value>> {
  return functions(rules, (mayChange) => {
    if (mayChange) changed ??= new JsonSettings();
    return changed ?? defaultSettings;
  });
}
