import type { Prng } from "../../sim/prng.ts";
import { denseBytes, headerBytes } from "../../src/engine/structures/hyperloglog/registers.ts";
import { dumpFooterBytes } from "../../src/rdb/dump.ts";
import { valueTypes } from "../../src/rdb/value.ts";
import { newestClient } from "../support/engine/harness.ts";
import { hex, moduleDump, moduleValue } from "../support/rdb/documents.ts";
import { payload } from "../support/rdb/old-forms.ts";
import { otherForms } from "../support/rdb/old-values.ts";
import { filled, size, times } from "./values.ts";

/** Returns a RESTORE payload with a correct checksum: highly compressed, with an extreme count, or a mutated valid one. */
export function restorePayload(random: Prng): string {
  const craft = random.chance(0.2) ? craftedDocument : craftedValue;
  const bytes = random.chance(0.4) ? craft(random) : mutated(random, random.pick(samples));
  return payload(bytes[0] ?? 0, bytes.subarray(1)).toString("latin1");
}

/** Returns a dense or sparse HyperLogLog with arbitrary registers and an arbitrary cached cardinality. */
export function hyperLogLog(random: Prng): string {
  const isDense = random.chance(0.4);
  const cached = random.pick([filled("\xff", 8), `${filled("\xff", 7)}\x7f`]);
  const unit = random.pick(["\xff", "\0", "\x7f\xff", "\x80", "\x40\0", random.bytes(7).toString("latin1")]);
  const length = isDense
    ? denseBytes - headerBytes
    : random.pick([2, 4096, 16_384, 32_768, size(random, 1 << 20)]);
  return `HYLL${isDense ? "\0" : "\x01"}\0\0\0${cached}${filled(unit, length)}`;
}

/** Valid payloads without their version and checksum. */
const samples: readonly Buffer[] = [...otherForms.map(({ dump }) => dump), ...ownDumps()].map((dump) =>
  dump.subarray(0, -dumpFooterBytes),
);

function ownDumps(): Buffer[] {
  const client = newestClient();
  for (let i = 1; i <= 4; i++) client.run("XADD", "stream", `${i}-1`, "field", i);
  client.run("XGROUP", "CREATE", "stream", "0", "0");
  client.run("XREADGROUP", "GROUP", "0", "0", "COUNT", 3, "STREAMS", "stream", ">");
  client.run("XDEL", "stream", "2-1");
  client.run("HSETEX", "hash", "EX", 100, "FIELDS", 2, "0", "a", "1", "b");
  client.run("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() return 1 end)");
  client.run("JSON.SET", "document", "$", '{"a":[1,2.5,"b",null]}');
  const stream = client.reply("DUMP", "stream");
  return [
    ...times(8, () => stream),
    client.reply("DUMP", "hash"),
    client.reply("DUMP", "document"),
    moduleDump(moduleValue(4, [hex("a1 6161 84 01 f94100 6162 d854 44 0038 cd34")])),
    client.reply("FUNCTION", "DUMP"),
  ] as Buffer[];
}

function mutated(random: Prng, sample: Buffer): Buffer {
  let bytes = Buffer.from(sample);
  for (let changes = random.below(3); changes > 0; changes--) {
    const at = random.below(bytes.length);
    if (random.chance(0.7))
      bytes[at] = random.pick([0, 1, 0x7f, 0xff, bytes[at]! + 1, bytes[at]! - 1, random.uint32()]);
    else {
      const extreme = random.pick([
        length32(size(random, 2 ** 32 - 1)),
        Buffer.from("81ffffffffffffffff", "hex"),
      ]);
      bytes = Buffer.concat([bytes.subarray(0, at), extreme, bytes.subarray(at + 1)]);
    }
  }
  return bytes;
}

/** Builds a string, list, set, hash or sorted set whose elements are empty, duplicated or highly compressed. */
function craftedValue(random: Prng): Buffer {
  const type = random.pick([0, 1, 2, 4, 5]);
  if (type === 0) return Buffer.concat([Buffer.of(type), compressed(size(random, 80 << 20), 0)]);
  const bytes = random.chance(0.5) ? 0 : size(random, 9 << 20);
  const count = size(random, bytes === 0 ? 300_000 : Math.min(20_000, Math.ceil((300 << 20) / bytes)));
  const isDistinct = random.chance(0.8);
  const suffix = type === 5 ? Buffer.alloc(8) : Buffer.alloc(type === 4 ? 1 : 0);
  const elements = times(count, (i) => {
    const id = isDistinct ? i : 0;
    return [bytes === 0 ? Buffer.of(0xc2, id, id >> 8, id >> 16, 0) : compressed(bytes, id), suffix];
  });
  const announced = random.chance(0.9) ? count : size(random, 2 ** 32 - 1);
  return Buffer.concat([Buffer.of(type), length32(announced), ...elements.flat()]);
}

/** Builds a compressed document of Redis 8.8: an array of small values, or of numbers that are slow to format. */
function craftedDocument(random: Prng): Buffer {
  const [head, unit] = random.pick([
    ["9a", "f6"],
    ["9a", "20"],
    ["d854 5a", "cd34"],
    ["d855 5a", "ffff7f00"],
  ] as const);
  const body = Buffer.alloc(4 * size(random, 1 << 18), hex(unit));
  const cbor = Buffer.concat([hex(head), length32(body.length).subarray(1), body]);
  return Buffer.concat([Buffer.of(valueTypes.module), moduleValue(4, [cbor])]);
}

/** Encodes a string of about `bytes` bytes that ends with `id`, with the highest compression ratio of LZF. */
function compressed(bytes: number, id: number): Buffer {
  const references = Math.ceil(bytes / 264);
  const longestReference = Buffer.of(0xe0, 0xff, 0);
  const data = Buffer.concat([
    Buffer.of(0, 0x61),
    Buffer.alloc(3 * references, longestReference),
    Buffer.of(1, id, id >> 8),
  ]);
  return Buffer.concat([Buffer.of(0xc3), length32(data.length), length32(3 + 264 * references), data]);
}

function length32(value: number): Buffer {
  return Buffer.of(0x80, value >>> 24, value >>> 16, value >>> 8, value);
}
