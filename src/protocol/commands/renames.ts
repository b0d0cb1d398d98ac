/**
 * The effect of Redis' `rename-command`. It maps each affected name to the original name of the command that it
 * now executes, or to "" if it executes none. Names are latin1 text in lower case, without whitespace.
 */
export type Renames = ReadonlyMap<string, string>;

/** The maximum length of a new name. It bounds the cost of looking up a name. */
export const renamedBytesMax = 1_024;

/** Returns the original name of the command that `name` executes, or "" if it is disabled. */
export function originalName(renames: Renames, name: string): string {
  return name.length > renamedBytesMax ? name : (renames.get(name.toLowerCase()) ?? name);
}

/** Encodes renames as lines of a name, a space and the original name. */
export function encodeRenames(renames: Renames): string {
  return [...renames].map((pair) => pair.join(" ")).join("\n");
}

/** Decodes the union of encoded renames. A name that they map differently is disabled. Never throws. */
export function decodeRenames(...texts: readonly string[]): Renames {
  const renames = new Map<string, string>();
  for (const line of texts.flatMap((text) => (text === "" ? [] : text.split("\n")))) {
    const [name = "", original = ""] = line.split(" ");
    renames.set(name, (renames.get(name) ?? original) === original ? original : "");
  }
  return renames;
}
