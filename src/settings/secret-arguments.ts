import type { Command } from "../protocol/commands/definition.ts";
import { commandNamed } from "../protocol/commands/table.ts";
import { allSettings } from "./table.ts";

/** What is shown in place of a password. */
export const redacted = "(redacted)";

/** The names and aliases of all settings, each with whether its value is secret. */
const settingNames: ReadonlyMap<string, boolean> = new Map(
  allSettings.flatMap(({ name, aliases = [], isSecret = false }) =>
    [name, ...aliases].map((each) => [each, isSecret] as const),
  ),
);

/**
 * Returns the arguments of a command with `redacted` in place of credentials. A malformed command may have a password
 * anywhere, so everything from its first unknown option on is replaced too. `words` may be truncated.
 */
export function redact(words: readonly string[]): string[] {
  const shown = [...words];
  let at = 0;
  let secret = secretOf(words, at);
  for (; secret?.are === "command"; secret = secretOf(words, at)) at += secret.from;
  if (secret?.are === "settings") redactSettings(words, at + secret.from, shown);
  else if (secret !== undefined) redactOptions(words, at + secret.from, secret, shown);
  return shown;
}

function secretOf(words: readonly string[], at: number): Command["secret"] {
  const name = words[at]?.toLowerCase() ?? "";
  const command = commandNamed(name);
  return (command?.children.length ? commandNamed(`${name}|${words[at + 1]?.toLowerCase()}`) : command)
    ?.secret;
}

function redactOptions(
  words: readonly string[],
  from: number,
  { credentials = {}, options = {} }: NonNullable<Command["secret"]>,
  shown: string[],
): void {
  const counts = new Map(Object.entries({ ...credentials, ...options }));
  let end = from;
  for (let at = 0; at < words.length; at++) {
    const word = words[at]!.toLowerCase();
    const count = counts.get(word);
    if (count === undefined) continue;
    if (at === end) end += 1 + count;
    // This applies at any position, because an earlier argument may be missing.
    if (word in credentials) shown.fill(redacted, at + 1, at + 1 + count);
  }
  shown.fill(redacted, end);
}

function redactSettings(words: readonly string[], from: number, shown: string[]): void {
  for (let at = from; at < words.length; at += 2) {
    const isSecret = settingNames.get(words[at]!.toLowerCase());
    if (isSecret === undefined) {
      // An unknown name may include its value. After the first position, it may also be a misplaced or unquoted value.
      const isName = at === from && /^[\w.-]+$/.test(words[at]!);
      shown.fill(redacted, isName ? at + 1 : at);
      return;
    }
    if (isSecret || words[at + 1]?.includes("://")) shown.fill(redacted, at + 1, at + 2);
  }
}
