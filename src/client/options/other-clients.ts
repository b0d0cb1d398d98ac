import type { OwnOptions } from "./options.ts";

/** Maps option names from ioredis and node-redis to their `KvClient` equivalents. */
export const sameAs = {
  /** @deprecated Use `addresses` instead. */
  address: "addresses",
  /** @deprecated Use `addresses` instead, which also accepts URLs. */
  url: "addresses",
  /** @deprecated Use `username` instead. */
  user: "username",
  /** @deprecated Use `database` instead. */
  db: "database",
  /** @deprecated Use `name` instead. */
  connectionName: "name",
  /** @deprecated Use `timeout` instead. */
  commandTimeout: "timeout",
} as const;

/** Options of other clients that KvClient does not have, each with what to use instead. */
export const instead: Readonly<Record<string, string>> = {
  GET: 'call("SET", key, value, "GET")',
  autoResubscribe: "acquire()",
  ca: "tls: { ca }",
  cert: "tls: { cert }",
  clusterRetryStrategy: "timeout",
  commandOptions: "timeout",
  disableOfflineQueue: "timeout",
  enableOfflineQueue: "timeout",
  family: "addresses",
  keepAlive: "heartbeat",
  key: "tls: { key }",
  keyPrefix: 'client.prefix("app:")',
  maxRetriesPerRequest: "timeout",
  natMap: "translateAddress",
  nodeAddressMap: "translateAddress",
  nodes: "addresses",
  path: "addresses",
  pingInterval: "heartbeat",
  readOnly: 'readFrom and consistency: "stale"',
  reconnectOnError: "timeout",
  reconnectStrategy: "timeout",
  rejectUnauthorized: "tls: { rejectUnauthorized }",
  retryStrategy: "timeout",
  rootNodes: "addresses",
  scaleReads: "readFrom",
  sentinels: "addresses",
  servername: "tls: { servername }",
  socketTimeout: "silence",
  startupNodes: "addresses",
  useReplicas: "readFrom",
};

type SameAs = typeof sameAs;

/**
 * Aliases for `KvClient` options from ioredis and node-redis, to ease migration. They are marked as
 * deprecated, so that editors suggest the native names first.
 */
export type OtherClientsOptions = {
  readonly [Name in keyof SameAs]?: OwnOptions[SameAs[Name]];
} & HostAndPort & {
    /** @deprecated Use `addresses`, `tls` and `connectTimeout` instead. */
    readonly socket?: HostAndPort & { readonly tls?: boolean; readonly connectTimeout?: number };
  };

export interface HostAndPort {
  /** @deprecated Use `addresses` instead. */
  readonly host?: string;
  /** @deprecated Use `addresses` instead. */
  readonly port?: number | string;
}
