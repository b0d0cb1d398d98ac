import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { newestClient } from "../support/engine/harness.ts";
import { withLimits } from "../support/with-limits.ts";

test("a reply line full of line breaks needs little heap", () => {
  const url = (path: string): string => JSON.stringify(new URL(path, import.meta.url));
  const program = `
    import assert from "node:assert/strict";
    import { encodeArguments } from ${url("../../src/engine/executor/transaction.js")};
    import { ReplyWriter } from ${url("../../src/protocol/reply-writer.js")};
    import { commandOf, newestClient } from ${url("../support/engine/harness.js")};
    for (const field of ["err", "ok", "big_number"]) {
      const words = ["EVAL", "return {[ARGV[1]] = ARGV[2]:rep(2^21)}", "0", field, "\\r\\n1"];
      const args = encodeArguments(words.map((word) => Buffer.from(word)));
      const out = new ReplyWriter();
      newestClient().engine.executor.execute(commandOf(words), args, 0, out);
      assert.ok(out.buffer.includes("1  1  1"));
    }`;
  execFileSync(process.execPath, ["--max-old-space-size=96", "--input-type=module", "--eval", program]);
});

/** Lua code that fills the table `t` with `count` references to one string of 64 MiB. */
const copies = (count: number): string =>
  `local s, t = string.rep('x', 2^26), {} for i = 1, ${count} do t[i] = s end`;

test("redis.log truncates words that would not fit into one string", () => {
  const client = newestClient();
  const lines: string[] = [];
  client.engine.onScriptLog = (_level, line) => lines.push(line);
  assert.equal(client.run("EVAL", `${copies(9)} redis.log(2, 7, unpack(t)) return 1`, 0), "1");
  assert.deepEqual(lines, ["7 ".padEnd(1_024, "x")]);
});

test("a script's command is refused at the first argument that exceeds a size limit", () => {
  const client = newestClient();
  const push = (values: string): string =>
    client.run("EVAL", `local s = string.rep('x', 2000) return redis.call('rpush', 'l', ${values})`, 0);
  // The table would be a different error, so the refusal comes before the remaining arguments are copied.
  withLimits({ commandBytesMax: 5_000 }, () =>
    assert.match(push("s, s, s, {}"), /^-TOO_LARGE a command may/),
  );
  withLimits({ valueBytesMax: 1_999 }, () => assert.match(push("s"), /^-TOO_LARGE an argument may/));
  assert.equal(push("s, s, s"), "3");
});
