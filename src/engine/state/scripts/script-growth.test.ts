import assert from "node:assert/strict";
import { test } from "node:test";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { ScriptGrowth } from "./script-growth.ts";

test("the predictions start over once there are too many", () => {
  using _limits = lowerLimits({ signaturesMax: 2 });
  const growth = new ScriptGrowth();
  const known = [1, 2, 3, 4].map((signature) => {
    growth.record(signature, 10);
    return [1, 2, 3, 4].filter((each) => growth.predict(each) === 10).join();
  });
  assert.deepEqual(known, ["1", "1,2", "1,2,3", "4"]);
});
