import { readFileSync } from "node:fs";
import { basename, join, posix } from "node:path";
import { bundle, output, replaceFolder, toAscii } from "./bundling.ts";
import { readEntryPoints } from "./entry-points.ts";
import { inlineAssets } from "./inline-assets.ts";
import { exportedNames, restoreClassNames, toCommonJs } from "./link-chunks.ts";

/**
 * Builds the package's entry points into dist/lib. They share chunks, so each class exists once.
 *
 * - `NAME.cjs` loads the chunks in `commonjs/`. By default, Jest supports no other format.
 * - `NAME.mjs` re-exports `NAME.cjs`, so that `import` and `require` return the same objects.
 * - `module/` has the same chunks as ES modules. Bundlers use them for both `import` and `require`.
 * - `types/` has the declarations, which `NAME.d.cts` and `NAME.d.mts` re-export.
 */
const entryPoints = readEntryPoints();
const chunks = await bundle({
  entryPoints: entryPoints.map(({ name, module }) => ({ in: `${module}.js`, out: name })),
  splitting: true,
  plugins: [inlineAssets],
});

// TypeScript lets an ES module import CommonJS declarations, but not the reverse.
const files = new Map([["types/package.json", '{ "type": "commonjs" }\n']]);
for (const { path, text } of chunks) {
  const name = basename(path, ".js");
  const source = restoreClassNames(toAscii(text));
  files.set(`module/${name}.js`, source);
  files.set(`commonjs/${name}.cjs`, await toCommonJs(source));
}
for (const { name, module } of entryPoints) {
  const names = exportedNames(files.get(`module/${name}.js`)!).join(", ");
  // Node.js scans an imported CommonJS file for exports, and follows `module.exports = require(…)`. Scanning the
  // server would take as long as loading it.
  files.set(`${name}.cjs`, `const library = require("./commonjs/${name}.cjs");\nmodule.exports = library;\n`);
  files.set(`${name}.mjs`, `import library from "./${name}.cjs";\nexport const { ${names} } = library;\n`);
  for (const extension of ["d.cts", "d.mts"])
    files.set(`${name}.${extension}`, `export * from "./types/${module}.js";\n`);
  addDeclarations(module);
}
replaceFolder(join(output, "lib"), files);

/** Adds the declarations of a module, and of all modules that they import. */
function addDeclarations(module: string): void {
  const path = `types/${module}.d.ts`;
  if (files.has(path)) return;
  const text = readFileSync(join(output, `${module}.d.ts`), "utf8");
  files.set(path, text);
  for (const [, target] of text.matchAll(/"(\.\.?\/[^"]+)\.ts"/g))
    addDeclarations(posix.join(posix.dirname(module), target!));
}
