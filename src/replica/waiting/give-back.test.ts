import assert from "node:assert/strict";
import { test } from "node:test";
import { commandOf, newestClient } from "../../../test/support/engine/harness.ts";
import { limits } from "../../base/limits.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { giveBack } from "./give-back.ts";

const numbers = Array.from({ length: 2 * limits.elementsAtOnce + 10 }, (_, i) => i);

for (const [fill, pop, list] of [
  [["RPUSH", "k", ...numbers], "BLMPOP 0 1 k LEFT", "LRANGE k 0 -1"],
  [["RPUSH", "k", ...numbers], "BLMPOP 0 1 k RIGHT", "LRANGE k 0 -1"],
  [["ZADD", "k", ...numbers.flatMap((i) => [i, i])], "BZMPOP 0 1 k MAX", "ZRANGE k 0 -1 WITHSCORES"],
] as const)
  test(`the elements of a large ${pop} are restored in order, by several commands`, () => {
    const client = newestClient();
    client.run(...fill);
    const before = client.run(...list.split(" "));
    const words = `${pop} COUNT ${numbers.length - 5}`.split(" ");
    const args = encodeArguments(words.map((word) => Buffer.from(word)));
    const out = new ReplyWriter();
    const slice = client.engine.executor.execute(commandOf(words), args, 0, out);
    while (slice?.() === false);
    const commands = giveBack(args, out.cut(0));
    assert.equal(commands.length, 3);
    for (const each of commands) client.run(...each.copiesOf());
    assert.equal(client.run(...list.split(" ")), before);
  });
