import { execFileSync } from "node:child_process";
import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { transformSync } from "esbuild";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import type { Mutant } from "./draw.ts";
import { withSwitches } from "./mutations.ts";

/** A temporary copy of the built project. */
export class BuildCopy extends TemporaryFolder {
  /** Copies the project in `root`, and adds a switch for each mutant to its modules and bundles. */
  build(root: string, mutants: readonly Mutant[]): void {
    for (const name of readdirSync(root)) {
      const [from, to] = [join(root, name), join(this.path, name)];
      if (linkedFolders.includes(name)) symlinkSync(from, to);
      else if (name !== "kvorum-data") cpSync(from, to, { recursive: true, preserveTimestamps: true });
    }
    for (const file of new Set(mutants.map(({ file }) => file)))
      this.#compile(
        file,
        mutants.filter((mutant) => mutant.file === file),
      );
    for (const script of ["bundle.js", "library.js"])
      execFileSync(process.execPath, [join(this.path, "dist/scripts", script)], { stdio: "inherit" });
  }

  #compile(file: string, mutants: readonly Mutant[]): void {
    const source = withSwitches(readFileSync(join(this.path, file), "utf8"), mutants);
    const header = `import { isMutantActive } from "${relative(dirname(file), "test/mutation/switch.ts")}";\n`;
    const { code } = transformSync(header + source.replace(/^#!.*/, ""), { loader: "ts", target: "es2025" });
    writeFileSync(
      join(this.path, "dist", file.replace(/ts$/, "js")),
      code.replace(/(?<="\.[^"\n]+)\.ts"/g, '.js"'),
    );
  }
}

/** Tests only read these folders. Some build earlier releases from the Git history. */
const linkedFolders = [".git", "node_modules"];
