import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { test } from "node:test";
import type { Worker } from "node:worker_threads";
import { TurnClock } from "../../../test/support/server/turn-clock.ts";
import { until } from "../../../test/support/until.ts";
import type { Timer } from "../../platform/clock.ts";
import { silentLogger } from "../../platform/logger.ts";
import type { Hello } from "../hello.ts";
import { LivenessThread } from "./liveness-thread.ts";

test("a failed thread is restarted with a bounded backoff, and connects to the members again", async (t) => {
  const timers: { delayMs: number; task: () => void }[] = [];
  const clock = Object.assign(new TurnClock(), {
    after(delayMs: number, task: () => void): Timer {
      timers.push({ delayMs, task });
      return { cancel() {} };
    },
  });
  const errors: string[] = [];
  const logger = { ...silentLogger, error: (line: string) => void errors.push(line) };
  const thread = new LivenessThread({ heartbeatMs: 1_000, tls: undefined, clock, logger });
  const workers: Worker[] = [];
  const onWorker = (worker: Worker): void => void workers.push(worker);
  process.on("worker", onWorker);
  const member = net.createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  t.after(async () => {
    process.off("worker", onWorker);
    member.close();
    await thread.close();
  });
  await once(member, "listening");
  /** Ends the latest thread, waits for its replacement, and returns the delay between the two. */
  const fail = async (end: (worker: Worker) => unknown): Promise<number> => {
    const { length } = workers;
    end(workers.at(-1)!);
    await until(() => timers.length > 0);
    const { delayMs, task } = timers.shift()!;
    task();
    await until(() => workers.length > length);
    return delayMs;
  };
  const terminate = (worker: Worker): unknown => worker.terminate();

  const { port } = member.address() as net.AddressInfo;
  // The thread must not resolve the name, which is not valid in DNS.
  thread.connect("n2", `n2..invalid:${port}`, "127.0.0.1", { id: "n1", cluster: "c" } as Hello, "");
  await once(member, "connection");
  // The thread throws on this invalid instruction.
  const delays = [await fail((worker) => worker.postMessage(null))];
  assert.match(errors[0]!, /TypeError/);
  while (delays.length < 11) delays.push(await fail(terminate));
  assert.deepEqual(delays, [100, 200, 400, 800, 1_600, 3_200, 6_400, 12_800, 25_600, 30_000, 30_000]);
  await once(member, "connection");

  clock.advance(60_000);
  assert.equal(await fail(terminate), 100, "the backoff starts again after a long run");
  await thread.close();
  assert.deepEqual([errors.length, timers.length], [12, 0], "closing is not a failure");
});
