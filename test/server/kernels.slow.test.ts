import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { requireRight } from "../support/programs.ts";

const linux = requireRight(process.platform === "linux", "limit the address space", "nothing replaces it");

function addressSpaceOf(pid: number | undefined): number {
  return Number(/VmSize:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "latin1"))![1]) * 1024;
}

test("members agree with WebAssembly, without it, and with a limited address space", linux, async () => {
  const ids = ["n1", "n2", "n3"];
  await using cluster = new Cluster(ids);
  const pids = ids.map((id) => {
    cluster.nodeOptions = id === "n2" ? ["--jitless"] : [];
    return cluster.start(id).process.pid;
  });
  for (const id of ids) assert.equal(await cluster.call(id, "EXISTS", "visitors"), 0);
  const before = pids.map(addressSpaceOf);
  // The limit has room for the memories of the kernels, but the data may need it.
  execFileSync("prlimit", [`--pid=${pids[2]}`, `--as=${before[2]! + 2 ** 35}`]);

  await cluster.call("n1", "PFADD", "visitors", ...Array.from({ length: 3_000 }, (_, i) => `${i}`));
  assert.equal(await cluster.call("n1", "PFMERGE", "union", "visitors"), "OK");
  assert.equal(await cluster.call("n1", "BITOP", "NOT", "inverse", "union"), 12_304);
  const schema = "SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 4 DISTANCE_METRIC COSINE";
  await cluster.call("n1", "FT.CREATE", "index", ...schema.split(" "));
  await cluster.call("n1", "HSET", "document", "v", "abc?def?ghi?jkl?");
  const nearest = [
    "FT.SEARCH",
    "index",
    "*=>[KNN 1 @v $q]",
    ..."DIALECT 2 PARAMS 2 q mno?pq0?rs1>tuv?".split(" "),
  ];
  const reads = ["PFCOUNT union", "BITCOUNT inverse", "GET inverse"].map((line) => line.split(" "));
  for (const words of [...reads, nearest]) {
    const [first, ...others] = await Promise.all(ids.map((id) => cluster.call(id, ...words)));
    assert.doesNotMatch(String(first), /^-/);
    assert.deepEqual(others, [first, first]);
  }
  // Only a WebAssembly memory reserves gigabytes.
  const hasReserved = pids.map((pid, i) => addressSpaceOf(pid) - before[i]! > 2 ** 32);
  assert.deepEqual(hasReserved, [true, false, false]);
});
