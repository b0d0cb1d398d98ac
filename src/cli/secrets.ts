import { commandNamed } from "../protocol/commands/table.ts";
import { splitLine, upper } from "./shell/words.ts";

/** Keywords that precede a password in Redis commands and settings that kvorum lacks. */
const redisSecretWords: readonly string[] = ["AUTH", "AUTH2", "MASTERAUTH", "TLS-KEY-FILE-PASS"];

/** Whether a shell input line contains a password and must therefore not be saved in the history. */
export function holdsSecret(line: string): boolean {
  // If a quote is unclosed, split the line heuristically. Omitting a harmless line is better than saving a
  // password.
  const words =
    splitLine(line) ??
    line
      .split(/[\s"']+/)
      .filter(Boolean)
      .map((word) => Buffer.from(word));
  const [name = "", second = "", ...others] = words.map(upper);
  const command = commandNamed(`${name}|${second}`.toLowerCase()) ?? commandNamed(name.toLowerCase());
  const secret = command?.secret;
  if (command !== undefined && secret === undefined) return false;
  if (secret === "all") return true;
  const keywords = Object.keys(secret ?? {}).map((keyword) => keyword.toUpperCase());
  return (
    keywords.includes(second) ||
    others.some((other) => keywords.includes(other) || redisSecretWords.includes(other))
  );
}
