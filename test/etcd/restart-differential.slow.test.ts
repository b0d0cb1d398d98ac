import { rejects } from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { mutantsFoundBy } from "../../sim/mutants/index.ts";
import { Planted } from "../../sim/mutants/plant.ts";
import { etcd } from "../support/etcd/real-etcd.ts";
import { testSize } from "../support/test-size.ts";
import { compareRestarts } from "./restart-differential.ts";

test("after a snapshot, a crash and an outage, the history and the leases equal etcd's", etcd, async () => {
  for (const seed of testSize([1], [1, 2, 3, 4])) await compareRestarts(seed, 3);
});

for (const mutant of mutantsFoundBy("etcd"))
  test(`the comparison finds the planted bug ${mutant.name}`, etcd, async () => {
    using planted = new Planted(mutant, ["src", "sim", "scripts", "test/support", "test/etcd"]);
    const path = join(planted.folder, "test/etcd/restart-differential.js");
    const copy: { compareRestarts: typeof compareRestarts } = await import(pathToFileURL(path).href);
    await rejects(copy.compareRestarts(1, 1), /and etcd's/);
  });
