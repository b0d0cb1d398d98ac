import assert from "node:assert/strict";
import { test } from "node:test";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";
import { celery, sidekiq, start } from "./framework-programs.ts";

const jobs = 20;

for (const { name, file, interpreter } of [celery, sidekiq])
  test(`a ${name} worker finishes the queued jobs, and stops`, interpreter, async () => {
    await using server = await LiveServer.start();
    using client = await RawClient.connect(server.port);
    const store = { address: { host: "127.0.0.1", port: server.port } };
    await start(interpreter, file, store, ["fill", jobs]).output;
    const worker = start(interpreter, file, store, ["work"]);
    const finished = until(async () => (await client.call("HLEN", "done")) === jobs, 50);
    await Promise.race([worker.output, finished]).finally(() => worker.child.kill("SIGTERM"));
    await worker.output;
    assert.deepEqual(
      await client.pipeline([
        ["HLEN", "done"],
        ["HGET", "done", 0],
      ]),
      [jobs, "7000000"],
    );
  });
