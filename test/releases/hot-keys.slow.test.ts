import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { assertHotKeysStay, cacheWith, hot, reportHotKeys, write } from "../support/hot-keys.ts";
import { fifthRelease, oldRelease, requireRelease } from "../support/old-release.ts";

const ids = ["n1", "n2", "n3"];

for (const policy of ["allkeys-lru", "volatile-lfu"])
  for (const keepsReading of [false, true])
    test(
      `a rolling upgrade from 0.4.0 keeps the hot keys of ${policy}, ${keepsReading ? "with" : "without"} further reads`,
      requireRelease(fifthRelease, "sim/time/accesses restarts members"),
      async () => {
        await using cluster = new Cluster(ids);
        const start = (id: string): unknown =>
          cluster.start(id, "--cluster", cluster.list, ...cacheWith(policy));
        cluster.program = oldRelease(fifthRelease);
        ids.forEach(start);
        await write(cluster, "n1", "evicted");
        await write(cluster, "n1", "old");
        await reportHotKeys(cluster, "n2", policy);
        cluster.program = undefined;
        for (const id of ids) {
          await cluster.call(id, "SAVE");
          await cluster.stop(id);
          start(id);
          await cluster.call(id, ...(keepsReading ? ["MGET", ...hot] : ["DBSIZE"]));
        }
        await assertHotKeysStay(cluster, "n1");
      },
    );
