import type { Address, ListenAddress } from "../base/address.ts";
import type { RetentionSettings } from "../log/retention/retention.ts";
import type { LogLevel } from "../platform/logger.ts";
import type { ServerSettings } from "../settings/settings.ts";
import type { BackupPlan } from "./backups/scheduled-backups.ts";
import type { ClusterLinkConfig } from "./cluster-link.ts";
import type { TlsConfig } from "./tls.ts";

/** The configuration of a node. */
export interface NodeConfig {
  readonly id: string;
  readonly host: string;
  readonly port: number;
  /** The address for other members. Port 0 selects any free port. */
  readonly peerListen: ListenAddress;
  /**
   * The default peer port of earlier releases, if it differs from `peerListen`. The node also listens on it
   * if it is free, so that members of those releases can connect.
   */
  readonly formerPeerPort: number | undefined;
  /** The advertised address of the client port, if it differs from the listen address. */
  readonly announce: Address | undefined;
  /** The advertised address of the peer port, if it differs from the listen address. */
  readonly peerAnnounce: Address | undefined;
  /** The address for etcd clients; undefined disables the port. */
  readonly etcdListen: ListenAddress | undefined;
  /** The advertised address of the etcd port, if it differs from the listen address. */
  readonly etcdAnnounce: Address | undefined;
  /** The address for the dashboard, metrics and health checks; undefined disables the port. */
  readonly httpListen: Address | undefined;
  /** The address for metrics and health checks without the dashboard. */
  readonly metricsListen?: ListenAddress | undefined;
  readonly httpAnnounce: Address | undefined;
  /** The address of the REST API; undefined disables the port. */
  readonly restListen?: Address | undefined;
  /** The address for Redis Sentinel clients; undefined disables the port. */
  readonly sentinelListen: Address | undefined;
  /** The advertised address of the Sentinel port, if it differs from the listen address. */
  readonly sentinelAnnounce: Address | undefined;
  /** The master name by which Sentinel clients ask for the leader. */
  readonly sentinelName: string;
  readonly place: ClusterLinkConfig;
  /** The `shards` and `shard-port-step` settings, which only `kvorum start` acts on; undefined for a single node. */
  readonly sharding?: { readonly shards: number; readonly portStep: number } | undefined;
  /** The TLS settings; undefined if the node has no certificate. */
  readonly tls: TlsConfig | undefined;
  /** The number of voters that must store a write before the reply; 0 means a majority. */
  readonly writeQuorum: number;
  readonly writeTimeoutMs: number;
  readonly electionTimeoutMs: number;
  /** The minimum time between two comparisons of the members' data; 0 or absent disables them. */
  readonly stateCheckIntervalMs?: number;
  readonly memory: boolean;
  /** The directory for the log and snapshots. */
  readonly data: string;
  readonly fsync: "always" | "interval";
  /** The URL of the OpenTelemetry collector; "" disables tracing. */
  readonly otlpEndpoint: string;
  /** The schedule for automatic backups; undefined disables them. */
  readonly backups: BackupPlan | undefined;
  /** The log size above which a snapshot is taken automatically; 0 disables automatic snapshots. */
  readonly snapshotLogBytes: number;
  /** What the data directory keeps for point-in-time recovery; absent disables it. */
  readonly retention?: RetentionSettings;
  readonly insecure: boolean;
  /**
   * Whether --reset-default-user was given. It exists only as a command-line flag, so that it cannot be left
   * in a file or the environment by accident.
   */
  readonly resetsDefaultUser?: boolean;
  readonly loglevel: LogLevel;
  readonly server: Readonly<ServerSettings>;
  /** The source of each value, by setting name: "--listen", "KVORUM_LISTEN", "kvorum.yaml:3" or "default". */
  readonly sources: Readonly<Record<string, string>>;
}

/**
 * Returns the server's initial settings: `config.server`, overridden by the top-level `loglevel`, `fsync`,
 * `insecure` and `tls`.
 */
export function serverSettingsOf({ server, loglevel, fsync, insecure, tls }: NodeConfig): ServerSettings {
  const tlsSettings = tls && {
    tlsCertFile: tls.files.cert,
    tlsKeyFile: tls.files.key,
    tlsCaCertFile: tls.files.ca,
    tlsAuthClients: tls.clients,
    tlsPlain: tls.plain ?? "local",
    tlsCluster: tls.cluster,
    tlsMemberNames: tls.memberNames.join(","),
  };
  return { ...server, loglevel, fsync, insecure, ...tlsSettings };
}
