import assert from "node:assert/strict";
import { test } from "node:test";
import type { ShardParts } from "../parts.ts";
import { Machines } from "./machines.ts";
import type { ControlRecord } from "./state.ts";

test("a machine whose only seed is the last remaining member does not delay its drain", async () => {
  const parts = {
    own: { state: { listen() {}, ownership: {} }, info: { members: [{ id: "b", peer: "b:1" }] } },
    directory: { map: [], onChange() {} },
    network: { self: {} },
    server: { clock: { monotonicMs: () => 0 } },
  };
  const record = { isSynced: true, read: () => ({ canceled: [] }) };
  const machines = new Machines(parts as unknown as ShardParts, record as unknown as ControlRecord);
  for (const seeds of [["a:1"], ["a:1", "b:1"], ["b:1"]]) {
    await machines.receive({ id: "a", peer: "a:1", members: [] } as never, { seeds });
    assert.equal(machines.knowsOnlyItself("a"), !seeds.includes("b:1"));
  }
});
