/**
 * A header block that cannot be decoded. It leaves the HPACK tables out of sync, so the connection must be
 * closed.
 */
export class HpackError extends Error {
  override readonly name = "HpackError";
}

/**
 * Decodes a string in HPACK's Huffman code (RFC 7541, appendix B).
 *
 * The code is canonical: codes of the same length are consecutive in symbol order, and each length starts
 * where the previous one ended. The code lengths alone therefore determine the whole code.
 */
export function decodeHuffman(bytes: Buffer, from: number, to: number): string {
  let text = "";
  let code = 0;
  let length = 0;
  for (let at = from; at < to; at++) {
    const byte = bytes[at]!;
    for (let bit = 7; bit >= 0; bit--) {
      code = (code << 1) | ((byte >> bit) & 1);
      const offset = code - firstCode[++length]!;
      if (offset >= countOf[length]!) continue;
      const symbol = symbols[firstIndex[length]! + offset]!;
      if (symbol === endOfText) throw new HpackError("a text with the symbol for its end");
      text += String.fromCharCode(symbol);
      code = 0;
      length = 0;
    }
  }
  // The unused bits of the last byte must all be 1.
  if (length > 7 || code !== (1 << length) - 1) throw new HpackError("a text that ends within a symbol");
  return text;
}

/** The code length in bits for each byte value, and finally for the EOS symbol. */
const lengths: readonly number[] = [
  ...[13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28],
  ...[28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 28],
  ...[6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6],
  ...[5, 5, 5, 6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10],
  ...[13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7],
  ...[7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6],
  ...[15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5],
  ...[6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28],
  ...[20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23],
  ...[24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24],
  ...[22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23],
  ...[21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23],
  ...[26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25],
  ...[19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27],
  ...[20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23],
  ...[26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26],
  30,
];
const endOfText = 256;
const lengthMax = 30;

/**
 * The symbols in code order. For each code length, `firstIndex` is its first position here and `firstCode`
 * its first code.
 */
const symbols: number[] = [];
const firstIndex = new Uint16Array(lengthMax + 1);
const firstCode = new Int32Array(lengthMax + 1);
const countOf = new Uint16Array(lengthMax + 1);

let nextCode = 0;
for (let length = 1; length <= lengthMax; length++) {
  nextCode <<= 1;
  firstCode[length] = nextCode;
  firstIndex[length] = symbols.length;
  for (let symbol = 0; symbol <= endOfText; symbol++) if (lengths[symbol] === length) symbols.push(symbol);
  countOf[length] = symbols.length - firstIndex[length]!;
  nextCode += countOf[length]!;
}
