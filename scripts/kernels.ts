import { execSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";

/** Compiles each module of kernels, `NAME.ts`, into `NAME-wasm.ts` beside it. See src/base/kernels/README.md. */
const sources = join(import.meta.dirname, "../../src");

export const kernelPaths: readonly string[] = [
  "base/kernels/bitmap.ts",
  "base/kernels/crc32-fold.ts",
  "engine/structures/hyperloglog/kernels.ts",
  "search/vectors/kernels.ts",
].map((name) => join(sources, name));

/** The compiler takes 100 MB, so it is not a dependency: npm downloads it into its cache on first use. */
const compiler = "npm exec --yes --prefer-offline --package=assemblyscript@0.28.20 -- asc";
/** Warning 112 is about the exported vectors of simd.as, which JavaScript never reads. */
const options =
  "-O3 --converge --enable simd --runtime stub --importMemory --noExportMemory --disableWarning 112";

export function generatedPathOf(path: string): string {
  return path.replace(/\.ts$/, "-wasm.ts");
}

/** Returns the start of a generated module. It has a hash of the compiler's input, and does not need the compiler. */
export function headerOf(path: string): string {
  const hash = createHash("sha256")
    .update(`${compiler} ${options} ${inputOf(path)}`)
    .digest("hex");
  return `// Generated from ${basename(path)}. To update it, run: npm run build && node dist/scripts/kernels.js
// Source hash: ${hash}
`;
}

/** Returns the text of a generated module. */
export function compileKernels(path: string): string {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-kernels-"));
  try {
    writeFileSync(join(folder, "input.ts"), inputOf(path));
    execSync(`${compiler} input.ts --outFile output.wasm ${options}`, { cwd: folder });
    const binary = readFileSync(join(folder, "output.wasm"), "base64");
    return `${headerOf(path)}export const wasm: string =\n  "${binary}";\n`;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Replaces the import of simd.ts with simd.as, and inlines all private functions. TypeScript has no syntax for that. */
function inputOf(path: string): string {
  const operations = readFileSync(join(sources, "base/kernels/simd.as"), "utf8");
  return readFileSync(path, "utf8")
    .replace(/^import [^;]*\/simd\.ts";/, operations)
    .replaceAll(/^function /gm, "@inline function ")
    .replaceAll("\r\n", "\n");
}

if (process.argv[1] === import.meta.filename)
  for (const path of kernelPaths) writeFileSync(generatedPathOf(path), compileKernels(path));
