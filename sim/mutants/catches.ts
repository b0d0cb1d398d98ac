import { readFileSync, writeFileSync } from "node:fs";

/** A run that catches a planted bug. */
export interface Catch {
  /** A key of `scenarios`. */
  readonly scenario: string;
  readonly schedule: number;
}

const catchesFile = new URL("../../../sim/mutants/catches.json", import.meta.url);

/** Returns the recorded catch of each of the simulator's bugs, by name. */
export function readCatches(file: URL | string = catchesFile): Readonly<Record<string, Catch>> {
  return JSON.parse(readFileSync(file, "utf8"));
}

/** Adds or replaces the catch of one bug. The file has one line per bug. */
export function recordCatch(bug: string, found: Catch, file: URL | string = catchesFile): void {
  const lines = Object.entries({ ...readCatches(file), [bug]: found }).map(
    ([name, { scenario, schedule }]) => `  "${name}": { "scenario": "${scenario}", "schedule": ${schedule} }`,
  );
  writeFileSync(file, `{\n${lines.join(",\n")}\n}\n`);
}
