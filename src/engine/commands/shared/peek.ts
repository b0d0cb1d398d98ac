import type { Execution } from "../../executor/execution.ts";

/** Finds the key that an argument names without counting that as a use: the key is evicted no later for it. 0: it is absent. */
export function peekKey({ args, keyspace }: Execution, index: number): number {
  return keyspace.peek(args.bytes, args.start[index]!, args.end[index]!);
}

/** Finds a key as `peekKey` does, and counts a hit or a miss for INFO. For commands that tell about a key, such as TTL. */
export function inspectKey(x: Execution, index: number): number {
  const handle = peekKey(x, index);
  if (handle === 0) x.out.misses++;
  else x.out.hits++;
  return handle;
}
