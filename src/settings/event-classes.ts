import { Invalid, type SettingType } from "./definition.ts";

/**
 * The `notify-keyspace-events` flags that the alias A includes, in the order in which Redis reports them.
 * `otherClasses` has the rest. K and E select the channels `__keyspace@0__:key` and `__keyevent@0__:event`.
 * The flag d, which Redis uses for the types of modules, selects the JSON commands.
 */
const allClasses = "g$lshzxetd";
const otherClasses = "nocKEm";

/** The type of `notify-keyspace-events`: a string of Redis' letters for event classes. */
export const eventClasses: SettingType<string> = {
  expected: `letters of A${allClasses}${otherClasses}, or nothing`,
  placeholder: "CLASSES",
  isText: true,
  parse(text, syntax) {
    const letters = [...new Set(text)];
    if (!letters.every((letter) => `A${allClasses}${otherClasses}`.includes(letter)))
      return new Invalid("Invalid event class character. Use 'Ag$lshzxeKEtmdnoc'.");
    return syntax === "start" ? text : letters.join("");
  },
  format(value, syntax) {
    if (syntax === "start") return value;
    const classes = expandEventClasses(value);
    const enabled = (letters: string): string =>
      [...letters].filter((letter) => classes.has(letter)).join("");
    // As in Redis, n, o and c are omitted from the output when A is present.
    return enabled(allClasses) === allClasses ? `A${enabled("KEm")}` : enabled(allClasses + otherClasses);
  },
};

/** Returns the letters of a valid `notify-keyspace-events` value, with A replaced by the classes that it stands for. */
export function expandEventClasses(value: string): ReadonlySet<string> {
  return new Set(value.replaceAll("A", allClasses));
}
