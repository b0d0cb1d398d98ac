import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { sleepMsMax, tickMs } from "../../src/replica/tick.ts";
import { TestClient } from "../support/replica/durable-run.ts";
import { openDurably } from "../support/server/conversation.ts";

const count = 10_000;

test("ten thousand blocked clients need no timers and no log entries, and are served in order", async (t) => {
  const { conversation, member } = await openDurably(count, 1, { maxclients: count });
  const { clock, clients } = conversation;
  const spies = [t.mock.method(clock, "after"), t.mock.method(clock, "every")];
  // Ticks do not count: a node sets their timer again whenever it becomes idle or busy.
  const timers = (): number =>
    spies
      .flatMap(({ mock }) => mock.calls)
      .filter((call) => ![tickMs, sleepMsMax].includes(call.arguments[0])).length;
  const idleCosts = (): object => {
    const before = { entries: member.status.lastIndex, timers: timers(), turns: clock.turns };
    for (let i = 0; i < 10; i++) conversation.take({ passesMs: 1_000 });
    return {
      entries: member.status.lastIndex - before.entries,
      timers: timers() - before.timers,
      turns: clock.turns - before.turns,
    };
  };
  // A new member has work of its own, and ticks regularly until it has been idle for some time.
  for (let i = 0; i < 3; i++) idleCosts();
  const withoutWaiters = idleCosts();
  const timersBefore = timers();

  // The network splits requests at random. Their last bytes arrive in the order of the clients.
  const requests = clients.map((_, i) => encodeRequest(["BLPOP", "jobs", i % 2 === 0 ? 0 : 3_600 + i]));
  for (const [i, client] of clients.entries()) client.send(requests[i]!.subarray(0, -1));
  conversation.rest();
  for (const [i, client] of clients.entries()) client.send(requests[i]!.subarray(-1));
  conversation.rest();
  assert.equal([...conversation.server.clients.values()].filter(({ isBlocked }) => isBlocked).length, count);
  assert.equal(timers(), timersBefore);
  assert.deepEqual(idleCosts(), withoutWaiters);

  const jobs = clients.map((_, i) => `job ${i}`);
  const pushed = new TestClient({ member }).call("RPUSH", "jobs", ...jobs);
  conversation.rest();
  assert.equal(await pushed, `:${count}\r\n`);
  for (const [i, job] of jobs.entries())
    assert.equal(clients[i]!.received.toString(), `*2\r\n$4\r\njobs\r\n$${job.length}\r\n${job}\r\n`);
});
