import assert from "node:assert/strict";
import { test } from "node:test";
import type { ShardInfo } from "../../protocol/shard-map.ts";
import { afterMove } from "../control/placement.ts";
import type { ShardParts } from "../parts.ts";
import { checkMoveMemory, memoryProblems, splitOverrun } from "./memory.ts";

const MiB = 2 ** 20;
const memory = { bytes: 1024 * MiB, isContainer: true, shares: 1 };

/** Checks the first split of a machine with 1 GiB. Sizes are in MiB. */
function problemsOf(kept: number, moved: number, maxmemory?: number, isContainer = true): string {
  const after = [kept, moved].map((size) => ({
    keptBytes: size * MiB,
    maxmemoryBytes: maxmemory && maxmemory * MiB,
  }));
  const during = after.map(() => (kept + moved) * MiB);
  return memoryProblems("n1", { ...memory, isContainer }, { during, after, shares: 2 }).join();
}

test("memory must suffice for the copy, for each share, and for the maxmemory of all shards", () => {
  assert.equal(problemsOf(150, 150), "");
  assert.match(
    problemsOf(10, 200),
    /^Each member on n1 would get a maxmemory of 256 MiB, but one needs about 30. MiB/,
  );
  assert.equal(problemsOf(10, 200, 400), "");
  assert.equal(problemsOf(10, 200, undefined, false), "");
  assert.match(problemsOf(200, 200, 0, false), /^n1 has 1024 MiB of memory, but needs about 1272 MiB while/);
  assert.match(problemsOf(1, 1, 600), /^maxmemory applies to each shard.* 1200 MiB/);
});

test("a maxmemory that limits only the data needs memory for each process too", () => {
  const member = { keptBytes: MiB, maxmemoryBytes: 450 * MiB, excludesProcess: true };
  assert.equal(problemsOf(1, 1, 450), "");
  assert.match(
    memoryProblems("n1", memory, { during: [], after: [member, member], shares: 2 }).join(),
    /could grow to 1060 MiB.* Lower maxmemory to 176 MiB/,
  );
});

test("a split is undone if the data outgrows the memory during the copy", () => {
  const machines = { get: (id: string) => ({ id, peer: "", shards: 1, members: [], memory }) };
  const overrunAt = (size: number): string | undefined => {
    const parent = { shard: 0, bytes: size * MiB, members: [{ id: "n1" }] } as unknown as ShardInfo;
    return splitOverrun([parent], machines, { parent: 0, shard: 1, machines: ["n1"] });
  };
  assert.equal(overrunAt(340), undefined);
  assert.match(overrunAt(400)!, /n1 no longer has enough memory/);
});

test("moves must fit together, and a full cache may move to a machine of the same size", async () => {
  let keptBytes = 176 * MiB;
  const parts = { directory: { ask: async () => ({ keptBytes }) } } as unknown as ShardParts;
  const map = ["n1", "n1.1"].map((id, shard) => ({
    shard,
    members: [{ id, isVoter: true }],
  })) as unknown as ShardInfo[];
  const problemsWith = async (size: number, shards: readonly number[]): Promise<string> => {
    const get = (id: string) => ({
      id,
      peer: "",
      shards: 1,
      members: [],
      memory: id === "n1" ? memory : { ...memory, bytes: size * MiB },
    });
    return (
      await checkMoveMemory(
        parts,
        { get },
        map,
        shards.map((shard) => ({ shard, from: "n1", to: "n2" })),
      )
    ).join();
  };
  assert.equal(await problemsWith(800, [1]), "");
  assert.match(await problemsWith(800, [1, 0]), /^Each member on n2 would get a maxmemory of 200 MiB/);
  assert.match(await problemsWith(300, [1]), /^n2 has 300 MiB of memory/);
  assert.equal(await problemsWith(1024, [1, 0]), "");

  keptBytes = 400 * MiB;
  assert.equal(await problemsWith(1024, [1, 0]), "");
  assert.match(await problemsWith(1000, [1, 0]), /n2/);
  const halfway = afterMove(map, { shard: 1, from: "n1", to: "n2" });
  const machines = { get: (id: string) => ({ id, peer: "", shards: 1, members: [], memory }) };
  const last = [{ shard: 0, from: "n1", to: "n2" }];
  assert.deepEqual(await checkMoveMemory(parts, machines, halfway, last, { drained: ["n1"] }), []);
  assert.match((await checkMoveMemory(parts, machines, halfway, last)).join(), /^n2 has 1024 MiB/);
});
