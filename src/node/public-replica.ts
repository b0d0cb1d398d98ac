import type { Replica, Store } from "../replica/contract.ts";

/** `Node.replica` of the package's API. Besides `store`, it has the parts of the store that earlier releases exposed directly. */
export interface PublicReplica
  extends Replica,
    Pick<Store, "eviction" | "events" | "users" | "isFull" | "revisionOf"> {
  /** The same object as `store.history`. */
  readonly changes: Store["history"];
}

export function publicReplica(replica: Replica): PublicReplica {
  const { store } = replica;
  return Object.defineProperties(replica, {
    eviction: { value: store.eviction },
    events: { value: store.events },
    changes: { value: store.history },
    users: { value: store.users },
    isFull: { get: () => store.isFull },
    revisionOf: { value: store.revisionOf.bind(store) },
  }) as PublicReplica;
}
