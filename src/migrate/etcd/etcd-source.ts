import type { Message } from "../../etcd/messages/schema.ts";

/** The data of the etcd being imported: a running server, or a snapshot file. */
export interface EtcdSource {
  /** Must be called first. Rejects if the source is unusable, or is itself the cluster with the ID `targetId`. */
  open(targetId: bigint | undefined): Promise<void>;
  /** Lists all keys at one revision, without their values. */
  list(progress: (done: number, total: number) => void): Promise<Listing>;
  /** Reads the current values of keys. A result is undefined if the key does not exist. */
  read(names: readonly string[]): Promise<(Message<"KeyValue"> | undefined)[]>;
  /** Returns all unexpired leases. */
  leases(): Promise<LeaseTtl[]>;
  /** Returns the TTLs of the given leases, omitting those that have expired. */
  ttlsOf(ids: readonly bigint[]): Promise<LeaseTtl[]>;
  /** Reads the users and roles. If access is denied, records that in the report and returns none. */
  accounts(): Promise<EtcdAccounts>;
  /** Aborts the operations in progress with `reason`. */
  close(reason: string): void;
}

/** The name and revisions of an etcd key. */
export interface ListedKey {
  /** The key's bytes as a latin1 string, which is the most compact representation. */
  readonly name: string;
  /** The key's create revision. `modified` is its mod revision. */
  readonly created: number;
  readonly modified: number;
  /** The size of the key with its value, if the source knows it before reading the value. */
  readonly bytes?: number;
}

export interface Listing {
  /** The revision at which the listing was taken. */
  readonly revision: number;
  readonly keys: readonly ListedKey[];
}

/** A lease in etcd, with its granted and remaining TTL in seconds. */
export interface LeaseTtl {
  readonly id: bigint;
  readonly granted: bigint;
  readonly left: bigint;
}

/** The roles of each user, and the permissions of each role. */
export interface EtcdAccounts {
  readonly users: ReadonlyMap<string, readonly string[]>;
  readonly roles: ReadonlyMap<string, readonly Message<"Permission">[]>;
}
