import type { Value } from "./collector.ts";
import { length, payload, text, ziplist, zipmap } from "./old-forms.ts";

interface Form {
  readonly name: string;
  readonly dump: Buffer;
  readonly value: Value;
  /** Whether Redis 7.0 can read this encoding. */
  readonly isOld: boolean;
}

const binary = String.fromCharCode(...Array(256).keys());
const long = "x".repeat(20_000);
const entries = [
  0n,
  12n,
  13n,
  -1n,
  -129n,
  40_000n,
  -8_388_609n,
  2n ** 31n,
  -(2n ** 63n),
  "",
  "a",
  binary,
  long,
  "b",
  5n,
];
const items = entries.map(String);
const fields = items
  .slice(0, 14)
  .flatMap((field, i) => (i % 2 === 0 ? [[field, items[i + 1]!, 0] as const] : []));
const scored = ["a", -1n, "b", "1.5", "c", "inf"];
const members = [
  ["a", -1],
  ["b", 1.5],
  ["c", Infinity],
] as const;
const nodes = Buffer.concat([
  length(3),
  text(ziplist(entries)),
  text(ziplist(["only"])),
  text(ziplist(entries)),
]);
/**
 * Sorted set members as encoded before Redis 4: each score is a length-prefixed string, or one byte for
 * infinity.
 */
const oldMembers = Buffer.concat([length(3), ...["a", "\x02-1", "b", "\x031.5", "c", "\xfe"].map(oldScore)]);

function oldScore(part: string, i: number): Buffer {
  return i % 2 === 0 ? text(part) : Buffer.from(part, "latin1");
}

/** Decodes hexadecimal bytes, ignoring the spaces that separate fields. */
function hex(bytes: string): Buffer {
  return Buffer.from(bytes.replaceAll(" ", ""), "hex");
}

/** Encodings that Redis 7.0 reads but no longer writes. */
const oldForms: readonly Omit<Form, "isOld">[] = [
  {
    name: "ziplist of a list",
    dump: payload(10, text(ziplist(entries))),
    value: { kind: "list", elements: items },
  },
  {
    name: "quicklist of ziplists",
    dump: payload(14, nodes),
    value: { kind: "list", elements: [...items, "only", ...items] },
  },
  {
    name: "ziplist of a hash",
    dump: payload(13, text(ziplist(entries.slice(0, 14)))),
    value: { kind: "hash", elements: fields },
  },
  {
    name: "ziplist of a sorted set",
    dump: payload(12, text(ziplist(scored))),
    value: { kind: "zset", elements: members },
  },
  {
    name: "sorted set with scores as text",
    dump: payload(3, oldMembers),
    value: { kind: "zset", elements: members },
  },
  ...[0, 3].map((unused) => ({
    name: `zipmap with ${unused} unused bytes`,
    dump: payload(
      9,
      text(
        zipmap(
          [
            ["a", "1"],
            ["b", long],
            [long, ""],
          ],
          unused,
        ),
      ),
      6,
    ),
    value: {
      kind: "hash",
      elements: [
        ["a", "1", 0],
        ["b", long, 0],
        [long, "", 0],
      ],
    } as const,
  })),
  {
    name: "quicklist with a very long item",
    dump: payload(18, Buffer.concat([length(1), length(1), text(long)]), 10),
    value: { kind: "list", elements: [long] },
  },
];

/** Encodings introduced after Redis 7.0. */
const newForms: readonly Omit<Form, "isOld">[] = [
  {
    name: "listpack of a set",
    // 12 bytes, 2 members: "a", 7.
    dump: payload(20, text(hex("0c000000 0200 816102 0701 ff")), 11),
    value: { kind: "set", elements: ["a", "7"] },
  },
  {
    name: "hash with fields that expire",
    // The earliest expiry time is 1000. Each field is preceded by its expiry time: none, 1000, and 1005.
    dump: payload(24, hex("e803000000000000 03 00 0161 0141 01 0162 0142 06 0163 0143"), 12),
    value: {
      kind: "hash",
      elements: [
        ["a", "A", 0],
        ["b", "B", 1_000],
        ["c", "C", 1_005],
      ],
    },
  },
  {
    name: "hash with fields that expire, before the release of Redis 7.4",
    dump: payload(22, hex("02 00 0161 0141 43e8 0162 0142"), 12),
    value: {
      kind: "hash",
      elements: [
        ["a", "A", 0],
        ["b", "B", 1_000],
      ],
    },
  },
  ...[23, 25].map((type) => ({
    name: `listpack of a hash with fields that expire (${type})`,
    // Each value is followed by its expiry time: 1000, and none.
    dump: payload(
      type,
      Buffer.concat([
        type === 25 ? hex("e803000000000000") : Buffer.alloc(0),
        text(hex("18000000 0600 816202 814202 c3e802 816102 814102 0001 ff")),
      ]),
      12,
    ),
    value: {
      kind: "hash",
      elements: [
        ["b", "B", 1_000],
        ["a", "A", 0],
      ],
    } as const,
  })),
];

export const otherForms: readonly Form[] = [
  ...oldForms.map((form) => ({ ...form, isOld: true })),
  ...newForms.map((form) => ({ ...form, isOld: false })),
];
