/** Runs are averaged over at least this time, because /proc counts CPU time in steps of 10 ms. */
const stepMs = 1_000;
/** A step counts as cheaper if its CPU time per operation is below this fraction of the lowest so far. */
const cheaperBelow = 0.97;
/**
 * A warm-up ends when the CPU time per operation has not fallen for this long. V8 optimizes code by the number of calls,
 * so a cluster needs longer than one node, and a slow load longer than a fast one.
 */
export const plateausMs = { node: 4_000, cluster: 8_000, slowLoad: 12_000 } as const;
/** Ends the warm-up of a server whose CPU time keeps falling. */
const warmUpMsMax = 180_000;

/**
 * Repeats a load until the server's CPU time per operation has not fallen for `plateauMs`, because V8 optimizes code
 * for tens of seconds. Returns the duration in ms.
 */
export async function warmUp(
  run: () => Promise<{ readonly cpuMicrosPerOp: number }>,
  plateauMs: number,
  nowMs: () => number = () => performance.now(),
): Promise<number> {
  const startMs = nowMs();
  let lowest = { micros: Number.POSITIVE_INFINITY, atMs: startMs };
  do {
    const endMs = nowMs() + stepMs;
    const runs: number[] = [];
    do runs.push((await run()).cpuMicrosPerOp);
    while (nowMs() < endMs);
    const micros = runs.reduce((sum, each) => sum + each) / runs.length;
    if (micros < cheaperBelow * lowest.micros) lowest = { micros, atMs: nowMs() };
  } while (nowMs() - lowest.atMs < plateauMs && nowMs() - startMs < warmUpMsMax);
  return nowMs() - startMs;
}

/**
 * Returns a function that runs a load for about `runMs`. The number of requests follows the throughput of the previous
 * run, which differs by a factor of 100 between workloads.
 */
export function runsOfDuration<Run extends { readonly opsPerSecond: number }>(
  runMs: number,
  requestsMin: number,
  load: (requests: number) => Promise<Run>,
): () => Promise<Run> {
  let requests = requestsMin;
  return async () => {
    const result = await load(requests);
    requests = Math.max(requestsMin, Math.round((result.opsPerSecond * runMs) / 1_000));
    return result;
  };
}
