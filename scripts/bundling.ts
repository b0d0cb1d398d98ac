import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type BuildOptions, build, type OutputFile } from "esbuild";

/** The dist folder. */
export const output: string = join(import.meta.dirname, "..");

/** Bundles compiled modules in memory. Paths are relative to dist. Packages are not bundled. */
export async function bundle(options: BuildOptions): Promise<[OutputFile, ...OutputFile[]]> {
  const { outputFiles } = await build({
    absWorkingDir: output,
    outdir: ".",
    bundle: true,
    format: "esm",
    platform: "node",
    packages: "external",
    logLevel: "warning",
    ...options,
    write: false,
  });
  return [outputFiles[0]!, ...outputFiles.slice(1)];
}

/**
 * Escapes the non-ASCII characters that esbuild leaves in comments and regular expressions. V8 keeps the
 * source in memory, and a single such character would double its size.
 */
export function toAscii(source: string): string {
  return source.replace(/[\u0080-\uffff]/g, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/**
 * Makes a folder contain only the given files, by relative path. They are written atomically and in order, so
 * that a program that starts during the build never reads a partial one.
 */
export function replaceFolder(folder: string, files: ReadonlyMap<string, string | Buffer>): void {
  const current = new Set<string>();
  for (const [name, contents] of files) {
    const path = join(folder, name);
    current.add(path);
    if (existsSync(path) && readFileSync(path).equals(Buffer.from(contents))) continue;
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(`${path}.tmp`, contents);
    renameSync(`${path}.tmp`, path);
  }
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile() && !current.has(path)) rmSync(path);
  }
}
