import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { Running } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

for (const signal of ["SIGINT", "SIGTERM"] as const)
  test(`npm start passes its arguments and ${signal} to the cluster`, async (t) => {
    using folder = new TemporaryFolder();
    const args = ["start", "--", "--nodes=1", `--dir=${folder.path}`, `--base-port=${await reservePort()}`];
    const environment = { npm_config_update_notifier: "false" };
    const npm = new Running("npm", args, { directory: join(import.meta.dirname, "../../.."), environment });
    t.after(() => npm.stop());
    await npm.sees(/127\.0\.0\.1/);
    npm.process.kill(signal);
    await npm.sees(/all nodes have stopped/, "stderr");
    assert.equal((await npm.ended).code, 0);
  });
