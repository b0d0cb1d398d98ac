import assert from "node:assert/strict";
import { until } from "../support/until.ts";
import { kvorum, othersThan, testFaults } from "./status-faults.ts";

testFaults({
  "full memory": {
    async begin(site, id) {
      await site.call(id, "CONFIG", "SET", "maxmemory", "1mb");
      await until(async () => /^-OOM/.test(String(await site.call(id, "SET", "more", "1"))));
    },
    problems: /ID: memory is full/,
    mayStop: true,
    remedy: (site, id) => site.call(id, "CONFIG", "SET", "maxmemory", "1gb"),
  },
  "different data": {
    begin: (site, id) => site.call(id, "SET", `differ:${id}`, "right"),
    problems: /^ID: corrupt data was repaired$/,
    mayStop: true,
    remedy: async (site, id) => assert.equal(await site.call(id, "GET", `differ:${id}`), "right"),
    remaining: /^ID: corrupt data was repaired$/,
  },
  "different data everywhere, except": {
    async begin(site, id) {
      using client = await site.client(id);
      await client.pipeline(othersThan(id).map((other) => ["SET", `differ:${other}`, "right"]));
    },
    problems: /^(\w+: data differs from another member's(; |$)){3}/,
    mayStop: false,
    mayFail: true,
    async remedy(site, id) {
      if ((await site.leader(id)) !== id) await kvorum("transfer", id, "-c", site.clientsOf(id));
      // The new machines lack the fault, which would recur when they replay the log.
      site.program = undefined;
      for (const other of othersThan(id)) {
        await site.replaceDisk(other);
        assert.equal(await site.call(other, "GET", `differ:${other}`), "right");
        await until(async () => /3 of 3/.test((await site.status([id])).stdout), 500);
      }
    },
  },
  "a lost majority, except": {
    begin: (site, id) => Promise.all(othersThan(id).map((other) => site.kill(other))),
    problems: /^There is no leader; ID: no leader is known$/,
    mayStop: false,
    async remedy(site, id) {
      await site.stop(id);
      await kvorum("recover", "--data", site.directoryOf(id), "--force-new-cluster", "--yes");
      site.launch(id, []);
      await site.serving(id);
      for (const other of othersThan(id)) site.loseDisk(other);
      for (const other of othersThan(id)) site.launch(other, ["--join", site.clientsOf(id)]);
    },
  },
});
