import assert from "node:assert/strict";
import test from "node:test";
import { soak } from "./soak.ts";

test("the soak load succeeds, even while a node restarts", async () => {
  const lines: string[] = [];
  const found = await soak({ seconds: 8, rate: 500, restartSeconds: 3, print: (line) => lines.push(line) });
  assert.deepEqual(
    found.filter((line) => line.startsWith("no ")),
    [],
  );
  assert.match(lines.at(-1)!, / 2 restarts$/);
});
