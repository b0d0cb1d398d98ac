import { namesAllowed, namesRule } from "./register.ts";

/** Matches one token of a library's shebang line. A token that contains spaces is quoted. */
const tokenPattern = /"([^"]*)"(?=\s|$)|((?:[^\s"]|"[^"]*")+)/g;

/**
 * Parses the name of a library from the first line of its code: `#!lua name=mylib`. For an invalid line,
 * returns Redis' error message.
 */
export function readLibraryName(code: string): { readonly name: string } | { readonly error: string } {
  if (!code.startsWith("#!")) return { error: "Missing library metadata" };
  const end = code.indexOf("\n");
  const line = code.slice(2, end);
  if (end < 0 || (line.match(/"/g)?.length ?? 0) % 2 === 1) return { error: "Invalid library metadata" };
  const engine = /^\S*/.exec(line)![0];
  let name: string | undefined;
  for (const [, quoted, plain] of line.slice(engine.length).matchAll(tokenPattern)) {
    const word = quoted ?? plain!.replaceAll('"', "");
    if (!word.toLowerCase().startsWith("name=")) return { error: `Invalid metadata value given: ${word}` };
    if (name !== undefined)
      return { error: "Invalid metadata value, name argument was given multiple times" };
    name = word.slice("name=".length);
  }
  if (name === undefined) return { error: "Library name was not given" };
  if (!namesAllowed.test(name)) return { error: `Library names ${namesRule}` };
  return engine.toLowerCase() === "lua" ? { name } : { error: `Engine '${engine}' not found` };
}
