import { Arguments } from "../../protocol/arguments.ts";
import { InlineSplitter } from "../../protocol/inline.ts";

/**
 * Splits a line into arguments using the quoting rules of redis-cli. Returns undefined if a quote is not
 * closed.
 */
export function splitLine(line: string | Buffer): Buffer[] | undefined {
  const bytes = typeof line === "string" ? Buffer.from(line) : line;
  const args = new Arguments();
  if (!new InlineSplitter().split(bytes, 0, bytes.length, args)) return undefined;
  return Array.from({ length: args.count }, (_, i) => args.copyOf(i));
}

/** Converts an argument to upper case, for comparison with a command or option name. */
export function upper(word: Buffer | undefined): string {
  return word === undefined ? "" : word.toString("latin1").toUpperCase();
}
