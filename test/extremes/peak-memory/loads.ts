import assert from "node:assert/strict";
import { test } from "node:test";
import { requireRight } from "../../support/programs.ts";
import { testSize } from "../../support/test-size.ts";
import { runInContainers } from "../container.ts";
import { memoryLoads } from "../memory-loads.ts";

export const linux: ReturnType<typeof requireRight> = requireRight(
  process.platform === "linux",
  "read the peak memory of a process",
  "nothing replaces it",
);
export const names: ReadonlySet<string> = new Set([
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

/** Declares the tests of a full member for every second load, beginning with the first or the second. */
export function testFullMember(half: 0 | 1): void {
  for (const name of [...names].slice(0, testSize(10, names.size)).filter((_, at) => at % 2 === half))
    test(`a member stays within 512 MiB, live and on replay: ${name}`, linux, async () => {
      assert.equal(await runInContainers(memoryLoads[name]!(1), { limitsMiB: [512] }), undefined);
    });
}
