import type { Address } from "../base/address.ts";
import type { LogLevel } from "../platform/logger.ts";
import type { ServerSettings } from "../settings/settings.ts";
import type { PlaceConfig } from "./place.ts";
import type { BackupPlan } from "./scheduled-backups.ts";
import type { TlsConfig } from "./tls.ts";

/** Everything that a node is started with. */
export interface NodeConfig {
  readonly id: string;
  readonly host: string;
  readonly port: number;
  /** Address on which other members connect; port 0 takes any free one. */
  readonly peerListen: Address;
  /** Port on which members of earlier releases look for this node, if it differs. It is opened too, if it is free. */
  readonly formerPeerPort: number | undefined;
  /** Address that clients and members are told for this node's client port, if it differs from the one it listens on. */
  readonly announce: Address | undefined;
  /** Address that members are told for this node's peer port, if it differs from the one it listens on. */
  readonly peerAnnounce: Address | undefined;
  /** Where clients of etcd connect; undefined: nowhere. */
  readonly etcdListen: Address | undefined;
  /** Address that clients of etcd are told for this node, if it differs from that. */
  readonly etcdAnnounce: Address | undefined;
  /** Where monitoring connects; undefined: nowhere. */
  readonly httpListen: Address | undefined;
  readonly httpAnnounce: Address | undefined;
  /** Where clients of Redis' Sentinel ask who leads; undefined: nowhere. */
  readonly sentinelListen: Address | undefined;
  /** Address that clients of Sentinel are told for this node, if it differs from that. */
  readonly sentinelAnnounce: Address | undefined;
  /** The name by which they ask for the leader. */
  readonly sentinelName: string;
  readonly place: PlaceConfig;
  /** Undefined without a certificate. */
  readonly tls: TlsConfig | undefined;
  /** Voters that must hold a write before it is answered; 0: a majority. */
  readonly writeQuorum: number;
  readonly writeTimeoutMs: number;
  readonly electionTimeoutMs: number;
  /** Shortest time between two comparisons of the members' data; 0 or absent: no comparisons. */
  readonly stateCheckIntervalMs?: number;
  readonly memory: boolean;
  /** `maxmemory` is the size of the data alone: --cache. */
  readonly isCache: boolean;
  /** Directory of the log and the snapshots. */
  readonly data: string;
  readonly fsync: "always" | "interval";
  /** Where a collector takes traces; "": nowhere. */
  readonly otlpEndpoint: string;
  /** Backups that the node makes by itself; undefined: none. */
  readonly backups: BackupPlan | undefined;
  /** Length of the log at which a snapshot is taken; 0: only when a client asks for one. */
  readonly snapshotLogBytes: number;
  readonly insecure: boolean;
  /** --reset-default-user. It is not a setting, so that it cannot linger in a file or in the environment. */
  readonly resetsDefaultUser?: boolean;
  readonly loglevel: LogLevel;
  readonly server: Readonly<ServerSettings>;
  /** The source of each value: "--listen", "KVORUM_LISTEN", "kvorum.yaml:3" or "default". */
  readonly sources: Readonly<Record<string, string>>;
}

/** Returns the initial settings of the server. For settings that `NodeConfig` also has outside `server`, that value counts. */
export function serverSettingsOf({ server, loglevel, fsync, tls }: NodeConfig): ServerSettings {
  const tlsSettings = tls && {
    tlsCertFile: tls.files.cert,
    tlsKeyFile: tls.files.key,
    tlsCaCertFile: tls.files.ca,
    tlsAuthClients: tls.clients,
    tlsCluster: tls.cluster,
    tlsMemberNames: tls.memberNames.join(","),
  };
  return { ...server, loglevel, fsync, ...tlsSettings };
}
