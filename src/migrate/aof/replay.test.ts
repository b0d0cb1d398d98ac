import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { TemporaryFolder } from "../../../test/support/temporary-folder.ts";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { encodeRequest } from "../../protocol/request-encoder.ts";
import { ImportReport } from "../report.ts";
import { Replay } from "./replay.ts";
import { ReplayStore } from "./replay-store.ts";

/** In these tests, `#N` stands for a stream ID in the year 2100, whose idempotent ID has not expired. */
const time = "4102444800000-";
const wordsOf = (line: string): string[] => line.replaceAll("#", time).split(" ");

test("XADD and XTRIM are replayed in the forms that only an AOF has", async () => {
  using folder = new TemporaryFolder();
  const store = new ReplayStore();
  const run = (line: string): string => String(store.execute(0, wordsOf(line))).replaceAll(time, "#");
  const path = join(folder.path, "aof");
  for (const [logged, entries, retry = "", duplicate = "", error = /^$/] of [
    ["XADD s MAXLEN = 1 LIMIT 9 #2 limit 5", "#2,limit,5"],
    ["XADD s nomkstream KEEPREF minid #2 limit 9 #2 f v", "#2,f,v"],
    ["XTRIM s MAXLEN = 0 LIMIT 9 DELREF", ""],
    ["XTRIM s MINID #2 LIMIT 9 ACKED", ""],
    ["XADD s IDMP p a #2 f v", "#1,f,v,#2,f,v", "IDMP p a * g w", "#2"],
    ["XADD s IDMPAUTO p MAXLEN 1 #2 f v g w", "#2,f,v,g,w", "IDMPAUTO p * g w f v", "#2"],
    ["XADD s IDMP p a * f v", "#1,f,v"],
    ["XADD s IDMP p a #1 f v", "#1,f,v", "IDMP p a * f v", "#2"],
    ["XADD s MAXLEN 0 IDMP p a #2 f v", ""],
    ["XADD s IDMP p a #2 f", "#1,f,v", "", "", /wrong number of arguments/],
    ["XADD s IDMP p a", "#1,f,v", "", "", /XADD in the AOF failed/],
    ["XADD s #1 f v", "#1,f,v", "", "", /equal or smaller/],
    ["RPUSH l LIMIT 1", "#1,f,v"],
  ] as const) {
    const report = new ImportReport();
    const lines = ["DEL s", "XADD s #1 f v", logged];
    writeFileSync(path, Buffer.concat(lines.map((line) => encodeRequest(wordsOf(line)))));
    await new Replay(store, report, false).file(path, () => {});
    assert.equal(run("XRANGE s - +"), entries, logged);
    assert.match(report.lines.join(), error, logged);
    if (retry !== "") assert.equal(run(`XADD s ${retry}`), duplicate, logged);
  }
  assert.equal(run("LLEN l"), "2");
});

test("a command of an AOF is refused if a key or another argument exceeds its limit", () => {
  const store = new ReplayStore();
  using _ = lowerLimits({ keyBytesMax: 10, valueBytesMax: 20 });
  const push = (key: number, item: number) => store.execute(0, ["RPUSH", "k".repeat(key), "v".repeat(item)]);
  assert.equal(push(10, 20), 1);
  assert.deepEqual(push(11, 20), new ReplyError("TOO_LARGE key exceeds the limit of 10 bytes"));
  assert.deepEqual(push(10, 21), new ReplyError("TOO_LARGE argument exceeds the limit of 20 bytes"));
});
