/** JSON documents are handled only as text. Parsing them would lose 64-bit integers, `2.0` and member order. */
import { call, Failure, isTooLarge } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { editableBytesMax } from "../editor/editor.ts";
import { formatJson } from "../editor/json.ts";
import { type Bytes, bytesOf, decode, encode, wire } from "../parts/bytes.ts";
import { Unconfirmed } from "../parts/write-failures.ts";

/** The API's limit on a reply. The member is not asked to serialize a document that takes more memory. */
const loadedBytesMax = 16_777_216;
/** One request must hold both the compact and the formatted text, in Base64. */
const formattedBytesMax = 1.5 * editableBytesMax;
const quotedLengthMax = 200;

/** Reads the compact text of a document that takes `size` bytes of memory. Undefined if it is too large. */
export async function readDocument(db: number, key: Bytes, size: number): Promise<Bytes | undefined> {
  if (size > loadedBytesMax) return undefined;
  try {
    return bytesOf(await call(cluster.base, db, "JSON.GET", wire(key)));
  } catch (error) {
    if (isTooLarge(error)) return undefined;
    throw error;
  }
}

/** Indents the compact text of a document, unless that would make it too long to save. */
export function formatDocument(compact: Bytes): Bytes {
  const formatted = encode(formatJson(decode(compact)!));
  return formatted.length > formattedBytesMax ? compact : formatted;
}

/** Returns an error handler that adds the line that a syntax error names, since the editor has no line numbers. */
export function quotingLineOf(text: Bytes): (error: unknown) => never {
  return (error) => {
    const number =
      error instanceof Failure && !(error instanceof Unconfirmed)
        ? /\bline (\d+)/.exec(error.message)?.[1]
        : undefined;
    const line = decode(text)?.split("\n")[Number(number) - 1]?.trim();
    if (!line || line.length > quotedLengthMax) throw error;
    throw new Failure(`${(error as Failure).message}\nLine ${number}: ${line}`);
  };
}
