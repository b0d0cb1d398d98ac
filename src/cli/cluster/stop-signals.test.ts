import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { nextTurn } from "../../../test/support/test-clock.ts";
import type { Logger } from "../../platform/logger.ts";
import { exitSoon, onStopSignals } from "./stop-signals.ts";

/** Executes `action` while the process only records its exits, signal listeners and timers. */
function record(t: TestContext, action: (fire: (name: string) => string, pending: string[]) => void): void {
  const [events, pending] = [[] as string[], ["Timeout"]];
  const callbacks = new Map<string, (name: string) => void>();
  const setTimer = (call: () => void, ms: number) => ({ unref: () => callbacks.set(`${ms} ms`, call) });
  for (const name of ["setTimeout", "setInterval"] as const) t.mock.method(globalThis, name, setTimer);
  t.mock.method(process, "on", (name: string, listener: () => void) => callbacks.set(name, listener));
  t.mock.method(process, "exit", (code: number) => events.push(`exit ${code}`));
  t.mock.method(process, "kill", (_: number, signal: string) => events.push(signal));
  t.mock.method(process, "getActiveResourcesInfo", () => pending);
  try {
    action((name) => {
      callbacks.get(name)!(name);
      return events.splice(0).join();
    }, pending);
  } finally {
    t.mock.restoreAll();
  }
}

const logger = { info() {}, error() {} } as unknown as Logger;

test("a process stops once, and a second signal ends it unless it has a supervisor", (t) => {
  for (const isSupervised of [undefined, true])
    record(t, (fire) => {
      const stop = t.mock.fn(async () => {});
      const beginStop = onStopSignals(logger, stop, isSupervised);
      assert.deepEqual([fire("SIGTERM"), stop.mock.callCount()], ["", 1]);
      beginStop();
      assert.deepEqual([fire("SIGINT"), stop.mock.callCount()], [isSupervised ? "" : "exit 1", 1]);
    });
});

test("a stop that hangs ends the process in time, with SIGKILL if an exit would wait for the disk", (t) => {
  record(t, (fire, pending) => {
    const error = t.mock.fn();
    onStopSignals({ ...logger, error }, () => new Promise(() => {}))();
    assert.equal(fire("24000 ms"), "exit 1");
    assert.match(String(error.mock.calls[0]!.arguments), /timed out/);
    pending.push("FSReqPromise");
    assert.match(fire("24000 ms"), /^SIGKILL/);
  });
});

test("a stop that fails is logged, and ends the process", async (t) => {
  const error = t.mock.fn();
  record(t, () => onStopSignals({ ...logger, error }, () => Promise.reject("EIO"))());
  const exit = t.mock.method(process, "exit", () => {});
  await nextTurn();
  assert.deepEqual(error.mock.calls[0]!.arguments, ["the stop failed: EIO"]);
  assert.deepEqual(exit.mock.calls[0]!.arguments, [1]);
});

test("a finished process exits when no file operation or DNS lookup is pending", (t) => {
  record(t, (fire, pending) => {
    exitSoon(3);
    for (pending[1] of ["FSReqCallback", "CloseReq", "GetAddrInfoReqWrap"]) assert.equal(fire("1000 ms"), "");
    pending.pop();
    assert.equal(fire("1000 ms"), "exit 3");
  });
});
