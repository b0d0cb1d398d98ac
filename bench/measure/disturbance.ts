import { readFileSync } from "node:fs";
import { cpuMicros, ticksPerSecond } from "./cpu.ts";

/** CPU used by other work on the machine, in cores: 1 means one core for the whole time. */
export interface Disturbance {
  /** Programs that are not part of the benchmark. */
  readonly othersCores: number;
  /** Steal time, which the host gave to other virtual machines. */
  readonly stolenCores: number;
}

/** Interference above this many cores affects measurements on a two-core machine. */
export const disturbedCores = 0.1;

/** Total times of all CPUs, in ticks. */
export interface MachineTimes {
  readonly programs: number;
  readonly stolen: number;
}

/** Parses /proc/stat. Interrupt time is excluded because it is not attributed to any process. */
export function parseMachineTimes(text: string): MachineTimes {
  const [user, nice, system, , , , , stolen] = text
    .slice(0, text.indexOf("\n"))
    .replace(/^cpu\s+/, "")
    .split(" ")
    .map(Number);
  return { programs: user! + nice! + system!, stolen: stolen ?? 0 };
}

/** Starts monitoring, and returns a function that reports the interference since then. */
export function watchDisturbance(): () => Disturbance {
  const before = sample();
  return () => {
    const now = sample();
    const seconds = (now.ms - before.ms) / 1_000;
    const cores = (ticks: number): number => Math.max(0, ticks / ticksPerSecond / seconds);
    const ours = now.ours - before.ours;
    return {
      othersCores: cores(now.programs - before.programs - ours),
      stolenCores: cores(now.stolen - before.stolen),
    };
  };
}

function sample(): MachineTimes & { readonly ms: number; readonly ours: number } {
  const ours = (cpuMicros([process.pid]) / 1_000_000) * ticksPerSecond;
  return { ...parseMachineTimes(readFileSync("/proc/stat", "latin1")), ours, ms: performance.now() };
}
