import { InvalidArgumentError } from "commander";

/** Parses a command-line option whose value must be a positive number. */
export function positive(text: string): number {
  const value = Number(text);
  if (!(value > 0)) throw new InvalidArgumentError("a positive number is expected");
  return value;
}
