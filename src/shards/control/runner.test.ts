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

test("shard 0 leaves a machine only after its supervisor knows another member", async () => {
  const operation = { kind: "rebalance", drained: ["a"], move: { shard: 0, from: "a", to: "d" } };
  for (const knowsOnlyItself of [true, false]) {
    const state: ControlState = { lastTicket: 0, lastShard: 0, canceled: [] };
    const parts = {
      directory: { map: [], ask: async () => ({ phase: "moved" }) },
      server: { clock: { monotonicMs: () => 0 } },
    };
    await new OperationRunner(
      parts as unknown as ShardParts,
      { update: Object.assign } as unknown as ControlRecord,
      { knowsOnlyItself: () => knowsOnlyItself, get() {}, memberOn() {} } as unknown as Machines,
    ).step(state, operation as unknown as Operation);
    assert.deepEqual(state.retired, knowsOnlyItself ? undefined : ["a"]);
  }
});

/** Takes the last step of an operation. Only a, b and c are up, and they are the voters of the only shard. */
async function finish(operation: object): Promise<ControlState> {
  const state: ControlState = { lastTicket: 0, lastShard: 0, canceled: [] };
  const available = ["a", "b", "c"];
  const map = [{ shard: 0, members: available.map((id) => ({ id, isVoter: true })) }];
  const parts = {
    directory: { map, refresh: async () => {}, ask: async () => ({ phase: "canceled" }) },
    server: { clock: { monotonicMs: () => 0 }, parts: { logger: { info() {}, error() {} } } },
  };
  await new OperationRunner(
    parts as unknown as ShardParts,
    { update: Object.assign } as unknown as ControlRecord,
    { available, intendedVoters: 3 } as unknown as Machines,
  ).step(state, operation as Operation);
  return state;
}

test("a drain fails if a machine keeps its voter of shard 0, even if release 0.6.0 has planned that", async () => {
  const { operation, retired } = await finish({ kind: "rebalance", drained: ["a"], kept: ["a"] });
  assert.deepEqual([operation?.state, retired ?? []], ["failed", []]);
});

test("a reused machine that has received no member is retired again", async () => {
  for (const ending of ["canceled", "failed"]) {
    assert.deepEqual((await finish({ kind: "rebalance", reused: ["c", "d"], ending })).retired, ["d"]);
    assert.deepEqual((await finish({ kind: "split", machines: ["d"], reused: ["d"], ending })).retired, [
      "d",
    ]);
  }
});
