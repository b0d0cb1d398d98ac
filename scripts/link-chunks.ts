import { transform } from "esbuild";

/** Generates the expressions that replace static and dynamic imports. `from` is a string literal. */
interface Loader {
  load(from: string): string;
  import(from: string): string;
}

const linkedLoader: Loader = { load: (from) => `__load(${from})`, import: (from) => `__import(${from})` };

const commonJsLoader: Loader = {
  load(from) {
    // `require` cannot load built-in modules after a bundler has converted the code to an ES module.
    if (from.startsWith('"node:')) return `(process.getBuiltinModule?.(${from}) ?? require(${from}))`;
    return `require(${from.replace(/^("\.\/.+)\.js"$/, '$1.cjs"')})`;
  },
  // Jest supports `import()` only with an experimental flag.
  import: (from) => `(async () => ${commonJsLoader.load(from)})()`,
};

const exportStatement = /^export (\{[^}]*\});$/m;

/**
 * Converts one of the ES modules ("chunks") that esbuild's code splitting produces to a script, because `vm` has a
 * stable code cache only for scripts. The script evaluates to a `ChunkFunction`.
 *
 * esbuild can produce a single script too, but turns every top-level constant and class into a variable. V8's
 * optimizing compiler must then load and check each of them on every use, instead of folding it into the code.
 */
export async function toScript(chunk: string): Promise<string> {
  // Buffer and performance are getters, which V8 would otherwise call on every use.
  const globals = ["Buffer", "performance"].filter((name) => chunk.includes(name));
  return `(function (__load, __import, __dirname) {
"use strict";
const { ${globals.join(", ")} } = globalThis;
return (function () {
${await toFunctionBody(chunk, linkedLoader)}
})();
});
`;
}

/** Converts a chunk to a CommonJS module, which expects the other chunks to have the extension `.cjs`. */
export async function toCommonJs(chunk: string): Promise<string> {
  // In a `vm` context, as in Jest, every access to a global variable calls into Node.js.
  return `"use strict";
const { Array, Buffer, Map, Math, Number, Object, Set, String } = globalThis;
module.exports = (function () {
${await toFunctionBody(chunk, commonJsLoader)}
})();
`;
}

export function exportedNames(chunk: string): string[] {
  return exportStatement.exec(chunk)?.[1]?.match(/[\w$]+(?=,|\s*\})/g) ?? [];
}

/** Removes the underscore that esbuild adds to the name of a class that refers to itself. */
export function restoreClassNames(chunk: string): string {
  const names = new Set([...chunk.matchAll(/^var (\w+) = class _\1\b/gm)].map(([, name]) => name));
  return chunk.replace(/\b_([A-Z]\w+)/g, (old, name: string) => (names.has(name) ? name : old));
}

/**
 * Rewrites the import and export statements of a chunk, in the forms that esbuild prints. Any other form is a
 * syntax error when the result is compiled.
 */
async function toFunctionBody(chunk: string, loader: Loader): Promise<string> {
  const { source, variables } = await restoreConstants(chunk);
  return source
    .replace(/^import (".+");$/gm, (_, from) => `${loader.load(from)};`)
    .replace(
      /^import (?:\* as )?([\w$]+) from (".+");$/gm,
      (_, whole, from) => `const ${whole} = ${loader.load(from)};`,
    )
    .replace(/^import (?:([\w$]+), )?(\{[^}]*\}) from (".+");$/gm, (_, whole, names: string, from) => {
      const named = `const ${names.replaceAll(" as ", ": ")} = ${loader.load(from)};`;
      return whole === undefined ? named : `const ${whole} = ${loader.load(from)}; ${named}`;
    })
    .replace(/\bimport\(("[^"]+")\)/g, (_, from) => loader.import(from))
    .replace(exportStatement, (_, names: string) => {
      const mutable = names.match(/[\w$]+/g)?.find((name) => variables.has(name));
      if (mutable !== undefined)
        throw new Error(`the exported variable ${mutable} is reassigned: export a function that returns it`);
      return `return ${names.replace(/([\w$]+) as ([\w$]+)/g, "$2: $1")};`;
    });
}

/** Declares the top-level variables that are never reassigned with `const`. Also returns the names of the others. */
async function restoreConstants(chunk: string): Promise<{ source: string; variables: ReadonlySet<string> }> {
  const declaration = /^var ([\w$]+) = /gm;
  const { warnings } = await transform(chunk.replace(declaration, "const $1 = "), { logLimit: 0 });
  const variables = new Set(
    warnings.filter(({ id }) => id === "assign-to-constant").map(({ text }) => /"(.+)"/.exec(text)![1]!),
  );
  for (const [, name] of chunk.matchAll(/^var ([\w$]+);$/gm)) variables.add(name!);
  const source = chunk.replace(declaration, (old, name: string) =>
    variables.has(name) ? old : `const ${name} = `,
  );
  return { source, variables };
}
