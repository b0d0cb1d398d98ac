import { deepEqual, throws } from "node:assert/strict";
import { test } from "node:test";
import { HpackDecoder } from "./hpack.ts";
import { HpackError } from "./huffman.ts";

function read(decoder: HpackDecoder, hex: string): string[] {
  const block = Buffer.from(hex.replaceAll(" ", ""), "hex");
  const fields: string[] = [];
  decoder.decode(block, 0, block.length, { field: (name, value) => fields.push(`${name}: ${value}`) });
  return fields;
}

// RFC 7541, appendices C.3 and C.4: three requests on one connection, plain and in Huffman code.
const requests = [
  [":method: GET", ":scheme: http", ":path: /", ":authority: www.example.com"],
  [":method: GET", ":scheme: http", ":path: /", ":authority: www.example.com", "cache-control: no-cache"],
  [
    ":method: GET",
    ":scheme: https",
    ":path: /index.html",
    ":authority: www.example.com",
    "custom-key: custom-value",
  ],
];

test("headers can refer to entries from earlier header blocks", () => {
  const decoder = new HpackDecoder();
  const blocks = [
    "8286 8441 0f77 7777 2e65 7861 6d70 6c65 2e63 6f6d",
    "8286 84be 5808 6e6f 2d63 6163 6865",
    "8287 85bf 400a 6375 7374 6f6d 2d6b 6579 0c63 7573 746f 6d2d 7661 6c75 65",
  ];
  deepEqual(
    blocks.map((block) => read(decoder, block)),
    requests,
  );
});

test("Huffman-coded strings are decoded", () => {
  const decoder = new HpackDecoder();
  const blocks = [
    "8286 8441 8cf1 e3c2 e5f2 3a6b a0ab 90f4 ff",
    "8286 84be 5886 a8eb 1064 9cbf",
    "8287 85bf 4088 25a8 49e9 5ba9 7d7f 8925 a849 e95b b8e8 b4bf",
  ];
  deepEqual(
    blocks.map((block) => read(decoder, block)),
    requests,
  );
});

test("entries are evicted when the table shrinks", () => {
  const decoder = new HpackDecoder();
  read(decoder, "4001 6101 31 4001 6201 32");
  deepEqual(read(decoder, "be bf"), ["b: 2", "a: 1"]);
  // Room for one entry of 34 bytes.
  deepEqual(read(decoder, "3f 03 be"), ["b: 2"]);
  throws(() => read(decoder, "bf"), HpackError);
});

test("malformed headers are rejected", () => {
  for (const [hex, what] of [
    ["80", "place 0"],
    ["be", "an entry that is not there"],
    ["00 05 61", "a string that extends past the header"],
    ["40", "nothing after the first byte"],
    ["3f e2 1f", "a table of more than 4096 bytes"],
    ["ff ff ff ff ff 0f", "a number that is too large"],
    ["00 81 00 00", "padding that is not made of ones"],
    ["00 84 ff ff ff ff 00", "the symbol for the end of a text"],
  ] as const) {
    throws(() => read(new HpackDecoder(), hex), HpackError, what);
  }
});

test("a few bytes cannot expand to headers of unlimited size", () => {
  const decoder = new HpackDecoder();
  // An entry of 4,000 bytes, then repeated references to its index.
  const value = Buffer.alloc(3900, "x");
  const entry = Buffer.concat([Buffer.from([0x40, 1, 0x61, 0x7f, 0xbd, 0x1d]), value]);
  deepEqual(read(decoder, entry.toString("hex")), [`a: ${value}`]);
  throws(() => read(decoder, "be".repeat(100)), /too long/);
});
