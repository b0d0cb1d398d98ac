import { closeSync, openSync } from "node:fs";

/** Whether this process has a controlling terminal, even if its standard streams are redirected. */
export function hasTerminal(): boolean {
  try {
    closeSync(openSync("/dev/tty", "r"));
    return true;
  } catch {
    return false;
  }
}
