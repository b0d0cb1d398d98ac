import { commandNamed } from "../protocol/commands/table.ts";
import { redact, redacted } from "../settings/secret-arguments.ts";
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
  const texts = words.map(upper);
  return commandNamed(texts[0]?.toLowerCase() ?? "") === undefined
    ? texts.slice(2).some((text) => redisSecretWords.includes(text))
    : redact(texts).includes(redacted);
}
