import { basename } from "node:path";
import { type OutputFile, transform } from "esbuild";

/**
 * Links the ES modules ("chunks") that esbuild's code splitting produces into the source of one function, which
 * takes `require` and `__dirname`. Each chunk becomes an inner function that runs when it is first imported.
 *
 * esbuild can produce a single script too, but turns every top-level constant and class into a variable. V8's
 * optimizing compiler must then load and check each of them on every use, instead of folding it into the code.
 */
export async function linkChunks(
  chunks: readonly Pick<OutputFile, "path" | "text">[],
  entry: string,
): Promise<string> {
  const functions = await Promise.all(
    chunks.map(async ({ path, text }) => `"./${basename(path)}"() {\n${await toFunctionBody(text)}\n}`),
  );
  // Buffer and performance are getters, which V8 would otherwise call on every use.
  return `(function (require, __dirname) {
"use strict";
const { Buffer, performance } = globalThis;
const __chunks = {\n${functions.join(",\n")}\n};
const __exports = new Map();
function __load(name) {
  if (!Object.hasOwn(__chunks, name)) return require(name);
  if (!__exports.has(name)) __exports.set(name, __chunks[name]());
  return __exports.get(name);
}
async function __import(name) {
  const loaded = __load(name);
  return Object.hasOwn(__chunks, name) ? loaded : Object.create(loaded, { default: { value: loaded } });
}
__load("./${entry}");
})`;
}

/**
 * Rewrites the import and export statements of a chunk, in the forms that esbuild prints. Any other form is a
 * syntax error when the result is compiled.
 */
async function toFunctionBody(chunk: string): Promise<string> {
  const { source, variables } = await restoreConstants(chunk);
  return source
    .replace(/^import (".+");$/gm, "__load($1);")
    .replace(/^import (?:\* as )?([\w$]+) from (".+");$/gm, "const $1 = __load($2);")
    .replace(/^import (?:([\w$]+), )?(\{[^}]*\}) from (".+");$/gm, (_, whole, names: string, from) => {
      const named = `const ${names.replaceAll(" as ", ": ")} = __load(${from});`;
      return whole === undefined ? named : `const ${whole} = __load(${from}); ${named}`;
    })
    .replace(/\bimport\((?=")/g, "__import(")
    .replace(/^export (\{[^}]*\});$/m, (_, names: string) => {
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
