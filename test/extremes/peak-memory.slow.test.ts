import assert from "node:assert/strict";
import { test } from "node:test";
import { requireRight } from "../support/programs.ts";
import { testSize } from "../support/test-size.ts";
import { runInContainers } from "./container.ts";
import { memoryLoads } from "./memory-loads.ts";

const linux = requireRight(
  process.platform === "linux",
  "read the peak memory of a process",
  "nothing replaces it",
);
const names = new Set([
  "lua-values",
  "writes-when-full",
  "long-members",
  "script-during-grpc",
  "long-elements",
  "pipelined-groups",
  "gateway-watches",
  "bitmaps",
  "watched-bitmaps",
  "deleted-fields",
  ...Object.keys(memoryLoads),
]);

for (const name of [...names].slice(0, testSize(10, names.size)))
  test(`a member stays within 512 MiB, live and on replay: ${name}`, linux, async () => {
    assert.equal(await runInContainers(memoryLoads[name]!(1), { limitsMiB: [512] }), undefined);
  });

for (const name of [...new Set(["growing-scripts", ...names])].slice(0, testSize(2, names.size)))
  test(`a member that is not full stays within 512 MiB: ${name}`, linux, async () => {
    assert.equal(
      await runInContainers(memoryLoads[name]!(1), { limitsMiB: [512], skipsFill: true }),
      undefined,
    );
  });

test("three members stay within 512 MiB while one does not read its messages", linux, async () => {
  const steps = [...memoryLoads["relayed-messages"]!(1).steps].slice(1, testSize(2, 4));
  assert.equal(await runInContainers({ steps }, { limitsMiB: [512, 512, 512] }), undefined);
});
