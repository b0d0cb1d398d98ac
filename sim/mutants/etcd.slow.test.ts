import { rejects } from "node:assert/strict";
import { after, test } from "node:test";
import type * as comparison from "../../test/etcd/restart-differential.ts";
import { etcd } from "../../test/support/etcd/real-etcd.ts";
import { mutantsFoundBy } from "./index.ts";
import { Planted } from "./plant.ts";
import { enableBug } from "./switch.ts";

const mutants = mutantsFoundBy("etcd");
const planted = new Planted(mutants, ["src", "sim", "scripts", "test/support", "test/etcd"]);
const { compareRestarts } = await planted.load<typeof comparison>("test/etcd/restart-differential.js");
after(() => planted[Symbol.dispose]());

for (const { name } of mutants)
  test(`the comparison with etcd finds ${name}`, etcd, async () => {
    // The control run.
    await compareRestarts(1, 1);
    using _ = enableBug(name);
    await rejects(compareRestarts(1, 1), /and etcd's/);
  });
