import { limits } from "../../base/limits.ts";
import type { Files } from "../../platform/disk/files.ts";
import { holdsSecret } from "../secrets.ts";

/** Keeps the lines typed into the shell in a file that only its owner can read. Lines with passwords are left out. */
export class ShellHistory {
  readonly #path: string;
  readonly #files: Files;
  /** False once the file could not be written. The shell goes on without it. */
  #isKept = true;

  constructor(path: string, files: Files) {
    this.#path = path;
    this.#files = files;
  }

  /**
   * Returns the lines of earlier sessions, the newest first. Also rewrites the file, with at most `limits.historyLines` lines and
   * the right permissions. Throws KvorumError if it cannot be written.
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
      // No file is there yet, or it cannot be read: begin a new one.
      return "";
    }
  }
}

export function isWorthKeeping(line: string): boolean {
  return line.trim() !== "" && line.length <= limits.historyLineCharactersMax && !holdsSecret(line);
}
