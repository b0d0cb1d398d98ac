import assert from "node:assert/strict";
import { test } from "node:test";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { WriteTimes } from "./write-times.ts";

test("at the limit, every second sample of the older half is dropped", () => {
  using _limits = lowerLimits({ writeTimesMax: 10 });
  const times = new WriteTimes();
  const seconds = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9];
  const revisions = () => seconds.map((second) => times.revisionAt(1_000 * second)).join("");
  for (const second of seconds.slice(0, -1)) times.record(second, 1_000 * second);
  times.record(9, 8_999);
  assert.equal(revisions(), "0123456788");
  times.record(9, 9_000);
  assert.equal(revisions(), "0022456789");
  assert.equal(seconds.map((revision) => times.timeOf(revision + 1, 0) / 1_000).join(""), "0022456789");
});
