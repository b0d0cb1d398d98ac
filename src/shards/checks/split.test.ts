import assert from "node:assert/strict";
import { test } from "node:test";
import type { ShardInfo } from "../../protocol/shard-map.ts";
import type { Machines } from "../control/machines.ts";
import { memberIdOf } from "../control/reports.ts";
import type { ShardParts } from "../parts.ts";
import { admitSplit } from "./split.ts";

const MiB = 2 ** 20;

/** Checks the split that adds a sixth shard to a machine with 512 MiB. */
function admitSixth(bytes: number, isNew: boolean, wantedShards: number | undefined): Promise<void> {
  const map = [0, 1, 2, 3, 4].map((shard) => ({
    shard,
    keys: 1,
    bytes,
    members: [{ id: memberIdOf("n1", shard) }],
  })) as unknown as ShardInfo[];
  const conflicts = async (): Promise<object> => ({ conflicts: [], observedMs: 60_000 });
  const parts = {
    own: { id: "n1", state: { isSharded: true } },
    server: { clock: { after: () => ({ cancel() {} }) } },
    requests: { ask: conflicts, askOwn: conflicts },
    directory: { map, ask: async () => ({ residentBytes: bytes, keptBytes: bytes, movedBytes: 0 }) },
  } as unknown as ShardParts;
  const memory = { bytes: 512 * MiB, isContainer: true, shares: 6 };
  const machines = { retired: [], get: () => ({ isNew, memory }) } as unknown as Machines;
  return admitSplit(
    parts,
    machines,
    { parent: map[4]!, first: 13_653, shard: 5, machines: ["n1"], absent: [], replicas: [], wantedShards },
    false,
  );
}

test("only the initial splits of a nearly empty cluster skip the memory check", async () => {
  await admitSixth(MiB, true, 6);
  await assert.rejects(admitSixth(20 * MiB, true, 6), /n1 has 512 MiB/);
  await assert.rejects(admitSixth(MiB, false, 6), /n1 has 512 MiB/);
  await assert.rejects(admitSixth(MiB, true, undefined), /n1 has 512 MiB/);
});

test("members without a supervisor are told if the ports of the new shard are in use", async () => {
  const parts = { directory: { ask: async () => ({}) } } as unknown as ShardParts;
  const ids = ["n1", "n2"];
  const splitWith = (clientStep: number, httpStep: number): Promise<void> => {
    const members = ids.map((id, at) => ({
      id,
      client: `h:${6379 + at * clientStep}`,
      peer: `h:${16_379 + at * 100}`,
      http: `h:${8379 + at * httpStep}`,
    }));
    const parent = { shard: 0, members } as unknown as ShardInfo;
    const plan = { parent, first: 1, shard: 1, machines: ids, absent: ids, replicas: [] };
    return admitSplit(parts, {} as Machines, plan, true);
  };
  await assert.rejects(
    splitWith(1, 100),
    /refused: \[1\] .*--shards 1\. \[2\] .* listen on h:6380, where .*--shard-port-step/,
  );
  await assert.rejects(splitWith(100, 1), /listen on h:8380, where/);
  await assert.rejects(splitWith(100, 100), /^(?!.*would listen).*--shards 1/);
});
