import { subscribe } from "node:diagnostics_channel";
import { appendFileSync } from "node:fs";

/**
 * The module that mutated sources import. Child processes and threads inherit its two variables:
 *
 * - `MUTANTS_ACTIVE` has the IDs of the mutants that replace the original code.
 * - `MUTANTS_LOG` names a file that gets the ID of each active mutant when it is first executed. In a process that
 *   runs several test files, each file's path precedes its IDs. Unlike V8's coverage, this survives a SIGKILL.
 */
const { MUTANTS_ACTIVE = "", MUTANTS_LOG = "" } = process.env;
const active = new Set(MUTANTS_ACTIVE.split(" "));
const logged = new Set<string>();

subscribe("kvorum:test-file", (path) => {
  logged.clear();
  log(String(path));
});

export function isMutantActive(id: string): boolean {
  if (!active.has(id)) return false;
  if (!logged.has(id)) {
    logged.add(id);
    log(id);
  }
  return true;
}

function log(line: string): void {
  if (MUTANTS_LOG !== "") appendFileSync(MUTANTS_LOG, `${line}\n`);
}
