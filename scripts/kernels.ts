import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import loadWabt from "wabt";

/** Assembles each `NAME.wat` in src into a module `NAME-wasm.ts` beside it. See src/base/kernels/README.md. */
const sources = join(import.meta.dirname, "../../src");

/** Returns the text of each generated module by its path. */
export async function assembleKernels(): Promise<Map<string, string>> {
  const wabt = await loadWabt();
  const modules = new Map<string, string>();
  for (const name of readdirSync(sources, { recursive: true, encoding: "utf8" })) {
    if (!name.endsWith(".wat")) continue;
    const path = join(sources, name);
    const module = wabt.parseWat(name, readFileSync(path, "utf8"));
    module.validate();
    modules.set(
      path.replace(/\.wat$/, "-wasm.ts"),
      `// Generated from ${basename(path)}. To update it, run: npm run build && node dist/scripts/kernels.js
export const wasm: string =
  "${Buffer.from(module.toBinary({}).buffer).toString("base64")}";
`,
    );
    module.destroy();
  }
  return modules;
}

// Tests load this module with `require`, which does not allow a top-level `await`.
if (process.argv[1] === import.meta.filename)
  void assembleKernels().then((modules) => {
    for (const [path, text] of modules) writeFileSync(path, text);
  });
