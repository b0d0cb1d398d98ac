import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { peekKey } from "../shared/peek.ts";
import { removeRecord } from "../shared/values.ts";

/** Internal commands that cluster members write to the Raft log to keep memory within its limits. */
export const evictionCommands: EngineCommands = {
  "kvorum|evict": {
    run: evict,
    since: 4,
    allocates: "none",
    event: ["string", "set"],
    removalEvent: ["evicted", "evicted"],
  },
  "kvorum|used": { run: used, since: 4, allocates: "none", event: "none" },
};

/**
 * KVORUM EVICT [ALLKEYS | VOLATILE] key …: evicts the keys. They were chosen before the preceding log entries
 * were applied, so each is checked again. A key is kept if it has since been attached to a lease or written
 * through etcd or, with VOLATILE, has lost its TTL. The frozen source of a merge keeps all keys.
 */
function evict(x: Execution): void {
  const { args, state, keyspace } = x;
  const isVolatile = args.is(2, "volatile");
  let removed = 0;
  for (let i = isVolatile || args.is(2, "allkeys") ? 3 : 2; i < args.count; i++) {
    const handle = peekKey(x, i);
    if (handle === 0 || state.shard.isFrozenForMerge || !state.eviction.mayGo(keyspace, handle, isVolatile))
      continue;
    removeRecord(x, handle);
    removed++;
  }
  if (!state.isInTransaction) for (let i = 0; i < removed * defragStepsPerKey; i++) keyspace.defragment();
  state.eviction.evictedKeys[x.db]! += removed;
  x.out.integer(removed);
}

/**
 * Number of `defragment` calls per evicted key. Several are needed because new keys of another size cannot
 * reuse the freed slot, and compacting nearly full pages takes many record moves.
 */
const defragStepsPerKey = 12;

/** KVORUM USED: records which keys were read on one cluster member, for the eviction policy. */
function used({ args, state, out, now }: Execution): void {
  state.accesses.heard(state.keyspaces, args.bytes.subarray(args.start[2], args.end[2]), now);
  out.ok();
}
