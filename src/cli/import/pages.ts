import { KvorumError } from "../../base/errors.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";

/** A large value is read in pages of about so many bytes, and at most so many elements. */
const pageBytes = 262_144; // 256 KiB
export const pageElementsFirst = 100;
const pageElementsMax = 10_000;

/** How many elements have room in the next page. The one before was asked for `asked` of them, and had `got`, with these texts. */
export function nextPage(asked: number, got: number, texts: readonly Buffer[]): number {
  const bytes = texts.reduce((sum, { length }) => sum + length, 0);
  const fitting = Math.floor((pageBytes * got) / (bytes + 1));
  return Math.max(1, Math.min(fitting, asked * 10, pageElementsMax));
}

/** Throws KvorumError for an error, which must not be taken for the end of a value. */
export function valid(reply: Reply): Reply {
  if (reply instanceof ReplyError) throw new KvorumError("ERR", reply.message);
  return reply;
}
