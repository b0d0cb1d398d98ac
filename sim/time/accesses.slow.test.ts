import assert from "node:assert/strict";
import { test } from "node:test";
import { TimedCluster } from "./timed-cluster.ts";

for (const failure of ["crashAll", "recover", "restore"] as const)
  for (const policy of ["allkeys-lru", "allkeys-lfu"])
    test(`all members know the hot keys of ${policy} after ${failure} and five minutes of downtime`, async () => {
      const cluster = new TimedCluster(1);
      const call = (...words: (string | number)[]): Promise<unknown> =>
        cluster.call(cluster.pickNode(), ...words);
      const violations = await cluster.run(async () => {
        await call("CONFIG", "SET", "maxmemory", "1gb", "maxmemory-policy", policy, "lfu-log-factor", 0);
        await call("MSET", "hot", 1, "cold", 1);
        await cluster.pause(10_000);
        await cluster.pipeline(cluster.pickNode(), Array(20).fill(["GET", "hot"]));
        await cluster.pause(1_000);
        for (const node of cluster.nodes) await cluster.call(node, "SAVE");
        await cluster[failure](300_000);
        for (const node of cluster.nodes) {
          const subcommand = policy === "allkeys-lru" ? "IDLETIME" : "FREQ";
          const hot = Number(await cluster.call(node, "OBJECT", subcommand, "hot"));
          const cold = Number(await cluster.call(node, "OBJECT", subcommand, "cold"));
          if (subcommand === "FREQ") assert.deepEqual([hot, cold], [25, 5]);
          else assert.ok(cold - hot >= 9, `idle for ${hot} and ${cold} s`);
        }
      });
      assert.deepEqual(violations, []);
    });
