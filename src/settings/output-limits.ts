import { Invalid, type SettingType } from "./definition.ts";
import { bytes, int32Max, seconds } from "./types.ts";

/**
 * A client is disconnected when its unsent output exceeds `hardBytes`, or exceeds `softBytes` for longer than
 * `softMs`. A size of 0 means no limit.
 */
export interface OutputLimit {
  readonly hardBytes: number;
  readonly softBytes: number;
  readonly softMs: number;
}

export type OutputLimits = Readonly<Record<"normal" | "slave" | "pubsub", OutputLimit>>;

const clientClasses: readonly (keyof OutputLimits)[] = ["normal", "slave", "pubsub"];
const softTime = seconds(0, int32Max);

/** The type of `client-output-buffer-limit`. Client classes omitted from the value keep their limits. */
export const outputLimits: SettingType<OutputLimits> = {
  expected: 'groups of CLASS HARD SOFT SECONDS, such as "pubsub 32mb 8mb 60"',
  placeholder: "LIMITS",
  separator: " ",
  keySeparator: " ",
  parse(text, syntax, current) {
    const tokens = text.split(syntax === "start" ? /[\s,]+/ : /\s+/).filter((word) => word !== "");
    if (tokens.length % 4 !== 0)
      return new Invalid("Wrong number of arguments in buffer limit configuration.");
    const result = { ...current };
    for (let i = 0; i < tokens.length; i += 4) {
      const word = tokens[i]!.toLowerCase();
      const name = clientClasses.find((known) => known === (word === "replica" ? "slave" : word));
      if (name === undefined)
        return new Invalid("Invalid client class specified in buffer limit configuration.");
      const hardBytes = bytes.parse(tokens[i + 1]!, syntax);
      const softBytes = bytes.parse(tokens[i + 2]!, syntax);
      const softMs = softTime.parse(tokens[i + 3]!, syntax);
      if (hardBytes instanceof Invalid || softBytes instanceof Invalid || softMs instanceof Invalid)
        return new Invalid("Error in hard, soft or soft_seconds setting in buffer limit configuration.");
      result[name] = { hardBytes, softBytes, softMs };
    }
    // The result has every class: omitted ones come from `current`. Only the default value is parsed without
    // `current`, and it lists them all.
    return result as OutputLimits;
  },
  format: (value) =>
    clientClasses
      .map((name) => `${name} ${value[name].hardBytes} ${value[name].softBytes} ${value[name].softMs / 1000}`)
      .join(" "),
};
