/**
 * Returns the CPU time that this process has used, in ms. It excludes the time of other processes, but a busy
 * machine still increases it through shared caches.
 */
export function workedMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}
