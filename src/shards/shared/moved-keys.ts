import type { ShardParts } from "../parts.ts";

/** Clears the caches of clients with CLIENT TRACKING when slots move away, since this shard sees no more of their writes. */
export function invalidateMovedKeys({ own, server }: ShardParts): void {
  let { last } = own.state.ownership;
  own.state.listen(() => {
    if (own.state.ownership.last !== last) server.tracking.invalidateAllSoon();
    last = own.state.ownership.last;
  });
}
