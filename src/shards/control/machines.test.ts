import assert from "node:assert/strict";
import { test } from "node:test";
import { KvorumError } from "../../base/errors.ts";
import type { ShardParts } from "../parts.ts";
import { Machines } from "./machines.ts";
import type { ControlRecord } from "./state.ts";

function machinesWith(directory: object = {}): Machines {
  const parts = {
    own: { state: { listen() {}, ownership: {} }, info: { members: [{ id: "b", peer: "b:1" }] } },
    directory: { map: [], onChange() {}, ...directory },
    network: { self: {} },
    server: { clock: { monotonicMs: () => 0 } },
  };
  const record = { isSynced: true, read: () => ({ canceled: [] }) };
  return new Machines(parts as unknown as ShardParts, record as unknown as ControlRecord);
}

test("a machine whose only seed is the last remaining member does not delay its drain", async () => {
  const machines = machinesWith();
  for (const seeds of [["a:1"], ["a:1", "b:1"], ["b:1"]]) {
    await machines.receive({ id: "a", peer: "a:1", members: [] } as never, { seeds });
    assert.equal(machines.knowsOnlyItself("a"), !seeds.includes("b:1"));
  }
});

test("assignments are partial until each shard that lists the machine has answered", async () => {
  const members = ["b", "a"].map((id) => ({ id: `${id}.1`, peer: `${id}:2`, isVoter: true }));
  let ask = (): Promise<unknown> => Promise.reject(new KvorumError("NOT_LEADER", "shard 1 has no leader"));
  const machines = machinesWith({ map: [{ shard: 1, members }], ask: () => ask() });
  const receive = async () => {
    const { joins, isPartial } = await machines.receive(
      { id: "a", peer: "a:1", members: [] } as never,
      undefined,
    );
    return [joins, isPartial];
  };
  assert.deepEqual(await receive(), [[], true]);
  ask = async () => ({ members });
  assert.deepEqual(await receive(), [[{ shard: 1, peer: "b:2", wantsVote: true }], undefined]);
  ask = async () => ({ members: members.slice(0, 1) });
  assert.deepEqual(await receive(), [[], undefined]);
});
