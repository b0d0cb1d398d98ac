import type { Execution } from "../../executor/execution.ts";

/** Like `findKey`, but does not count as an access for eviction. */
export function peekKey({ args, keyspace }: Execution, index: number): number {
  return keyspace.peek(args.bytes, args.start[index]!, args.end[index]!);
}

/** Like `peekKey`, and counts a hit or a miss for INFO. For commands that report on a key, such as TTL. */
export function inspectKey(x: Execution, index: number): number {
  const handle = peekKey(x, index);
  if (handle === 0) x.out.misses++;
  else x.out.hits++;
  return handle;
}
