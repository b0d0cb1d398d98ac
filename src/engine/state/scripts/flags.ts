import { fail } from "../../../lua/error.ts";
import type { Rules } from "../../../lua/rules.ts";

/** The flags that a script or function can declare, as in Redis. */
const known = ["no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"] as const;
export type ScriptFlag = (typeof known)[number];
export type ScriptFlags = ReadonlySet<ScriptFlag>;

export const noFlags: ScriptFlags = new Set();

export function isFlag(word: string): word is ScriptFlag {
  return (known as readonly string[]).includes(word);
}

/** Whether a word is the flag with which Upstash runs a script concurrently with others. It has no effect here. */
export function isIgnoredFlag(word: unknown, rules: Rules): boolean {
  return word === "allow-key-locking" && rules.allowsKeyLocking;
}

/**
 * Parses the shebang line of a script, such as `#!lua flags=no-writes`. Returns undefined if there is none,
 * and throws a LuaError if it is invalid.
 */
export function flagsOf(text: string, rules: Rules): ScriptFlags | undefined {
  if (!text.startsWith("#!")) return undefined;
  const end = text.indexOf("\n");
  if (end < 0) fail("Invalid script shebang", 0);
  const [engine, ...options] = text.slice(2, end).trimEnd().split(/\s+/);
  if (engine !== "lua") fail(`Unexpected engine in script shebang: ${engine}`, 0);
  const flags = new Set<ScriptFlag>();
  for (const option of options) {
    if (!option.startsWith("flags=")) fail(`Unknown lua shebang option: ${option}`, 0);
    for (const word of option.slice("flags=".length).split(",").filter(Boolean)) {
      if (isIgnoredFlag(word, rules)) continue;
      if (!isFlag(word)) fail(`Unexpected flag in script shebang: ${word}`, 0);
      flags.add(word);
    }
  }
  return flags;
}
