import { KvorumError } from "../base/errors.ts";

/** A search index without its content. Its strings have one character per byte. */
export interface SavedIndex {
  readonly name: string;
  /** The arguments of FT.CREATE after the name. */
  readonly words: readonly string[];
  readonly aliases: readonly string[];
}

/**
 * The auxiliary field that holds one `SavedIndex` as JSON. Redis and Valkey do not create the index, but they log the
 * fields that begin with "%".
 */
export const indexField = "%kvorum-index";

export function encodeIndex({ name, words, aliases }: SavedIndex): string {
  return JSON.stringify({ name, words, aliases });
}

export function decodeIndex(text: string): SavedIndex {
  try {
    const { name, words, aliases, ...unknown } = JSON.parse(text);
    if ([[name], words, aliases].every(isTexts) && Object.keys(unknown).length === 0)
      return { name, words, aliases };
  } catch {
    // Invalid JSON gets the same error as an invalid shape.
  }
  throw new KvorumError("ERR", "the definition of a search index is damaged, or needs a newer kvorum");
}

function isTexts(value: unknown): boolean {
  return Array.isArray(value) && value.every((each) => typeof each === "string");
}
