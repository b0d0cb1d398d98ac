import type { Interface } from "node:readline";
import type { Colors } from "picocolors/types.js";
import { hintFor } from "./hint.ts";

const eraseToLineEnd = "\x1b[K";

/** Shows the rest of the command's syntax after the cursor while the user types. */
export function showHints(readline: Interface, colors: Colors): void {
  const { stdin, stdout } = process;
  let isDue = false;
  const draw = (): void => {
    isDue = false;
    const hint = fitting(hintFor(readline.line), columnsOf(stdout) - readline.getCursorPos().cols - 1);
    if (hint !== "" && isAtLineEnd(readline)) stdout.write(`${colors.dim(hint)}\x1b[${hint.length}D`);
  };
  // Erase the hint before readline handles the key, because readline writes over it. Draw the new hint after
  // readline and its completion have finished.
  const erase = (): void => {
    if (isAtLineEnd(readline)) stdout.write(eraseToLineEnd);
    if (!isDue) setImmediate(draw);
    isDue = true;
  };
  stdin.prependListener("keypress", erase);
  readline.once("close", () => stdin.off("keypress", erase));
}

function isAtLineEnd(readline: Interface): boolean {
  return readline.cursor === readline.line.length;
}

function fitting(hint: string, columns: number): string {
  if (hint.length <= columns) return hint;
  return columns < 4 ? "" : `${hint.slice(0, columns - 1)}…`;
}

/** Returns the terminal width in columns, or 80 if the terminal reports 0. */
export function columnsOf(stdout: NodeJS.WriteStream): number {
  return stdout.columns > 0 ? stdout.columns : 80;
}
