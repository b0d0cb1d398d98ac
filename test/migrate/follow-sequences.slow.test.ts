import assert from "node:assert/strict";
import { test } from "node:test";
import { redis, startRedis } from "../support/redis-server.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { testSize } from "../support/test-size.ts";
import { Following, Store } from "./following.ts";

const elements = testSize(2_000, 100_000);
/** At both sizes, each key exceeds 1 MiB. */
const fillScript = `for i = ARGV[1] + 1, ARGV[1] + 1000 do
  local text = ""
  for part = 1, ${testSize(25, 2)} do text = text .. redis.sha1hex(i + part * 1e9) end
  redis.call("RPUSH", "list", text)
  redis.call("XADD", "stream", i, "field", text)
end`;
const changes = [
  "LPOP list 50",
  "LPUSH list a b",
  "RPUSH list c \xff",
  "LSET list 500 x",
  "LINSERT list BEFORE x y",
  "XADD stream * a \xff b 2",
  "XDEL stream 900",
  "XACK stream g 1",
  "XREADGROUP GROUP g new COUNT 20 STREAMS stream >",
  "XCLAIM stream g new 0 2",
  "XGROUP DELCONSUMER stream g old",
  "XGROUP DESTROY stream unused",
  "XGROUP CREATE stream late $",
  "XTRIM stream MINID 10",
  "EXPIRE stream 9000",
];

for (const source of ["Redis", "kvorum"])
  test(
    `only the differences of a large list and stream are copied from ${source}`,
    redis,
    async (context) => {
      using folder = new TemporaryFolder();
      await using server = await startRedis();
      const node = await SpawnedNode.startForLong(folder.path);
      await using _stop = { [Symbol.asyncDispose]: () => node.kill() };
      using from = new Store(source === "Redis" ? server : node);
      using to = new Store(source === "Redis" ? node : server);
      const fill = async (script: string): Promise<void> => {
        for (let first = 0; first < elements; first += 1_000)
          await from.nodes.askOrThrow(0, ["EVAL", script, 0, first]);
      };
      const received = async (): Promise<number> =>
        Number(/total_net_input_bytes:(\d+)/.exec(String(await to.call("INFO")))![1]);
      await fill(fillScript);
      await from.run(
        "XGROUP CREATE stream g 0",
        "XGROUP CREATE stream unused 0",
        "XREADGROUP GROUP g old COUNT 5 STREAMS stream >",
      );
      await using following = new Following(from, to);
      await following.caughtUp();
      const before = await received();
      await from.run("MULTI", ...changes, "EXEC");
      context.diagnostic(`pause from ${source}: ${(await following.finishAndVerify()).toFixed(0)} ms`);
      const bytes = (await received()) - before;
      assert.ok(bytes < before / 20, `${bytes} bytes after a copy of ${before}`);

      // Stream commands can produce neither a pending entry that was never copied, nor other contents for an ID.
      const deliverAndDelete = (): Promise<void> =>
        from.run(
          "XADD stream 9999999999999 f v",
          "XREADGROUP GROUP late c STREAMS stream >",
          "XDEL stream 9999999999999",
        );
      const recreate = (): Promise<void> =>
        from.run("DEL list stream").then(() => fill(fillScript.replace("1e9", "2e9")));
      for (const change of [deliverAndDelete, recreate]) {
        await change();
        await using repeated = new Following(from, to);
        await repeated.caughtUp();
        await repeated.finishAndVerify();
      }
    },
  );
