import assert from "node:assert/strict";
import { test } from "node:test";
import { startKvorum } from "../../peers/kvorum.ts";
import { EverydayLoad } from "./load.ts";
import { workloads } from "./workloads.ts";

test("each name selects one workload", () => {
  for (const { name } of workloads) {
    assert.doesNotMatch(name, /,/);
    assert.equal(workloads.filter((other) => `${other.name} `.startsWith(`${name} `)).length, 1, name);
  }
});

test("every workload runs without an error or nil reply, and takes CPU time", async () => {
  await using server = await startKvorum();
  for (const workload of workloads) {
    using load = await EverydayLoad.open(server, workload);
    assert.ok((await load.run(20)).cpuMicrosPerOp > 0, workload.name);
  }
});
