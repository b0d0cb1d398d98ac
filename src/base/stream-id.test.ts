import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../test/support/fast-check.ts";
import { StreamId, streamIdBytes } from "./stream-id.ts";

function parse(text: string, missing: 0 | -1 = 0): string {
  const bytes = Buffer.from(`9-${text}-9`, "latin1");
  const id = new StreamId();
  return id.parse(bytes, 2, 2 + text.length, missing) ? String(id) : "no id";
}

const most = 2n ** 64n - 1n;
const half = fc.oneof(fc.bigInt(0n, most), fc.bigInt(0n, 9n), fc.bigInt(2n ** 32n - 3n, 2n ** 32n + 3n));
const ids = fc.tuple(half, half);

function idOf([ms, sequence]: readonly [bigint, bigint]): StreamId {
  const id = new StreamId();
  const text = Buffer.from(`${ms}-${sequence}`);
  assert.ok(id.parse(text, 0, text.length, 0));
  return id;
}

const numberOf = ([ms, sequence]: readonly [bigint, bigint]): bigint => (ms << 64n) + sequence;
const textOf = (value: bigint): string => `${BigInt.asUintN(64, value >> 64n)}-${BigInt.asUintN(64, value)}`;

test("IDs are parsed as in Redis", () => {
  assert.equal(parse("1700000000000-3"), "1700000000000-3");
  assert.equal(parse("5"), "5-0");
  assert.equal(parse("5", -1), `5-${most}`);
  assert.equal(parse(`${most}-${most}`), `${most}-${most}`);
  assert.equal(parse("007- +2"), "7-2");
  assert.equal(parse("5--03"), `5-${most - 2n}`);
  assert.equal(parse("5\0-3"), "5-0");
  const wrong = ["", "-", "-5", "5-", "5--3", "a", "5-a", "5-3-1", "5 ", "*", "5-*", "1.5", `${most + 1n}`];
  for (const text of [...wrong, "1".repeat(128)]) assert.equal(parse(text), "no id", JSON.stringify(text));
});

test("IDs can be incremented and decremented, and sort in byte order", async () => {
  await fc.assert(
    fc.property(ids, ids, (a, b) => {
      const [one, other] = [idOf(a), idOf(b)];
      const order = numberOf(a) < numberOf(b) ? -1 : numberOf(a) > numberOf(b) ? 1 : 0;
      assert.equal(Math.sign(one.compare(other)), order);
      const bytes = Buffer.alloc(2 * streamIdBytes);
      const view = new DataView(bytes.buffer, bytes.byteOffset);
      one.write(view, 0);
      other.write(view, streamIdBytes);
      assert.equal(bytes.compare(bytes, streamIdBytes, 2 * streamIdBytes, 0, streamIdBytes), order);
      assert.equal(new StreamId().read(view, 0).compare(one), 0);
      assert.equal(new StreamId().assign(one).forward(), numberOf(a) !== 2n ** 128n - 1n);
      const next = new StreamId().assign(one);
      next.forward();
      assert.equal(String(next), textOf(numberOf(a) + 1n));
      assert.equal(next.back(), numberOf(a) !== 2n ** 128n - 1n);
      assert.equal(String(next), String(one));
    }),
  );
});

test("an ID can be expressed as a base ID plus deltas", async () => {
  await fc.assert(
    fc.property(ids, ids, (a, b) => {
      const [one, other] = [idOf(a), idOf(b)];
      const [time, sequence] = [BigInt(one.timeSince(other)), BigInt(one.sequenceSince(other))];
      assert.equal(time, BigInt.asIntN(64, a[0] - b[0]));
      assert.equal(sequence, BigInt.asIntN(64, a[1] - b[1]));
      other.addTime(Number(time >> 32n), Number(BigInt.asIntN(32, time)));
      other.addSequence(Number(sequence >> 32n), Number(BigInt.asIntN(32, sequence)));
      assert.equal(String(other), String(one));
    }),
  );
});
