import assert from "node:assert/strict";
import { test } from "node:test";
import {
  argumentsOf,
  commandOf,
  decode,
  newestClient,
  show,
  type Word,
} from "../../../../test/support/engine/harness.ts";
import { loadedCopy } from "../../../../test/support/engine/snapshot-chunks.ts";
import { CommandObserver } from "../../../protocol/command-observer.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { Engine } from "../../engine.ts";

const none = Number.POSITIVE_INFINITY;
const fill = (key: string): string => `redis.call('SETRANGE', '${key}', 1e6, 'x') `;

/** Applies a log entry with limits and scripts. Returns the first word of each script's reply. */
function apply(engine: Engine, soft: number, hard: number, ...scripts: string[]): string {
  const out = new ReplyWriter();
  const lines: Word[][] = [
    ["KVORUM", "SCRIPTGROWTH", soft, hard],
    ...scripts.map((text) => ["EVAL", text, 0]),
  ];
  engine.advance(1_700_000_000_000, 0);
  for (const words of lines) engine.executor.execute(commandOf(words), argumentsOf(words), 0, out);
  return decode(out)
    .slice(1)
    .map((reply) => show(reply).split(" ")[0])
    .join(" ");
}

test("the total spans entries and snapshots, and the limits end with their entry", () => {
  const client = newestClient();
  assert.equal(apply(client.engine, 1.5e6, none, fill("a")), "nil");
  for (const engine of [loadedCopy(client.engine), client.engine])
    assert.equal(apply(engine, 1.5e6, none, fill("b"), fill("c")), "nil -OOM");
  assert.equal(client.run("EVAL", fill("c"), 0), "nil");
});

test("overwritten, renamed, deleted and rolled back values do not count", () => {
  const { engine } = newestClient();
  apply(
    engine,
    none,
    none,
    fill("a"),
    fill("a"),
    "redis.call('RENAME', 'a', 'b')",
    "redis.call('DEL', 'b', 'b')",
  );
  assert.equal(apply(engine, none, -1, fill("a"), "redis.call('SET', 'k', 1)"), "-OOM nil");
  assert.equal(engine.growthLimit.totalBytes, 0);
});

test("only the hard limit stops a script that deletes first or declares allow-oom", () => {
  for (const start of ["redis.call('DEL', 'x') ", "#!lua flags=allow-oom\n"]) {
    const client = newestClient();
    assert.equal(
      apply(client.engine, 0, 1.5e6, ...["a", "b", "c"].map((key) => start + fill(key))),
      "nil nil -OOM",
    );
    assert.equal(client.reply("DBSIZE"), 2);
  }
});

test("the total follows the real growth of all types", () => {
  const { engine } = newestClient();
  const repeat = (call: string): string =>
    `for i = 1, 2000 do local v = ('v'):rep(100) .. i; redis.call(${call}) end`;
  for (const script of [
    ...[
      "'SET', i, v",
      "'MSET', 'm' .. i, v",
      "'RPUSH', 'l', v",
      "'HSET', 'h', i, v",
      "'ZADD', 'z', i, v",
      "'XADD', 'x', '*', 'f', v",
    ].map(repeat),
    "redis.call('ZUNIONSTORE', 'u', 1, 'z')",
    "redis.call('SORT', 'l', 'ALPHA', 'STORE', 's')",
    "redis.call('COPY', 'h', 'h', 'DB', 1)",
    "redis.call('XGROUP', 'CREATE', 'x', 'g', 0) redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 'x', '>')",
  ]) {
    const [counted, real] = [engine.growthLimit.totalBytes, engine.recordBytes];
    assert.equal(apply(engine, none, none, script), "nil");
    const ratio = (engine.growthLimit.totalBytes - counted) / (engine.recordBytes - real);
    assert.ok(ratio > 0.75 && ratio < 1.3, `${ratio}: ${script}`);
  }
});

test("a script that is aborted because the store is full does not count as too slow", (t) => {
  const { engine } = newestClient();
  const out = new ReplyWriter();
  out.observer = new CommandObserver();
  const throttled = t.mock.method(out.observer, "onBudgetExceeded");
  const words = ["KVORUM", "EXHAUSTED", "default", "EVAL", `redis.call('DEL', 'a') ${fill("a")}`, 0];
  engine.executor.execute(commandOf(words), argumentsOf(words), 0, out);
  assert.match(show(decode(out)[0]!), /^-OOM /);
  assert.equal(throttled.mock.callCount(), 0);
});
