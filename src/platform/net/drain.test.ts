import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { limits } from "../../base/limits.ts";
import { systemClock } from "../clock.ts";
import { systemNet } from "./net-system.ts";

test("a draining port serves a connection that arrives during a long event loop iteration", async () => {
  const listener = await systemNet.listen({
    host: "127.0.0.1",
    port: 0,
    keepAliveMs: 0,
    accept(stream) {
      stream.write(Buffer.from("served"));
      stream.end();
      return { received: () => true, drained() {}, ended() {}, closed() {} };
    },
  });
  // In each iteration, this function continues after the poll for I/O and before `drain` does.
  const arrive = async (): Promise<string> => {
    await nextTurn();
    await nextTurn();
    const socket = connect(listener.port, "127.0.0.1");
    process.nextTick(() =>
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2 * limits.drainQuietMs),
    );
    return String(await once(socket, "data"));
  };
  const [reply] = await Promise.all([arrive(), listener.drain!()]);
  assert.equal(reply, "served");
});

for (const [name, iterationMs, arrivals, closesAtMs] of [
  ["after a pause", 0.125, 0, limits.drainQuietMs],
  ["after a pause that follows the last arrival", 0.125, 2, 40 + limits.drainQuietMs],
  ["between two arrivals if there is no pause", 0.125, 12, 10 * limits.drainQuietMs],
  ["after an iteration that is short for the time that it has waited", 1, 0, 101],
  ["at the deadline if all iterations are long", 20, 0, limits.drainOpeningMs],
] as const)
  test(`a draining port closes ${name}, and then serves the new connections`, async (t) => {
    const servedAtMs: number[] = [];
    let nowMs = 0;
    const listener = await systemNet.listen({
      ...{ host: "127.0.0.1", port: 0, keepAliveMs: 0 },
      accept(stream) {
        servedAtMs.push(nowMs);
        stream.destroy();
        return { received: () => true, drained() {}, ended() {}, closed() {} };
      },
    });
    // A mock would record thousands of calls.
    const { monotonicMs } = systemClock;
    systemClock.monotonicMs = () => 1e6 + nowMs;
    t.after(() => Object.assign(systemClock, { monotonicMs }));
    let closedAtMs: number | undefined;
    void listener.drain!().then(() => (closedAtMs = nowMs));
    const closings: Promise<unknown>[] = [];
    for (await nextTurn(); closedAtMs === undefined && nowMs < 2 * closesAtMs; await nextTurn()) {
      nowMs += iterationMs;
      if (nowMs % 20 > 0 || closings.length === arrivals) continue;
      const socket = connect(listener.port, "127.0.0.1").resume();
      closings.push(once(socket, "close"));
      await once(socket, "connect");
    }
    assert.ok(Math.abs(closedAtMs! - closesAtMs) < 1, `closed at ${closedAtMs} ms`);
    assert.deepEqual(servedAtMs, Array(arrivals).fill(closedAtMs));
    await Promise.all(closings);
  });
