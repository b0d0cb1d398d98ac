import assert from "node:assert/strict";
import { test } from "node:test";
import { testSize } from "../../support/test-size.ts";
import { runInContainers } from "../container.ts";
import { memoryLoads } from "../memory-loads.ts";
import { linux, names } from "./loads.ts";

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
