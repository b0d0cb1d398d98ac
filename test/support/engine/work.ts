/**
 * Returns the CPU time that this process has used, in ms. It excludes the time of other processes, but a busy
 * machine still increases it through shared caches: see `slowness`.
 */
export function workedMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/**
 * Measures how many times slower this machine currently is than an idle machine of 2025. It tests computation
 * and the allocation of fresh memory, and returns the worse factor, at least 1.
 */
export function slowness(): number {
  const startMs = workedMs();
  for (let i = 0; i < steps; i++) table[(i * 40_503) & (table.length - 1)]! += i;
  const computedMs = workedMs();
  Buffer.allocUnsafeSlow(freshBytes).fill(1);
  return Math.max(1, (computedMs - startMs) / stepsMs, (workedMs() - computedMs) / freshMs);
}

const table: Uint32Array = new Uint32Array(1 << 22);
const steps = 8_000_000;
const freshBytes = 33_554_432;
/** The durations of the two measurements on the idle reference machine, in ms. */
const stepsMs = 32;
const freshMs = 12;
