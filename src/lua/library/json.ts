import { allocate, spend } from "../budget.ts";
import { badArgument } from "../error.ts";
import { Table } from "../table.ts";
import { Userdata, type Value } from "../value.ts";
import { textAt } from "./arguments.ts";
import { JsonReader } from "./json-decode.ts";
import { JsonWriter } from "./json-encode.ts";
import { JsonSettings, settingFunctions } from "./json-settings.ts";

/** Stands for null in what cjson reads and writes. */
const nothing = new Userdata("userdata: (nil)");

const usual = new JsonSettings();
/** The settings of `cjson` itself, once the script that runs has asked for them. */
let changed: JsonSettings | undefined;

/** Call this when a script has ended: each one finds the usual settings, so that it does the same on every member. */
export function forgetJsonSettings(): void {
  changed = undefined;
}

/** The functions of cjson. `settings` is asked with `true` by those that may change a setting. */
function functions(settings: (mayChange: boolean) => JsonSettings): Readonly<Record<string, Value>> {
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
      return new JsonReader(textAt(args, 0, "decode"), settings(false), nothing).read();
    },
    ...settingFunctions(() => settings(true)),
    new: () => {
      spend(3_000);
      allocate(1_000);
      const own = new JsonSettings();
      return Table.of(functions(() => own));
    },
    null: nothing,
    _NAME: "cjson",
    _VERSION: "2.1.0",
  };
}

export const jsonLibrary: Readonly<Record<string, Value>> = functions((mayChange) => {
  if (mayChange) changed ??= new JsonSettings();
  return changed ?? usual;
});
