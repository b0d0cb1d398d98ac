import { limits } from "../../base/limits.ts";
import { replaceTextFile } from "../../log/replace-file.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { systemFiles } from "../../platform/disk/files.ts";
import { holdsSecret } from "../secrets.ts";

/**
 * Saves the shell's input history to a file that only its owner can read. Lines with passwords are omitted.
 */
export class ShellHistory {
  readonly #path: string;
  /** Set to false after a write to the file fails. The shell then continues without saving history. */
  #isKept = true;

  constructor(path: string) {
    this.#path = path;
  }

  /**
   * Returns the saved history, newest first. Also rewrites the file with owner-only permissions and at most
   * `limits.historyLines` lines. Rejects with `KvorumError` if it cannot be written.
   */
  async load(): Promise<string[]> {
    const lines = this.#read()
      .split("\n")
      .filter((line) => isWorthKeeping(line))
      .slice(-limits.historyLines);
    try {
      const text = lines.map((line) => `${line}\n`).join("");
      await replaceTextFile(systemDisk, this.#path, text, { modeMask: 0o600 });
    } catch (error) {
      this.#isKept = false;
      throw error;
    }
    return lines.reverse();
  }

  add(line: string): void {
    if (!this.#isKept || !isWorthKeeping(line)) return;
    try {
      systemFiles.appendPrivate(this.#path, `${line}\n`);
    } catch {
      this.#isKept = false;
    }
  }

  #read(): string {
    try {
      return systemFiles.readText(this.#path, limits.historyBytesMax);
    } catch {
      // The file is missing or unreadable, so start with an empty history.
      return "";
    }
  }
}

export function isWorthKeeping(line: string): boolean {
  return line.trim() !== "" && line.length <= limits.historyLineCharactersMax && !holdsSecret(line);
}
