import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { startNode } from "../../src/node/index.ts";
import { program, Running } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { poll, until } from "../support/until.ts";

/** A failure to write log output has no effect: the node keeps serving, and its snapshots succeed. */

/** Connects as soon as the port is open. */
function reach(port: number, running: Running): Promise<RawClient> {
  return poll(() => {
    assert.equal(running.process.exitCode, null, "the node runs");
    return RawClient.connect(port).catch(() => undefined);
  }, 20);
}

async function savesOn(client: RawClient): Promise<void> {
  await until(async () => !/^-LOADING/.test(String(await client.call("PING"))), 0);
  assert.equal(await client.call("SET", "key", "1"), "OK");
  assert.equal(await client.call("SAVE"), "OK");
  assert.match(String(await client.call("INFO", "persistence")), /rdb_last_bgsave_status:ok/);
}

if (process.platform === "linux") {
  for (const where of [">/dev/full 2>/dev/full", ">&- 2>&-", "| true"]) {
    test(`a node serves, saves and stops gracefully when it is started with ${where}`, async () => {
      using folder = new TemporaryFolder();
      const port = await reservePort();
      const command = where.startsWith("|") ? `"$0" "$@" 2>&1 ${where}; wait` : `exec "$0" "$@" ${where}`;
      const args = ["start", "--listen", `127.0.0.1:${port}`, "--data", join(folder.path, "data")];
      const running = new Running(
        "bash",
        ["-c", `set -o pipefail; ${command}`, process.execPath, program, ...args],
        {},
      );
      using client = await reach(port, running);
      await savesOn(client);
      client.send("SHUTDOWN\n");
      assert.equal((await running.ended).code, 0);
    });
  }
}

test("a stalled reader does not block the process, and later gets the last lines too", async () => {
  const running = new Running(
    process.execPath,
    [join(import.meta.dirname, "../support/unread-printer.js")],
    {},
  );
  running.process.stderr!.pause();
  await running.sees(/^printed$/m);
  running.process.stderr!.resume();
  await running.sees(/^\d+ lines are missing$/m, "stderr");
  running.process.stdin!.end();
  const { code, stderr } = await running.ended;
  assert.equal(code, 0);
  assert.match(stderr, /^(?:x{99}\n)+\d+ lines are missing\n$/, "all other lines are whole");
});

test("a logger that throws does not affect the node", async () => {
  using folder = new TemporaryFolder();
  const fail = (): never => {
    throw new Error("the log is full");
  };
  const logger = { error: fail, warn: fail, info: fail, debug: fail };
  await using node = await startNode({ listen: "127.0.0.1:0", data: join(folder.path, "data"), logger });
  using client = await RawClient.connect(node.port);
  await savesOn(client);
});
