import assert from "node:assert/strict";
import { test } from "node:test";
import { lowerLimits } from "../../test/support/with-limits.ts";
import { formatDouble } from "../base/math/double.ts";
import { CommandObserver, type Requirement } from "./command-observer.ts";
import { ReplyWriter } from "./reply-writer.ts";

class Explainer extends CommandObserver {
  override explain({ what }: Requirement): string {
    return ` (${what})`;
  }
}

class LendingWriter extends ReplyWriter {
  protected override get mayLend(): boolean {
    return true;
  }
}

function fail(out: ReplyWriter, what: string): void {
  out.error("ERR");
  out.attributeError({ since: 1, what });
}

test("an emptied writer releases its buffer if that is large", () => {
  for (const [excess, length, isKept] of [
    [0, 0, true],
    [1, 0, false],
    [1, 5, true],
  ] as const) {
    const out = new ReplyWriter();
    for (const _ of [1, 2]) out.ok();
    const { buffer } = out;
    using _limits = lowerLimits({ spareReplyBytesMax: buffer.length - excess });
    out.truncate(length);
    assert.equal(out.buffer === buffer, isKept);
    out.bulk(Buffer.from("some bytes"), 0, 10);
    assert.equal(out.textFrom(0), `${"+OK\r\n".slice(0, length)}$10\r\nsome bytes\r\n`);
  }
});

test("an error is explained at once, unless it is muted or the writer has no observer", () => {
  const out = new ReplyWriter();
  fail(out, "a");
  out.observer = new Explainer();
  fail(out, "b\r\n");
  out.muted = true;
  fail(out, "c");
  assert.equal(out.textFrom(0), "-ERR\r\n-ERR (b  )\r\n");
});

test("stored errors are explained later and once, between lent values, unless they were discarded", () => {
  const out = Object.assign(new LendingWriter(), { observer: new Explainer(), isStored: true });
  for (const what of "ab") {
    out.lend(Buffer.from(what), 0, 1);
    fail(out, what);
  }
  const { length } = out;
  fail(out, "discarded");
  out.truncate(length);
  out.ok();
  assert.equal(out.textFrom(0), "$1\r\na\r\n-ERR\r\n$1\r\nb\r\n-ERR\r\n+OK\r\n");
  for (const _ of [1, 2]) out.explainErrors(out.observer);
  assert.equal(out.textFrom(0), "$1\r\na\r\n-ERR (a)\r\n$1\r\nb\r\n-ERR (b)\r\n+OK\r\n");
});

test("a double is written exactly like its formatted text", () => {
  const powers = Array.from({ length: 23 }, (_, i) => [10 ** i - 1, 10 ** i, 10 ** i + 1]).flat();
  for (const protocol of [2, 3] as const)
    for (const value of [...powers, 0.5, 1.5, 2 ** 53, Number.POSITIVE_INFINITY].flatMap((each) => [
      each,
      -each,
    ])) {
      const [out, expected] = [new ReplyWriter(), new ReplyWriter()];
      out.protocol = expected.protocol = protocol;
      out.double(value);
      expected.doubleText(formatDouble(value));
      assert.equal(out.textFrom(0), expected.textFrom(0));
    }
});

test("a muted writer drops a double, and a limited one overflows as it does for the text", () => {
  for (const protocol of [2, 3] as const)
    for (let limitBytes = 0; limitBytes < 50; limitBytes++) {
      const [out, expected] = [new ReplyWriter(), new ReplyWriter()];
      for (const writer of [out, expected])
        Object.assign(writer, { protocol, limitBytes, muted: limitBytes === 49 });
      out.double(1_790_000_000_000);
      expected.doubleText("1790000000000");
      assert.deepEqual([out.overflowed, out.length], [expected.overflowed, expected.length]);
    }
});
