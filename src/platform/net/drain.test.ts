import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { limits } from "../../base/limits.ts";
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
