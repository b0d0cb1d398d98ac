import type { Value } from "./collector.ts";

const binary = String.fromCharCode(...Array(256).keys());
const long = "0123456789abcdef".repeat(1_000);
/** A string without repeated three-byte sequences, so that it cannot be compressed. */
const varied = "The quick brown fox jumps over a lazy dog";

function many(count: number, make: (i: number) => string): string[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

const numbers = [
  ..."0 1 -1 12 13 127 128 -128 -129 4095 4096 -4096 -4097 32767 32768 -32768 -32769 8388607 8388608".split(
    " ",
  ),
  ..."-8388608 -8388609 2147483647 2147483648 -2147483648 -2147483649 9007199254740993".split(" "),
  ..."1700000000000 -1700000000000 9223372036854775807 -9223372036854775808".split(" "),
];
/** Strings that look like integers, but that Redis does not encode as integers. */
const almostNumbers = [
  "",
  "-",
  "007",
  "-0",
  "+1",
  " 1",
  "1.0",
  "9223372036854775808",
  "-9223372036854775809",
];
const texts = [
  ...numbers,
  ...almostNumbers,
  binary,
  long,
  varied,
  "a".repeat(64),
  "b".repeat(65),
  "c".repeat(4_096),
];

/** Sorted set scores, in ascending order. */
const scores = [
  -Infinity,
  -1e308,
  -(2 ** 62),
  -1.5,
  -0,
  5e-324,
  1e-7,
  0.1,
  3,
  12345.678901234,
  2 ** 53,
  2 ** 62,
  1e20,
  1.7976931348623157e308,
  Infinity,
];

function lists(): Value[] {
  const all = [
    ["x"],
    ["1", "2", "3"],
    texts.slice(0, 20),
    texts,
    many(5_000, String),
    many(3_000, (i) => `item ${i}`),
  ];
  return all.map((elements) => ({ kind: "list", elements }));
}

function sets(): Value[] {
  const all = [
    ["5", "-3", "1"],
    ["70000", "1"],
    numbers,
    [...numbers, "x"],
    many(512, (i) => String(i * 3)),
    many(513, (i) => String(i * 3)),
    many(128, (i) => `m${i}`),
    many(129, (i) => `m${i}`),
    [...many(200, String), "x"],
    texts,
  ];
  return all.map((elements) => ({ kind: "set", elements }));
}

function hashes(): Value[] {
  const all = [
    [["name", "Ada"]],
    texts.map((field, i) => [field, texts.at(-i)!]),
    many(512, (i) => `f${i}`).map((field) => [field, "1"]),
    many(513, (i) => `f${i}`).map((field) => [field, ""]),
    [
      ["small", "1"],
      ["large", "x".repeat(65)],
      ["x".repeat(65), "2"],
    ],
  ];
  return all.map((fields) => ({
    kind: "hash",
    elements: fields.map(([field, value]) => [field!, value!, 0]),
  }));
}

function sortedSets(): Value[] {
  const all: [string, number][][] = [
    [["a", 1]],
    scores.map((score, i) => [`member ${i}`, score]),
    [...scores.map((score, i): [string, number] => [`member ${i}`, score]), ["z".repeat(65), Infinity]],
    many(128, (i) => `m${i}`).map((member, i) => [member, i / 4]),
    many(3_000, (i) => `m${i}`).map((member, i) => [member, i / 4]),
  ];
  return all.map((elements) => ({ kind: "zset", elements }));
}

/** Small and large values of every type, including edge cases of the encodings. */
export const examples: readonly Value[] = [
  ...texts.map((text): Value => ({ kind: "string", elements: [text] })),
  ...lists(),
  ...sets(),
  ...hashes(),
  ...sortedSets(),
];

/** Incompressible values, for which Redis 7.0 has exactly one serialization. */
export const plainExamples: readonly Value[] = [
  ...[...numbers, ...almostNumbers, varied].map((text): Value => ({ kind: "string", elements: [text] })),
  { kind: "list", elements: ["1", "-4000", "300", "70000", "9000000", "-2147483649", "", varied] },
  { kind: "set", elements: ["5", "-3", "1"] },
  { kind: "set", elements: ["70000", "-1"] },
  { kind: "set", elements: ["9223372036854775807", "2"] },
  { kind: "hash", elements: [["name", varied, 0]] },
  {
    kind: "zset",
    elements: [
      ["x", -Infinity],
      ["yy", -1.5],
      ["zebra", 3],
      ["2", 1e15],
    ],
  },
];
