import assert from "node:assert/strict";
import { isUtf8 } from "node:buffer";
import { Prng } from "../../sim/prng.ts";
import { KvorumError } from "../../src/base/errors.ts";
import { limits } from "../../src/base/limits.ts";
import { Meter } from "../../src/base/meter.ts";
import { documentText, encodeDocument } from "../../src/json/document.ts";
import { parsePath } from "../../src/json/path/parse-path.ts";
import { Selection } from "../../src/json/path/selection.ts";
import { compileRegex } from "../../src/json/regex/regex.ts";
import { isDocument } from "../../src/json/validate.ts";
import { randomPath } from "../json/paths.ts";
import { print, randomValue } from "../json/tree.ts";
import type { Decoder } from "./decoders.ts";

const random = new Prng(1);
const texts = [
  ...Array.from({ length: 12 }, () => print(randomValue(random, 3))),
  String.raw`{"a":"\u00e9\ud83d\ude00\b\f\n\r\t\/\\\"\u0000","\u0061":[true,false,null],"é😀":{}}`,
  String.raw`"\ud83d\ude00\ud800\udc00"`,
  " [ 0, -0, -0.0,\t1E+2, 1.10, 5e-324,\r\n1.7976931348623157e308, 18446744073709551615, -9223372036854775808 ] ",
  "-12.5e-10",
  `{${Array.from({ length: 40 }, (_, i) => `"${i % 30}":${i}`)}}`,
  `${'[{"a":'.repeat(63)}[]${"}]".repeat(63)}`,
].map((text) => Buffer.from(text));

const sample = Buffer.from('{"a":[1,2.5,"ab",{"a":null,"b":[true,"é"]}],"b":{"c":"(a"},"1":[[0],[]]}');
const document = encodeDocument(sample, 0, sample.length);

export const jsonDecoders: Readonly<Record<string, Decoder>> = {
  "JSON texts": {
    share: 2,
    samples: texts,
    read: (bytes) => {
      const expected = parsedByJavaScript(bytes);
      const stored = outcomeOf(bytes, encodeDocument, /at line \d+ column \d+/);
      assert.equal(stored !== undefined, expected !== undefined, "whether the text is accepted");
      if (stored === undefined) return;
      assert.ok(isDocument(stored, 0, stored.length));
      const text = documentText(stored, 0);
      assert.deepEqual(JSON.parse(text.toString()), expected);
      assert.deepEqual(encodeDocument(text, 0, text.length), stored);
    },
  },
  "JSON paths": {
    share: 2,
    samples: [
      ...Array.from({ length: 100 }, () => randomPath(random, null).text),
      String.raw`$..[?(@ =~ "(?i)^\\w+$" || @.a[-1:] != 'it\'s' && (@.b >= -1.5e3 || @ =~ $.b.c))]`,
    ].map((text) => Buffer.from(text)),
    read: (bytes) => {
      const path = outcomeOf(bytes, parsePath, /^invalid path at position \d+: /);
      if (path === undefined) return;
      const selection = new Selection();
      selection.reset(newMeter());
      // A pattern that comes from the document is compiled only now.
      outcomeOf(bytes, () => selection.select(document, 0, path.segments), /regular expression at position/);
    },
  },
  "regular expressions": {
    share: 2,
    samples: [
      String.raw`(?i)^(?P<name>[\w.+-]+)@[^\s[:punct:]]{2,63}?(?:\.\p{L}+)*\b$`,
      "(?x-s: a | [b-é[^c]] # comment\n )+ \\x{1F600}\\u00e9.\\z",
    ].map((text) => Buffer.from(text)),
    read: (bytes) => {
      const regex = outcomeOf(bytes, compileRegex, /^invalid regular expression at position \d+: /);
      outcomeOf(bytes, (...text) => regex?.test(...text), /^$/);
    },
  },
};

function newMeter(): Meter {
  return new Meter({ ...new Meter().limits, steps: 20_000_000 });
}

/** Returns undefined if `decode` exceeds a limit, or rejects the bytes with a message that matches `error`. */
function outcomeOf<T>(
  bytes: Buffer,
  decode: (bytes: Buffer, from: number, to: number, meter: Meter) => T,
  error: RegExp,
): T | undefined {
  // A decoder that reads beyond the end of its input would accept some of these bytes.
  const padded = Buffer.concat([Buffer.from("["), bytes, Buffer.from('0"]}')]);
  try {
    return decode(padded, 1, 1 + bytes.length, newMeter());
  } catch (thrown) {
    if (!(thrown instanceof KvorumError)) throw thrown;
    if (thrown.code !== "TOO_LARGE") assert.match(thrown.message, error);
    return undefined;
  }
}

/** Returns undefined for invalid JSON, and for lone surrogates, infinite numbers and too many levels. */
function parsedByJavaScript(bytes: Buffer): unknown {
  if (!isUtf8(bytes)) return undefined;
  const text = bytes.toString();
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  // The tokens are examined, because a duplicate name removes a value from the result.
  let depth = 0;
  for (const [token] of text.matchAll(/"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*|[[\]{}]/gs)) {
    if ("[{".includes(token)) depth++;
    else if ("]}".includes(token)) depth--;
    else if (token[0] === '"' ? /\p{Cs}/u.test(JSON.parse(token)) : !Number.isFinite(Number(token)))
      return undefined;
    if (depth > limits.jsonDepthMax) return undefined;
  }
  return value;
}
