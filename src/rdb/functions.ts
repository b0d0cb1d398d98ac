import { KvorumError } from "../base/errors.ts";
import { dumpFooterBytes, finishDump, hasValidFooter, wrongFooter } from "./dump.ts";
import { codes } from "./file.ts";
import { RdbInput } from "./input.ts";
import { Output } from "./output.ts";
import { Text } from "./text.ts";

/**
 * Encodes the payload of FUNCTION DUMP. Each library is stored as in RDB files: opcode 245, then its code as
 * a string. The footer of a DUMP payload follows.
 */
export function encodeFunctions(libraries: readonly Buffer[]): Buffer {
  const out = new Output();
  for (const code of libraries) {
    out.byte(codes.functions);
    out.text(code, 0, code.length);
  }
  return finishDump(out, 10);
}

/**
 * Decodes the FUNCTION RESTORE payload bytes[from, to) into each library's source code. Throws KvorumError if
 * it is corrupt or decompresses to more than `bytesMax` bytes.
 */
export function decodeFunctions(bytes: Buffer, from: number, to: number, bytesMax?: number): Buffer[] {
  if (!hasValidFooter(bytes, from, to)) throw wrongFooter();
  const input = new RdbInput(bytes, from, to - dumpFooterBytes, bytesMax);
  const text = new Text();
  const libraries: Buffer[] = [];
  let left = bytesMax ?? Number.POSITIVE_INFINITY;
  while (input.hasBytes(1)) {
    if (input.byte() !== codes.functions) throw new KvorumError("ERR", "given type is not a function");
    if (!input.hasTexts(1)) throw new KvorumError("ERR", "Failed loading functions payload");
    input.text(text);
    left -= Math.max(text.to - text.from, libraryBytesMin);
    if (left < 0) throw new KvorumError("TOO_LARGE", `all libraries of functions may have ${bytesMax} bytes`);
    libraries.push(Buffer.from(text.bytes.subarray(text.from, text.to)));
  }
  return libraries;
}

/** Minimum size charged per library, so that the size limit also restricts the number of empty libraries. */
const libraryBytesMin = 1024;
