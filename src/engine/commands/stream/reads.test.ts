import assert from "node:assert/strict";
import { test } from "node:test";
import { WaitingClients } from "../../../../test/support/engine/waiting-clients.ts";
import { engineVersionMax } from "../../version.ts";

/** A stream with entries that have the IDs from 1 to `count`, and with those after `kept` deleted. */
function streamOf(count: number, kept: number): WaitingClients {
  const clients = new WaitingClients();
  const client = clients.engine;
  client.engine.raiseVersion(engineVersionMax);
  for (let id = 1; id <= count; id++) client.run("XADD", "s", id, "field", "value");
  for (let id = kept + 1; id <= count; id++) client.run("XDEL", "s", id);
  return clients;
}

const idsIn = (reply: string | undefined): string => reply?.match(/\d+(?=-0)/g)?.join() ?? "none";

test("XREAD + returns the last entry that exists", () => {
  for (const [count, kept] of [
    [3, 3],
    [3, 2],
    [500, 7],
  ] as const) {
    const { engine } = streamOf(count, kept);
    assert.equal(idsIn(engine.run("XREAD", "STREAMS", "s", "+")), String(kept));
    assert.equal(idsIn(engine.run("XREAD", "COUNT", 9, "STREAMS", "other", "s", "+", "+")), String(kept));
  }
  assert.equal(idsIn(streamOf(3, 0).engine.run("XREAD", "STREAMS", "s", "+")), "none");
});

test("a blocked XREAD + gets only the last of the entries that a script adds", () => {
  const clients = streamOf(3, 0);
  assert.equal(clients.call("a", "SEEN 0 1 XREAD BLOCK 0 STREAMS s +".split(" ")), "waits");
  clients.engine.run("EVAL", "for id = 4, 6 do redis.call('xadd', 's', id, 'f', 'v') end", 0);
  assert.equal(idsIn(clients.replies.get("a")), "6");
});
