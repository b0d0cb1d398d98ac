import { withoutCredentialsOf } from "../platform/net/url-credentials.ts";
import { commandNamed } from "../protocol/commands/named.ts";
import { settingForForeignName } from "../settings/suggestions.ts";

/**
 * Rewrites a Commander error, such as "error: unknown option '--lisen'\n(Did you mean --listen?)", as one
 * line that says what to do. `args` is the command line and `topic` is its subcommand.
 */
export function usageError(text: string, args: readonly string[], topic: string): string {
  const line = withoutCredentialsOf(args, text)
    .replace(/^error: /, "")
    .trim()
    .replace(/\s*\n\s*/g, " ");
  const [, kind, word = ""] = /^unknown (command|option) '([^']+)'/.exec(line) ?? [];
  if (kind === "command" && commandNamed(word.toLowerCase()) !== undefined)
    return `unknown command '${word}' (kvorum call ${word} … sends it to a server)`;
  if (kind === "option" && word === args[0]?.replace(/=.*/, ""))
    return `unknown option '${word}' before the command (its options go after it, as in kvorum get KEY -p PORT)`;
  const meant = kind === "option" ? optionMeant(word.replace(/^--?/, ""), topic) : undefined;
  if (meant !== undefined) return `unknown option '${word}' (Did you mean ${meant}?)`;
  if (line.includes("(Did you mean")) return line;
  if (kind === "option" && !takesSettings(topic))
    return `${line} (an argument that begins with a dash goes after --)`;
  return `${line} (kvorum ${kind === "command" ? "" : `${topic} `}--help shows the usage)`;
}

/** Returns kvorum's equivalent of an option that users know from other servers, if there is one. */
function optionMeant(typed: string, topic: string): string | undefined {
  if (takesSettings(topic)) {
    const name = settingForForeignName(typed);
    return name === "listen" ? "--listen HOST:PORT" : name && `--${name}`;
  }
  if (/^(?:host|server)$/.test(typed)) return "--connect HOST:PORT";
  if (/^(?:u|ur[il])$/.test(typed)) return "--connect URL";
  return typed === "a" ? "--password" : undefined;
}

function takesSettings(topic: string): boolean {
  return topic === "start" || topic === "config";
}
