/** The measurements of both sides, with one entry per pair of runs. */
export interface Pairs<T> {
  readonly ours: readonly T[];
  readonly peer: readonly T[];
}

/** One run of one side; pairs count from 0. */
export type PairRun<T> = (pair: number) => Promise<T>;

/**
 * Alternates our runs with the peer's (A B B A A B …), so that both see the same machine conditions and
 * neither always runs first. Without a peer, only ours runs.
 */
export async function inPairs<T>(
  count: number,
  ours: PairRun<T>,
  peer: PairRun<T> | undefined,
): Promise<Pairs<T>> {
  const pairs = { ours: [] as T[], peer: [] as T[] };
  for (let i = 0; i < count; i++) {
    const isPeerFirst = i % 2 === 1;
    if (isPeerFirst && peer !== undefined) pairs.peer.push(await peer(i));
    pairs.ours.push(await ours(i));
    if (!isPeerFirst && peer !== undefined) pairs.peer.push(await peer(i));
  }
  return pairs;
}

/** Extracts one number from each run. */
export function pick<T>({ ours, peer }: Pairs<T>, of: (run: T) => number): Pairs<number> {
  return { ours: ours.map(of), peer: peer.map(of) };
}
