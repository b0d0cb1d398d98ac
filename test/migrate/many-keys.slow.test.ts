import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { runKvorum } from "../support/command-line.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { connect } from "./source-keys.ts";

const keys = Number(process.env.KVORUM_IMPORT_KEYS ?? 2_000);

/**
 * Writes the keys with the numbers from ARGV[1] to ARGV[2]: five types in turn, ten elements in a collection,
 * a third with TTLs.
 */
const fillScript = `
for i = tonumber(ARGV[1]), tonumber(ARGV[2]) do
  local key, kind, words = "key:" .. i, i % 5, {}
  for j = 1, 10 do
    if kind > 2 then words[#words + 1] = j end
    words[#words + 1] = "text " .. (i + j)
  end
  if kind == 0 then redis.call("SET", key, table.concat(words))
  else redis.call(({"RPUSH", "SADD", "HSET", "ZADD"})[kind], key, unpack(words)) end
  if i % 3 == 0 then redis.call("EXPIRE", key, 100000) end
end`;

test(
  `${keys} mixed keys are imported from Redis and from its file, and exported again`,
  redis,
  async (context) => {
    using folder = new TemporaryFolder();
    const file = join(folder.path, "dump.rdb");
    const options = ["--dir", folder.path, "--enable-debug-command", "yes"];
    await using source = await startRedis(...options);
    await using target = await LiveServer.start();
    await using theirs = connect(source.port);
    await using ours = connect(target.port);
    for (let from = 1; from <= keys; from += 10_000)
      await theirs.eval(fillScript, 0, from, Math.min(keys, from + 9_999));
    await theirs.save();
    const digest = await theirs.call("DEBUG", "DIGEST");
    const url = `redis://127.0.0.1:${source.port}`;

    async function run(...words: readonly string[]): Promise<string> {
      const startMs = performance.now();
      const { code, stdout, stderr } = await runKvorum([...words, "-c", `127.0.0.1:${target.port}`], {
        runMsMax: 600_000,
      });
      assert.deepEqual([code, stderr], [0, ""]);
      context.diagnostic(
        `kvorum ${words.join(" ")}: ${((performance.now() - startMs) / 1_000).toFixed(1)} s`,
      );
      return stdout;
    }

    await run("import", url);
    assert.equal(await run("import", url, "--verify"), `${keys} keys are the same\n`);
    await ours.flushall();
    await run("import", file);
    await run("export", file, "--force");
    await theirs.call("DEBUG", "RELOAD", "NOSAVE");
    assert.deepEqual([await theirs.dbsize(), await theirs.call("DEBUG", "DIGEST")], [keys, digest]);
  },
);
