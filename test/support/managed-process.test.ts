import assert from "node:assert/strict";
import { test } from "node:test";
import { Running } from "./command-line.ts";

async function startWithHandler(handler: string): Promise<Running> {
  const script = `process.on("SIGTERM", ${handler}); setInterval(() => {}, 1000); console.error("ready");`;
  const running = new Running(process.execPath, ["-e", script], {});
  await running.sees(/ready/, "stderr");
  return running;
}

test("a paused process is stopped gracefully", async () => {
  await using running = await startWithHandler("() => process.exit(7)");
  running.pause();
  assert.equal(await running.stop(), 7);
});

test("a process that ignores SIGTERM is killed, and the error has its output", async () => {
  await using running = await startWithHandler("() => {}");
  await assert.rejects(running.stop(50), /no exit within 50 ms of SIGTERM: .*\nready/);
  assert.equal(await running.exited, "SIGKILL");
});

test("a process is killed when its parent exits", async () => {
  const script = `const { ManagedProcess } = await import("${import.meta.resolve("./managed-process.js")}");
    new ManagedProcess([process.execPath, "-e", "setTimeout(console.log, 30000, 'survived')"], { stdio: "inherit" });
    process.exit(3);`;
  const parent = new Running(process.execPath, ["--input-type=module", "-e", script], {});
  assert.deepEqual(await parent.ended, { code: 3, stdout: "", stderr: "" });
});
