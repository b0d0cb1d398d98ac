import assert from "node:assert/strict";
import { test } from "node:test";
import { parseTime } from "./log-options.ts";

test("a time needs a valid date and a time zone", () => {
  for (const text of ["2030-01-02T03:04Z", "2030-01-02 04:04:00+01", "2030-01-01T21:34:00,000999-0530"])
    assert.equal(parseTime("--until", text), Date.UTC(2030, 0, 2, 3, 4));
  for (const text of [
    "2030-01-02T03:04:05",
    "2030-01-02",
    "2030-02-30T00:00Z",
    "2030-13-01T00:00Z",
    "1893553440",
    "",
  ])
    assert.throws(() => parseTime("--until", text), /--until: expected an ISO 8601 time with a time zone/);
});
