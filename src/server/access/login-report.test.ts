import assert from "node:assert/strict";
import { test } from "node:test";
import { mockedClock } from "../../../test/support/mocked-clock.ts";
import { silentLogger } from "../../platform/logger.ts";
import { LoginReport } from "./login-report.ts";

test("failed logins are logged in one line per minute", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const lines: string[] = [];
  const report = new LoginReport({ ...silentLogger, info: (line) => lines.push(line) }, mockedClock);
  for (const who of "abc") report.failed(who);
  assert.deepEqual(lines, ["a login has failed: a"]);
  for (let i = 0; i < 2; i++) t.mock.timers.tick(60_000);
  report.failed("d");
  assert.deepEqual(lines.slice(1), ["2 logins have failed, the last: c", "a login has failed: d"]);
});
