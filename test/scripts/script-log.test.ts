import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readConfig } from "../../src/node/config.ts";
import { startNode } from "../../src/node/node.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

const script =
  "redis.call('set', 'k', 'v') redis.log(redis.LOG_NOTICE, 'gr\u00fcn', 7) redis.log(redis.LOG_DEBUG, 'quiet')";

test("redis.log writes to the log of the node, and not again when the node starts", async () => {
  using folder = new TemporaryFolder();
  const [first, copy] = [join(folder.path, "first"), join(folder.path, "copy")];
  const said = ["info script: gr\u00fcn 7", "debug script: quiet"];
  for (const [data, expected] of [
    [first, said],
    [copy, []],
  ] as const) {
    const lines: string[] = [];
    const logAt = (level: string) => (message: string) => lines.push(`${level} ${message}`);
    const flags = { listen: "127.0.0.1:0", data };
    const node = await startNode(readConfig({ flags, environment: {} }).config, {
      ...{ error: logAt("error"), info: logAt("info"), debug: logAt("debug") },
    });
    try {
      await node.ready;
      using client = await RawClient.connect(Number(node.address.split(":")[1]));
      if (data === first) {
        await client.call("EVAL", script, "0");
        // A node that starts from this copy finds the script in the log, as after a crash.
        cpSync(first, copy, { recursive: true });
      } else assert.equal(String(await client.call("GET", "k")), "v");
      assert.deepEqual(
        lines.filter((line) => line.includes("script: ")),
        expected,
      );
    } finally {
      await node.stop();
    }
  }
});
