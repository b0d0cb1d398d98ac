import assert from "node:assert/strict";
import { test } from "node:test";
import type { ShardParts } from "../parts.ts";
import type { Machines } from "./machines.ts";
import { OperationRunner } from "./runner.ts";
import type { ControlRecord, ControlState, Operation } from "./state.ts";

test("a canceled drain forgets the machine, unless its member of shard 0 has moved", async () => {
  const vacated = [{ id: "a", wasVoter: true }];
  const move = { shard: 0, from: "a", to: "d" };
  const operation = { kind: "rebalance", drained: ["a"], move, ending: "canceled" } as unknown as Operation;
  for (const phase of ["undone", "moved"]) {
    const state: ControlState = { lastTicket: 0, lastShard: 0, canceled: [], vacated };
    const parts = {
      directory: { ask: async () => ({ phase }) },
      server: { clock: { monotonicMs: () => 0 } },
    };
    await new OperationRunner(
      parts as unknown as ShardParts,
      { update: Object.assign } as unknown as ControlRecord,
      { memberOn: () => undefined } as unknown as Machines,
    ).step(state, operation);
    assert.deepEqual(state.vacated, phase === "moved" ? vacated : []);
  }
});
