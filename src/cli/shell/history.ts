import { limits } from "../../base/limits.ts";
import type { Files } from "../../platform/disk/files.ts";
import { holdsSecret } from "../secrets.ts";

/**
 * Saves the shell's input history to a file that only its owner can read. Lines with passwords are omitted.
 */
export class ShellHistory {
  readonly #path: string;
  readonly #files: Files;
  /** Set to false after a write to the file fails. The shell then continues without saving history. */
  #isKept = true;

  constructor(path: string, files: Files) {
    this.#path = path;
    this.#files = files;
  }

  /**
   * Returns the saved history, newest first. Also rewrites the file with owner-only permissions and at most
   * `limits.historyLines` lines. Throws `KvorumError` if it cannot be written.
   */
  load(): string[] {
    const lines = this.#read()
      .split("\n")
      .filter((line) => isWorthKeeping(line))
      .slice(-limits.historyLines);
    try {
      this.#files.writePrivate(this.#path, lines.map((line) => `${line}\n`).join(""));
    } catch (error) {
      this.#isKept = false;
      throw error;
    }
    return lines.reverse();
  }

  add(line: string): void {
    if (!this.#isKept || !isWorthKeeping(line)) return;
    try {
      this.#files.appendPrivate(this.#path, `${line}\n`);
    } catch {
      this.#isKept = false;
    }
  }

  #read(): string {
    try {
      return this.#files.readText(this.#path, limits.historyBytesMax);
    } catch {
      // The file is missing or unreadable, so start with an empty history.
      return "";
    }
  }
}

export function isWorthKeeping(line: string): boolean {
  return line.trim() !== "" && line.length <= limits.historyLineCharactersMax && !holdsSecret(line);
}
