import { readFileSync } from "node:fs";
import { test } from "node:test";
import { redis, startRedis } from "../support/redis-server.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { testSize } from "../support/test-size.ts";
import { until, workloadTimeoutMs } from "../support/until.ts";
import { Following, Load, Store } from "./following.ts";

const keys = testSize(10_000, 1_000_000);

const fillScript = `for i = ARGV[1] + 0, ARGV[1] + 9999 do redis.call("SET", "key:" .. i, string.rep(i + 1e9, 10)) end`;

for (const source of ["Redis", "kvorum"])
  test(`${keys} keys are followed from ${source} under load`, redis, async (context) => {
    using folder = new TemporaryFolder();
    await using server = await startRedis();
    const node = await SpawnedNode.startForLong(folder.path);
    await using _stop = { [Symbol.asyncDispose]: () => node.kill() };
    using theirs = new Store(server);
    using ours = new Store(node);
    const [from, to] = source === "Redis" ? [theirs, ours] : [ours, theirs];
    for (let first = 0; first < keys; first += 10_000)
      await from.nodes.askOrThrow(0, ["EVAL", fillScript, 0, first]);
    const load = new Load(from, { keys, writers: 4 });
    const startMs = performance.now();
    await using following = new Following(from, to);
    const { running } = following;
    await until(() => running.stderr.includes("caught up") || !running.isAlive, 100, workloadTimeoutMs);
    const copySeconds = (performance.now() - startMs) / 1_000;
    const { commands } = load;
    for (let count = 0; count < testSize(5, 50); count++) await load.progress();
    const loadSeconds = (performance.now() - startMs) / 1_000 - copySeconds;
    const peak = /VmHWM:\s+(.*)/.exec(readFileSync(`/proc/${running.process.pid}/status`, "latin1"))![1];
    await load.stop();
    const pauseMs = await following.finishAndVerify();
    context.diagnostic(
      `from ${source}: caught up after ${copySeconds.toFixed(0)} s, ${Math.round((load.commands - commands) / loadSeconds)} writes/s, pause ${pauseMs.toFixed(0)} ms, peak memory ${peak}`,
    );
  });
