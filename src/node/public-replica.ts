import type { Replica, Store } from "../replica/contract.ts";

/**
 * The type of `Node.replica` in the public API. For backward compatibility, it also exposes some members of
 * `store` directly.
 */
export interface PublicReplica
  extends Replica,
    Pick<Store, "eviction" | "events" | "users" | "isFull" | "revisionOf"> {
  /** The same object as `store.history`. */
  readonly changes: Store["history"];
  /** Which commands the member rejects; an alias of `unavailability`. */
  readonly trouble: Replica["unavailability"];
}

export function publicReplica(replica: Replica): PublicReplica {
  const { store } = replica;
  return Object.defineProperties(replica, {
    eviction: { value: store.eviction },
    events: { value: store.events },
    changes: { value: store.history },
    users: { value: store.users },
    trouble: { get: () => replica.unavailability },
    isFull: { get: () => store.isFull },
    revisionOf: { value: store.revisionOf.bind(store) },
  }) as PublicReplica;
}
