import { settingOfHabit } from "../node/setting-meant.ts";
import { commandNamed } from "../protocol/commands/table.ts";

/**
 * Turns an error of commander, such as "error: unknown option '--lisen'\n(Did you mean --listen?)", into one line that says what
 * to do. `args` is the command line, `topic` the command that it names.
 */
export function wrongUsage(text: string, args: readonly string[], topic: string): string {
  const line = text
    .replace(/^error: /, "")
    .trim()
    .replace(/\s*\n\s*/g, " ");
  const [, kind, word = ""] = /^unknown (command|option) '([^']+)'/.exec(line) ?? [];
  if (kind === "command" && commandNamed(word.toLowerCase()) !== undefined)
    return `unknown command '${word}' (kvorum call ${word} … sends it to a server)`;
  if (kind === "option" && word === args[0]?.replace(/=.*/, ""))
    return `unknown option '${word}' in front of the command (its options go behind it, as in kvorum get KEY -p PORT)`;
  const meant = kind === "option" ? optionMeant(word.replace(/^--?/, ""), topic) : undefined;
  if (meant !== undefined) return `unknown option '${word}' (Did you mean ${meant}?)`;
  if (line.includes("(Did you mean")) return line;
  if (kind === "option") return `${line} (an argument that begins with a dash goes behind --)`;
  return `${line} (kvorum ${kind === "command" ? "" : `${topic} `}--help shows how)`;
}

/** The option of kvorum for one that users know from other servers. */
function optionMeant(typed: string, topic: string): string | undefined {
  if (topic === "start" || topic === "config") {
    const name = settingOfHabit(typed);
    return name === "listen" ? "--listen HOST:PORT" : name && `--${name}`;
  }
  if (/^(?:host|server|url)$/.test(typed)) return "--connect HOST:PORT";
  return typed === "a" ? "--password" : undefined;
}
