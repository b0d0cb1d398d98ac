import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { allocateReleasable } from "../../src/platform/mapped-memory.ts";
import { Cluster } from "../support/cluster.ts";
import { requireRight } from "../support/programs.ts";

const linux = requireRight(process.platform === "linux", "limit the address space", "nothing replaces it");

for (const [when, earlierKeys] of [
  ["before", 0],
  ["after", 50],
] as const)
  test(`a member works if its address space is limited ${when} it has mapped pages`, linux, async () => {
    await using cluster = new Cluster(["n1"]);
    const { pid } = cluster.start("n1").process;
    for (let i = 0; i < 200; i++) {
      if (i === earlierKeys) {
        const usedKiB = Number(/VmSize:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "latin1"))![1]);
        execFileSync("prlimit", [`--pid=${pid}`, `--as=${usedKiB * 1024 + 2 ** 32}`]);
      }
      if (i === 0) await cluster.serving("n1");
      assert.equal(await cluster.call("n1", "SETRANGE", `${i}`, "999999", "x"), 1e6);
    }
    assert.equal(await cluster.call("n1", "SAVE"), "OK");
  });

test("more pages can be allocated than the address space has room to map", () => {
  const pages = Array.from({ length: 14_000 }, (_, i) => {
    const page = allocateReleasable(350_000, false);
    page.writeUInt32LE(i);
    return page;
  });
  assert.ok(pages.every((page, i) => page.length === 350_000 && page.readUInt32LE() === i));
});
