import assert from "node:assert/strict";
import { test } from "node:test";
import { recoveryPointOf } from "./commands/restore-point.ts";
import { parseTime } from "./time-option.ts";

const ms = Date.UTC(2030, 0, 2, 3, 4);
const parse = (text: string): number => parseTime("--until", text, ms + 300_000);

test("a time is a date with a time zone, a Unix time or an age", () => {
  for (const text of [
    "2030-01-02T03:04Z",
    "2030-01-02 04:04:00+01",
    "2030-01-01T21:34:00,000999-0530",
    "2030-01-02 03:04:00 UTC",
    " 2030-01-02 3:04 gmt ",
    "2030-01-02 04:04 UTC+01:00",
    "Wed Jan  2 03:04:00 UTC 2030",
    "1893553440",
    "@1893553440",
    "1893553440000",
    "1893553440000999",
    "1893553440000999999",
    "5m ago",
    "5 minutes ago",
    "4m 60s ago",
  ])
    assert.equal(parse(text), ms, text);
  assert.equal(parse("1893553440.25"), ms + 250);
  assert.equal(parse("now"), ms + 300_000);
});

test("ambiguous and impossible times are rejected", () => {
  assert.throws(() => parse("2030-01-02T03:04:05"), /has no time zone; add UTC/);
  for (const text of [
    "2030-01-02",
    "2030-02-30T00:00Z",
    "2030-13-01T00:00Z",
    "2030-01-02 03:04 CST",
    "4711",
    "20300102",
    "20300102030405",
    "5m",
    "5 ago",
    "1 month ago",
    "99999999999w ago",
    "",
  ])
    assert.throws(() => parse(text), /--until: expected a time such as/, text);
});

test("the recovery point of --until is a time, or the end of the log", async () => {
  assert.deepEqual(await recoveryPointOf({ data: "", until: " Latest " }), { isLatest: true });
  assert.deepEqual(await recoveryPointOf({ data: "", until: "1577836800" }), { untilMs: Date.UTC(2020, 0) });
  assert.equal(await recoveryPointOf({ data: "" }), undefined);
});
