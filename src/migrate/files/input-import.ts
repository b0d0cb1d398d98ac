import { KvorumError } from "../../base/errors.ts";
import { plainCopyOf } from "../../platform/disk/plain-file.ts";
import { HeapLimitError } from "../../platform/heap-limit.ts";
import type { Source, SourceParts } from "../source.ts";
import { FileImport } from "./file-import.ts";

/**
 * Imports a path or standard input. A pipe or a gzip file goes through a temporary file, because `FileImport` reads its file
 * several times.
 */
export class InputImport implements Source {
  readonly #parts: SourceParts;
  readonly #abort = new AbortController();
  #file: FileImport | undefined;

  constructor(parts: SourceParts) {
    this.#parts = parts;
  }

  copy(): Promise<void> {
    return this.#run("copy");
  }

  compare(): Promise<void> {
    return this.#run("compare");
  }

  close(reason: string): void {
    this.#abort.abort();
    this.#file?.close(reason);
  }

  async #run(mode: "copy" | "compare"): Promise<void> {
    const { name, report } = this.#parts;
    const copy = await plainCopyOf(name, this.#abort.signal);
    const withInputName = (text: string): string =>
      copy === undefined ? text : text.replaceAll(copy.path, () => (name === "-" ? "standard input" : name));
    try {
      this.#abort.signal.throwIfAborted();
      this.#file = new FileImport({ ...this.#parts, name: copy?.path ?? name });
      await this.#file[mode]();
      for (const texts of [report.notes, report.skipped]) texts.push(...texts.splice(0).map(withInputName));
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      // After a HeapLimitError the command is repeated, which would find the pipe empty.
      if (error instanceof HeapLimitError && copy?.isConsumed)
        throw new KvorumError(
          "ERR",
          "the input needs a larger JavaScript heap: save it to a file, and import that",
        );
      error.message = withInputName(error.message);
      throw error;
    } finally {
      copy?.remove();
    }
  }
}
