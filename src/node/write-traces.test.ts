import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { until } from "../../test/support/until.ts";
import { type Clock, systemClock } from "../platform/clock.ts";
import { silentLogger } from "../platform/logger.ts";
import { systemRandom } from "../platform/random.ts";
import type { WriteTimings } from "../replica/contract.ts";
import { WriteTraces } from "./write-traces.ts";

/** Sends one trace to a collector that answers with `listener`. The test decides when the request times out. */
async function send(t: TestContext, listener: RequestListener) {
  const collector = createServer(listener).listen(0, "127.0.0.1");
  t.after(() => collector.close().closeAllConnections());
  await once(collector, "listening");
  const tasks: (() => void)[] = [];
  const schedule = (_: number, task: () => void) => {
    tasks.push(task);
    return { cancel() {} };
  };
  const clock: Clock = { ...systemClock, every: schedule, after: schedule };
  const errors: string[] = [];
  const logger = { ...silentLogger, error: (line: string) => errors.push(line) };
  const endpoint = `http://user:secret@127.0.0.1:${(collector.address() as AddressInfo).port}/?key=secret`;
  const traces = new WriteTraces(endpoint, { clock, random: systemRandom, logger, nodeId: "n1" });
  traces.trace({ offeredMs: 1, sealedMs: 2, committedMs: 3, endMs: 4 } as WriteTimings);
  tasks[0]!();
  return { traces, errors, timeOut: tasks[1]! };
}

test("a request follows redirects that keep its body, and reports the final status", async (t) => {
  const seen: string[] = [];
  const { errors } = await send(t, async (request, response) => {
    seen.push(`${request.method} ${request.url} ${/resourceSpans/.test(String(await request.toArray()))}`);
    response.writeHead([307, 308, 300][seen.length - 1]!, { location: `/${seen.length}` }).end();
  });
  await until(() => errors.length > 0);
  assert.deepEqual(seen, ["POST /v1/traces?key=secret true", "POST /1 true", "POST /2 true"]);
  assert.match(errors[0]!, /^http:..…@127.0.0.1:\d+.v1.traces\?… does not accept traces: status 300;/);
});

for (const [cause, logged] of [
  ["the timeout", /^.* timed out after 10000 ms;.*$/],
  ["a shutdown", /^$/],
] as const)
  test(`${cause} closes the connection of a response that never ends`, async (t) => {
    const states: string[] = [];
    const { traces, errors, timeOut } = await send(t, (_, response) => {
      response.on("close", () => states.push("closed")).write("{", () => states.push("begun"));
    });
    await until(() => states.includes("begun"));
    if (cause === "the timeout") timeOut();
    else traces.close();
    await until(() => states.includes("closed"));
    assert.match(errors.join("\n"), logged);
  });
