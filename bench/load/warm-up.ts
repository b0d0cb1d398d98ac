export interface WarmUp {
  /** The least duration of the warm-up. */
  readonly ms: number;
  /** The intended duration of one run. */
  readonly runMs: number;
  readonly requestsMin: number;
}

/**
 * Repeats a load, and returns a function that runs it once more. The number of requests follows the measured
 * throughput, which differs by a factor of 100 between workloads.
 */
export async function warmUp<Run extends { readonly opsPerSecond: number }>(
  { ms, runMs, requestsMin }: WarmUp,
  load: (requests: number) => Promise<Run>,
): Promise<() => Promise<Run>> {
  let requests = requestsMin;
  const run = async (): Promise<Run> => {
    const result = await load(requests);
    requests = Math.max(requestsMin, Math.round((result.opsPerSecond * runMs) / 1_000));
    return result;
  };
  const endMs = performance.now() + ms;
  await run();
  do await run();
  while (performance.now() < endMs);
  return run;
}
