import assert from "node:assert/strict";
import { test } from "node:test";
import { type Ending, program, Running } from "../support/command-line.ts";
import { container, containers } from "../support/container.ts";

const start = ["start", "--memory", "--listen", "0.0.0.0:0", "--insecure"];
const options = { runMsMax: 30_000 };

function runAsFirstProcess(args: readonly string[]): Promise<Ending> {
  const [unshare, ...flags] = container;
  return new Running(unshare!, [...flags, "--kill-child", process.execPath, ...args], options).ended;
}

const preloading = (code: string): string => `--import=data:text/javascript,${encodeURIComponent(code)}`;

for (const [signal, code] of [
  ["SIGTERM", 143],
  ["SIGINT", 130],
] as const) {
  test(`PID 1 exits if ${signal} arrives before its first line`, containers, async () => {
    const script = `process.kill(1, "${signal}"); import(${JSON.stringify(program)})`;
    assert.equal((await runAsFirstProcess(["-e", script, program, ...start])).code, code);
  });

  test(`PID 1 exits if ${signal} arrives while it loads the program`, containers, async () => {
    const preload = preloading(`
      import { Script } from "node:vm";
      const run = Script.prototype.runInThisContext;
      Script.prototype.runInThisContext = function () {
        Script.prototype.runInThisContext = run;
        process.kill(1, "${signal}");
        return run.call(this);
      };`);
    // If the node has started before the event loop reports the signal, it stops in order.
    const ending = await runAsFirstProcess([preload, program, ...start]);
    assert.ok(ending.code === code || (ending.code === 0 && ending.stderr.includes(signal)), ending.stderr);
  });
}

test(
  "PID 1 does not take a handler that a preloaded module has removed for a signal",
  containers,
  async () => {
    const preload = preloading('process.on("SIGTERM", () => {}).removeAllListeners("SIGTERM")');
    assert.equal((await runAsFirstProcess([preload, program, "--version"])).code, 0);
  },
);

test("a command that is interrupted as it runs out of heap does not start again", async () => {
  const moduleAt = (path: string): string => JSON.stringify(new URL(`../../src/${path}.js`, import.meta.url));
  const script = `
    const { withEnoughHeap } = await import(${moduleAt("cli/larger-heap")});
    const { Interruption } = await import(${moduleAt("cli/shell/interruption")});
    const { HeapLimitError } = await import(${moduleAt("platform/heap-limit")});
    // Without the options in execArgv, the small heap appears to be the default.
    process.execArgv = ["--version"];
    await withEnoughHeap(async () => {
      const interruption = new Interruption();
      process.kill(process.pid, "SIGTERM");
      interruption.stop();
      for (const _ of [1, 2]) await new Promise(setImmediate);
      throw new HeapLimitError("too large");
    });`;
  const args = ["--max-old-space-size=64", "--input-type=module", "-e", script];
  const { code, stdout } = await new Running(process.execPath, args, options).ended;
  assert.deepEqual([code, stdout], [143, ""]);
});
