import type { Mutant } from "./mutant.ts";

/** Bugs in the choice of the clock that decides when a key expires. */
export const time: readonly Mutant[] = [
  {
    name: "wall-clock-followed-at-once",
    bug: "Keys with an absolute expiry time follow the leader's wall clock as soon as it jumps.",
    rule: "A clock that is wrong for a moment expires nothing.",
    point: 18,
    foundBy: ["simulator"],
    file: "replica/apply/cluster-time.js",
    right: ">= limits.wallClockSteadyMs",
    wrong: ">= 0",
  },
  {
    name: "wall-clock-never-followed",
    bug: "Wall time is not corrected after a clock is adjusted.",
    rule: "A key with an absolute expiry time expires at that time, or at most a few seconds after a clock correction.",
    point: 18,
    foundBy: ["simulator"],
    file: "replica/apply/own-entries.js",
    right: "wallAheadMs === undefined || !this.#mayWrite()",
    wrong: "wallAheadMs === undefined || this.#mayWrite()",
  },
  {
    name: "one-wall-clock-believed",
    bug: "Wall time follows the leader's clock although all other members' clocks disagree.",
    rule: "A single member with a wrong clock cannot expire keys.",
    point: 18,
    foundBy: ["simulator"],
    file: "replica/apply/cluster-time.js",
    right: "Math.abs(ownAheadMs - medianMs) > limits.wallClockOffMsMax",
    wrong: "false",
  },
  {
    name: "sleep-not-counted",
    bug: "The monotonic clock is trusted although it stops while a machine is suspended.",
    rule: "Leases, election timeouts and TTLs keep running while a machine is suspended.",
    point: 18,
    foundBy: ["simulator"],
    file: "platform/steady-time.js",
    right: "sleptMs - this.#sleptMs > limits.sleepMsMin",
    wrong: "false",
  },
];
