import type { RdbVersion } from "../../rdb/version.ts";

/** What a member requires of its clients. It is sent only to peers, and must not be logged. */
export type PortAccess = {
  /** The values that must be equal, by the name of their setting. */
  readonly settings: Readonly<Record<string, string | undefined>>;
  readonly needsPassword: boolean;
  /** Whether the cluster stores a password that a member without `requirepass` would adopt at its start. */
  readonly hasStoredPassword: boolean;
  /** The salted scrypt hash of `requirepass`; absent if there is none, or the replicated users override it. */
  readonly hash?: string | undefined;
};

/** How a member verifies client certificates. */
export type ClientVerification = {
  readonly tlsAuthClients?: string;
  /** The hash of the CA file; absent without TLS. */
  readonly clientCa?: string | undefined;
  /** Whether only CONFIG SET has made certificates mandatory. */
  readonly isRequiredAtRuntime?: boolean;
  /** Whether CONFIG SET has replaced the CA file with which clients are verified. */
  readonly isCaReplaced?: boolean;
};

/** The filters of CLIENT LIST and CLIENT KILL, which a client must all match. Members exchange them as JSON. */
export interface ClientFilter {
  ids?: number[];
  excludedIds: number[];
  /** Whether to omit the links on which members forward commands. They would count their clients twice. */
  readonly skipsLinks?: boolean;
  /** The values of the other filters by their lowercase name, such as "user" or "not-user". */
  readonly values: Record<string, string>;
}

/** The slots of one shard, and the oldest RDB version that can hold their keys. */
export interface RdbExtent {
  readonly first: number;
  readonly last: number;
  readonly version: RdbVersion;
}

/** The hash of a key is the same at all members of a shard. */
export type KeyId = readonly [db: number, hash: number];

/** The names of stored settings, each with the time of a change. */
export type ChangeTimes = readonly (readonly [name: string, changedAtMs: number])[];
