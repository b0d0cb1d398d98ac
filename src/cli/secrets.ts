import { commandNamed } from "../protocol/commands/table.ts";
import { splitLine, upper } from "./shell/words.ts";

/** Words that precede a password in commands and settings of Redis that kvorum does not have, such as MIGRATE. */
const redisSecretWords: readonly string[] = ["AUTH", "AUTH2", "MASTERAUTH", "TLS-KEY-FILE-PASS"];

/** Whether a line of the shell contains a password, so that the history must not keep it. */
export function holdsSecret(line: string): boolean {
  // With an open quote the words are only guessed. It is better to keep a line too few than a password.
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
  const word = secret?.keyword.toUpperCase();
  return second === word || others.some((other) => other === word || redisSecretWords.includes(other));
}
