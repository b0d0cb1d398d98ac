import assert from "node:assert/strict";
import { test } from "node:test";
import { newestClient, show } from "../support/engine/harness.ts";
import { redis8, startRedis8 } from "../support/redis-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import {
  type Conversation,
  caseFiles,
  conversationFiles,
  readCases,
  type ScriptCase,
  wordsOf,
  writeCases,
} from "./cases.ts";

/** Set this after adding cases, to record the replies of Redis 8.8 in them. */
const writesCases = process.env.KVORUM_WRITE_SCRIPT_CASES === "1";

/** Describes a wrong reply in two lines. Returns nothing if the reply is as expected. */
function compare(what: string, reply: string, expected: string): string[] {
  return reply === expected ? [] : [`${what}\n    expected ${expected}\n    answered ${reply}`];
}

for (const file of caseFiles) {
  test(`scripts are answered as by Redis: ${file}`, () => {
    const different = readCases<ScriptCase>(file).flatMap((each) =>
      compare(each.script, newestClient().run(...wordsOf(each)), each.kvorum ?? each.reply),
    );
    assert.equal(different.join("\n"), "");
  });
}

for (const file of conversationFiles) {
  for (const { title, commands, replies, kvorum } of readCases<Conversation>(file)) {
    test(`a conversation is answered as by Redis: ${title}`, () => {
      const client = newestClient();
      const different = commands.flatMap((words, i) =>
        compare(words.join(" "), client.run(...words), kvorum?.[i] ?? replies[i]!),
      );
      assert.equal(different.join("\n"), "");
    });
  }
}

test("the expected replies are those of a real Redis", redis8, async () => {
  await using server = await startRedis8();
  using client = await RawClient.connectForBytes(server.port);
  const different: string[] = [];
  for (const file of caseFiles) {
    const answered: ScriptCase[] = [];
    for (const each of readCases<ScriptCase>(file)) {
      await client.call("FLUSHALL");
      const reply = show(await client.call(...wordsOf(each)));
      different.push(...compare(each.script, reply, each.reply));
      answered.push({ ...each, reply });
    }
    if (writesCases) writeCases(file, answered);
  }
  for (const file of conversationFiles) {
    const answered: Conversation[] = [];
    for (const each of readCases<Conversation>(file)) {
      await client.call("FLUSHALL");
      await client.call("FUNCTION", "FLUSH");
      const replies: string[] = [];
      for (const words of each.commands) replies.push(show(await client.call(...words)));
      different.push(...compare(each.title, replies.join("\n"), each.replies.join("\n")));
      answered.push({ ...each, replies });
    }
    if (writesCases) writeCases(file, answered);
  }
  if (!writesCases) assert.equal(different.join("\n"), "");
});
