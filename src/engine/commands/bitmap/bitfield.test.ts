import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";

let c: EngineClient;

beforeEach(() => {
  c = new EngineClient();
});

function answers(...lines: readonly (readonly [line: string, answer: string])[]): void {
  for (const [line, answer] of lines) assert.equal(c.run(...line.split(" ")), answer, line);
}

test("BITFIELD sees what its earlier operations have written", () => {
  answers(
    ["BITFIELD k SET u8 0 200 GET i8 0 INCRBY u8 #1 10 GET u16 0 GET u4 100", "[0, -56, 10, 51210, 0]"],
    ["BITFIELD k", "[]"],
    ["BITFIELD_RO k GET u8 #0 get i4 12", "[200, -6]"],
    ["BITFIELD absent GET i64 0", "[0]"],
    ["EXISTS absent", "0"],
  );
});

test("an overflowing number wraps around, saturates, or fails", () => {
  answers(
    ["BITFIELD k SET u8 0 255 INCRBY u8 0 2 OVERFLOW SAT INCRBY u8 0 300 INCRBY u8 0 -300", "[0, 1, 255, 0]"],
    ["BITFIELD k OVERFLOW FAIL INCRBY i8 0 128 INCRBY i8 0 -128 GET i8 0", "[nil, -128, -128]"],
    ["BITFIELD k OVERFLOW WRAP INCRBY i8 0 -1", "[127]"],
    ["BITFIELD n SET i64 0 9223372036854775807 INCRBY i64 0 1", "[0, -9223372036854775808]"],
    ["BITFIELD n OVERFLOW SAT INCRBY i64 0 -1 INCRBY u63 1 -5", "[-9223372036854775808, 0]"],
    ["BITFIELD s OVERFLOW SAT SET i8 0 -300 GET i8 0", "[0, -128]"],
  );
});

test("SAT detects overflow in the same cases as Redis", () => {
  answers(
    ["BITFIELD k OVERFLOW SAT SET u8 0 -1 GET u8 0", "[0, 255]"],
    ["BITFIELD k OVERFLOW SAT SET i8 8 -9223372036854775808 GET i8 8", "[0, 127]"],
  );
});

test("nothing is written until all operations are parsed", () => {
  const type =
    "-ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.";
  answers(
    ["BITFIELD k SET u8 0 1 SET u64 0 1", type],
    ["BITFIELD k SET u8 0 1 GET i65 0", type],
    ["BITFIELD k SET u8 0 1 GET u8 -1", "-ERR bit offset is not an integer or out of range"],
    ["BITFIELD k SET u8 0 1 SET u8 0 x", "-ERR value is not an integer or out of range"],
    ["BITFIELD k SET u8 0 1 SET u8 0", "-ERR syntax error"],
    ["BITFIELD k SET u8 0 1 OVERFLOW x", "-ERR Invalid OVERFLOW type specified"],
    ["BITFIELD_RO k SET u8 0 1", "-ERR BITFIELD_RO only supports the GET subcommand"],
    ["EXISTS k", "0"],
  );
});

test("a failed SET still pads the value with zeros, as in Redis", () => {
  answers(["BITFIELD k OVERFLOW FAIL SET u8 16 256", "[nil]"], ["STRLEN k", "3"]);
});
