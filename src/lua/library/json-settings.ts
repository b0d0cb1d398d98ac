import { badArgument } from "../error.ts";
import type { Rules } from "../rules.ts";
import type { LuaFunction, Value } from "../value.ts";
import { integerAt, shownOption } from "./arguments.ts";

/** The cjson settings that scripts can change, with the names and limits of lua-cjson. */
export class JsonSettings {
  encodeMaxDepth = 1000;
  decodeMaxDepth = 1000;
  encodeInvalidNumbers: "off" | "on" | "null" = "off";
  decodeInvalidNumbers = true;
  /** Whether decoded arrays get a metatable that marks them, so that an empty one is encoded as `[]` again. */
  marksArrays = false;
  encodeNumberPrecision = 14;
  encodeKeepBuffer = true;
  /** Whether to encode excessively sparse arrays as objects instead of raising an error. */
  sparseConvert = false;
  /**
   * An array is excessively sparse if its largest key exceeds both `sparseSafe` and `sparseRatio` times its
   * number of values.
   */
  sparseRatio = 2;
  sparseSafe = 10;
}

/** The metatable field that marks a table as a JSON array. */
export const arrayMark = "__is_cjson_array";

const wholeMax = 2_147_483_647;

/**
 * Creates cjson's configuration functions. Each returns its setting, after updating it if a value is passed.
 */
export function settingFunctions(
  settings: () => JsonSettings,
  { hasExtendedApi }: Rules,
): Readonly<Record<string, LuaFunction>> {
  const whole = (
    args: readonly Value[],
    index: number,
    name: string,
    now: number,
    least: number,
    most = wholeMax,
  ) => {
    if (args[index] === undefined) return now;
    const value = integerAt(args, index, name);
    if (value < least || value > most) badArgument(1, name, `expected integer between ${least} and ${most}`);
    return value;
  };
  const limited = (args: readonly Value[], count: number, name: string) => {
    if (args.length > count) badArgument(count + 1, name, "found too many arguments");
  };
  const flag = (args: readonly Value[], name: string, now: boolean) => {
    if (args[0] === undefined) return now;
    if (typeof args[0] === "boolean") return args[0];
    if (args[0] === "on" || args[0] === "off") return args[0] === "on";
    return badArgument(1, name, `invalid option '${shownOption(args[0])}'`);
  };
  return {
    encode_max_depth: (...args) => {
      limited(args, 1, "encode_max_depth");
      settings().encodeMaxDepth = whole(args, 0, "encode_max_depth", settings().encodeMaxDepth, 1);
      return settings().encodeMaxDepth;
    },
    decode_max_depth: (...args) => {
      limited(args, 1, "decode_max_depth");
      settings().decodeMaxDepth = whole(args, 0, "decode_max_depth", settings().decodeMaxDepth, 1);
      return settings().decodeMaxDepth;
    },
    encode_number_precision: (...args) => {
      const name = "encode_number_precision";
      limited(args, 1, name);
      settings().encodeNumberPrecision = whole(args, 0, name, settings().encodeNumberPrecision, 1, 14);
      return settings().encodeNumberPrecision;
    },
    encode_keep_buffer: (...args) => {
      limited(args, 1, "encode_keep_buffer");
      settings().encodeKeepBuffer = flag(args, "encode_keep_buffer", settings().encodeKeepBuffer);
      return settings().encodeKeepBuffer;
    },
    encode_invalid_numbers: (...args) => {
      limited(args, 1, "encode_invalid_numbers");
      if (args[0] === "null") settings().encodeInvalidNumbers = "null";
      else if (args[0] !== undefined)
        settings().encodeInvalidNumbers = flag(args, "encode_invalid_numbers", false) ? "on" : "off";
      const { encodeInvalidNumbers } = settings();
      return encodeInvalidNumbers === "null" ? "null" : encodeInvalidNumbers === "on";
    },
    decode_invalid_numbers: (...args) => {
      limited(args, 1, "decode_invalid_numbers");
      settings().decodeInvalidNumbers = flag(args, "decode_invalid_numbers", settings().decodeInvalidNumbers);
      return settings().decodeInvalidNumbers;
    },
    encode_sparse_array: (...args) => {
      const [name, now] = ["encode_sparse_array", settings()];
      limited(args, 3, name);
      now.sparseConvert = flag(args, name, now.sparseConvert);
      now.sparseRatio = whole(args, 1, name, now.sparseRatio, 0);
      now.sparseSafe = whole(args, 2, name, now.sparseSafe, 0);
      return [now.sparseConvert, now.sparseRatio, now.sparseSafe];
    },
    ...(hasExtendedApi && {
      decode_array_with_array_mt: (...args: Value[]) => {
        limited(args, 1, "decode_array_with_array_mt");
        settings().marksArrays = flag(args, "decode_array_with_array_mt", settings().marksArrays);
        return settings().marksArrays;
      },
    }),
  };
}
