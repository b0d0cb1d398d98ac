/**
 * Runs `work` and returns the duration of the longest event loop iteration during it, in ms. Each iteration
 * counts with the smaller of its elapsed time and its CPU time: other processes on a busy machine inflate the
 * first, and disk I/O threads the second.
 */
export async function longestTurnMs(work: () => Promise<unknown>): Promise<number> {
  let longestMs = 0;
  let isOver = false;
  let wallMs = performance.now();
  let cpuMs = computedMs();
  function look(): void {
    const [wallNowMs, cpuNowMs] = [performance.now(), computedMs()];
    longestMs = Math.max(longestMs, Math.min(wallNowMs - wallMs, cpuNowMs - cpuMs));
    [wallMs, cpuMs] = [wallNowMs, cpuNowMs];
    if (!isOver) setImmediate(look);
  }
  look();
  try {
    await work();
  } finally {
    isOver = true;
  }
  // Wait for the last iteration to be measured.
  await new Promise(setImmediate);
  return longestMs;
}

function computedMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
