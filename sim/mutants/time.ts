import type { Mutant } from "./mutant.ts";

/** Bugs in the choice of the clock that decides when a key expires. */
export const time: readonly Mutant[] = [
  {
    name: "wall-clock-followed-at-once",
    bug: "Keys with a point of the calendar follow the leader's wall clock as soon as it jumps.",
    rule: "A clock that is wrong for a moment expires nothing.",
    point: 18,
    foundBy: ["simulator"],
    file: "replica/apply/cluster-time.js",
    right: ">= limits.wallClockSteadyMs",
    wrong: ">= 0",
  },
  {
    name: "wall-clock-never-followed",
    bug: "Nobody corrects wall time when a clock was set.",
    rule: "A key with a point of the calendar ends at that point, some seconds after a correction at the latest.",
    point: 18,
    foundBy: ["simulator"],
    file: "replica/apply/own-entries.js",
    right: "wallAheadMs === undefined || !this.#mayWrite",
    wrong: "wallAheadMs === undefined || this.#mayWrite",
  },
  {
    name: "one-wall-clock-believed",
    bug: "Wall time follows the clock of the leader, though those of all others show another time.",
    rule: "No single member whose clock is wrong ends keys.",
    point: 18,
    foundBy: ["simulator"],
    file: "replica/apply/cluster-time.js",
    right: "Math.abs(ownAheadMs - medianMs) > limits.wallClockOffMsMax",
    wrong: "false",
  },
  {
    name: "sleep-not-counted",
    bug: "The monotonic clock stands still while a machine sleeps, and is believed.",
    rule: "Leases, elections and lives of keys go on while a machine sleeps.",
    point: 18,
    foundBy: ["simulator"],
    file: "platform/steady-time.js",
    right: "sleptMs - this.#sleptMs > limits.sleepMsMin",
    wrong: "false",
  },
];
