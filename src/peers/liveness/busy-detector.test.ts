import assert from "node:assert/strict";
import { test } from "node:test";
import { BusyDetector } from "./busy-detector.ts";

/** Returns the verdicts for samples that are taken once a second, with a limit of 2.5 s: B for busy. */
function verdicts(ticks: readonly number[], commands: readonly number[]): string {
  const detector = new BusyDetector();
  const isBusy = (tick: number, i: number): boolean =>
    detector.isBusy({ ticks: tick, command: commands[i]!, commandMsMax: 2_500 }, i * 1_000);
  return ticks.map((tick, i) => (isBusy(tick, i) ? "B" : "-")).join("");
}

test("a thread that keeps ticking is not busy, and neither is one that hangs outside commands", () => {
  assert.equal(verdicts([1, 2, 3, 4], [5, 6, 7, 8]), "----");
  assert.equal(verdicts([1, 1, 1, 1], [0, 0, 0, 0]), "----");
});

test("a command is reported until its limit, which begins again for each command", () => {
  assert.equal(verdicts([1, 1, 1, 1, 1], [5, 5, 5, 5, 5]), "-BB--");
  assert.equal(verdicts([1, 1, 1, 1, 1, 1, 1], [5, 5, 6, 6, 7, 7, 7]), "-BBBBBB");
});

test("an endless loop of commands is reported for four times the limit, and again after a tick", () => {
  const ticks = [...new Array<number>(12).fill(1), 2, 2];
  assert.equal(
    verdicts(
      ticks,
      ticks.map((_, i) => i + 1),
    ),
    "-BBBBBBBBB---B",
  );
});
