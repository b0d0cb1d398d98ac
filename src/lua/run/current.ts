import { Table } from "../table.ts";

/** State of the currently running script. */
export const run: { KEYS: Table; ARGV: Table; randomState: number } = {
  KEYS: new Table(),
  ARGV: new Table(),
  /** The 48-bit state of the generator behind math.random(). */
  randomState: 0,
};
