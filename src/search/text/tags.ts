import { limits } from "../../base/limits.ts";
import type { TagField } from "../schema.ts";
import { foldCase } from "./case.ts";

/**
 * Splits a value into tags, which may repeat, and trims their white space. As in Redis, a field without a separator keeps
 * the white space, and a backslash has no special meaning.
 */
export function tagsOf(text: string, field: TagField): string[] {
  const { separator } = field;
  const tags: string[] = [];
  for (let next = 0; next <= text.length;) {
    let from = next;
    let to = separator === "" ? -1 : text.indexOf(separator, from);
    if (to < 0) to = text.length;
    next = to + 1;
    if (separator !== "") {
      while (from < to && isSpace(text.charCodeAt(from))) from++;
      while (from < to && isSpace(text.charCodeAt(to - 1))) to--;
    }
    const tag = text.slice(from, to);
    if (tag !== "" || field.indexesEmpty) tags.push(field.isCaseSensitive ? tag : foldCase(tag));
  }
  return tags;
}

/** Cuts a value between tags, so that the tags of each piece take little heap. */
export function* tagPiecesOf(text: string, { separator }: TagField): Generator<string> {
  for (let from = 0, to = 0; to >= 0; from = to + 1) {
    to = separator === "" ? -1 : text.indexOf(separator, from + limits.searchPieceBytes);
    yield text.slice(from, to < 0 ? text.length : to);
  }
}

/** Whether a byte is ASCII white space. `String.trim` would also remove 0xa0, which ends some UTF-8 characters. */
function isSpace(code: number): boolean {
  return code === 0x20 || (code >= 0x09 && code <= 0x0d);
}
