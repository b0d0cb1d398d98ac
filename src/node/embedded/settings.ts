// Generated from src/settings/definitions. To update it, run: npm run build && node dist/scripts/docs.js
import type { OptionValue } from "./option-value.ts";

/** The settings of docs/reference/configuration.md, in camel case. */
export interface NodeSettings {
  /**
   * `id ID`: name of this node
   */
  readonly id?: OptionValue<"id">;
  /**
   * `listen HOST:PORT`: address for clients; port 0 selects any free port
   */
  readonly listen?: OptionValue<"listen">;
  /**
   * `unixsocket FILE`: also accept clients on this Unix domain socket, without TLS; empty: disabled
   */
  readonly unixsocket?: OptionValue<"unixSocket">;
  /**
   * `unixsocketperm OCTAL`: permissions of that socket in octal, such as 770; 0: determined by the umask
   */
  readonly unixsocketperm?: OptionValue<"unixSocketMode">;
  /**
   * `peer-listen HOST:PORT,…`: addresses for other members; empty: the client port + 10000, lowered in steps
   * of 19000 until it is under 32768
   */
  readonly peerListen?: OptionValue<"peerListen"> | readonly (string | number)[];
  /**
   * `announce HOST:PORT`: address to advertise for --listen, if others reach it at a different one; its host
   * is also advertised to members
   */
  readonly announce?: OptionValue<"announce">;
  /**
   * `peer-announce HOST:PORT`: address to advertise for --peer-listen, if members reach it at a different
   * one, such as a published container port
   */
  readonly peerAnnounce?: OptionValue<"peerAnnounce">;
  /**
   * `cluster-client-listen HOST:PORT`: address to which a sharded cluster directs Redis Cluster clients;
   * empty: with --shards, the client port + 5555
   */
  readonly clusterClientListen?: OptionValue<"clusterClientListen">;
  /**
   * `cluster-client-announce HOST:PORT`: address to advertise for --cluster-client-listen, such as a
   * published container port
   */
  readonly clusterClientAnnounce?: OptionValue<"clusterClientAnnounce">;
  /**
   * `etcd-listen HOST:PORT,…`: addresses for etcd clients, such as 127.0.0.1:2379; empty: disabled
   */
  readonly etcdListen?: OptionValue<"etcdListen"> | readonly (string | number)[];
  /**
   * `etcd-announce HOST:PORT`: address to advertise for --etcd-listen; some etcd clients connect to the
   * advertised address
   */
  readonly etcdAnnounce?: OptionValue<"etcdAnnounce">;
  /**
   * `http-listen HOST:PORT`: address for the dashboard, /metrics, /healthz and /readyz, such as
   * 127.0.0.1:8379; empty: disabled
   */
  readonly httpListen?: OptionValue<"httpListen">;
  /**
   * `http-announce HOST:PORT`: address to advertise for --http-listen; the dashboard fails over to it when
   * another member is down
   */
  readonly httpAnnounce?: OptionValue<"httpAnnounce">;
  /**
   * `metrics-listen HOST:PORT,…`: addresses for /metrics, including etcd's, and the health checks, without
   * access to keys; empty: disabled
   */
  readonly metricsListen?: OptionValue<"metricsListen"> | readonly (string | number)[];
  /**
   * `metrics-plain`: accept connections without TLS on --metrics-listen, regardless of --tls-plain
   */
  readonly metricsPlain?: OptionValue<"metricsPlain">;
  /**
   * `rest-listen HOST:PORT`: address for Redis commands over HTTP (the REST API of Upstash), such as
   * 127.0.0.1:8079; empty: disabled
   */
  readonly restListen?: OptionValue<"restListen">;
  /**
   * `sentinel-listen HOST:PORT`: address for Redis Sentinel clients, such as 127.0.0.1:26379; empty: disabled
   */
  readonly sentinelListen?: OptionValue<"sentinelListen">;
  /**
   * `sentinel-announce HOST:PORT`: address to advertise for --sentinel-listen
   */
  readonly sentinelAnnounce?: OptionValue<"sentinelAnnounce">;
  /**
   * `sentinel-name NAME`: master name by which Sentinel clients ask for the leader
   */
  readonly sentinelName?: OptionValue<"sentinelName">;
  /**
   * `sentinel-auth MODE`: whether Sentinel clients must authenticate if Redis clients must; no: anyone may
   * discover the members
   */
  readonly sentinelAuth?: OptionValue<"sentinelAuth">;
  /**
   * `data DIR`: directory for the log and snapshots; without it, they are in memory and are lost when the
   * node stops
   */
  readonly data?: OptionValue<"data">;
  /**
   * `memory`: keep all data in memory only; it is lost when the node stops
   */
  readonly memory?: OptionValue<"memory">;
  /**
   * `databases COUNT`: number of databases, at most 256; the cluster keeps the highest number that a member
   * has been started with
   */
  readonly databases?: OptionValue<"databases">;
  /**
   * `fsync MODE`: when a write is synced to disk; always: before the reply; interval: within a second (single
   * voter only)
   */
  readonly fsync?: OptionValue<"fsync">;
  /**
   * `snapshot-log-size BYTES`: take a snapshot when the log is larger than both this and the data; 0: only on
   * request
   */
  readonly snapshotLogSize?: OptionValue<"snapshotLogBytes">;
  /**
   * `log-retention SECONDS`: keep the log and snapshots for point-in-time recovery this far back; 0:
   * disabled, and retained files are deleted
   */
  readonly logRetention?: OptionValue<"logRetentionMs">;
  /**
   * `log-retention-size BYTES`: size limit of the files kept for log-retention, for each shard; 0: derived
   * from the free disk space
   */
  readonly logRetentionSize?: OptionValue<"logRetentionBytes">;
  /**
   * `backup-dir DIR`: write scheduled backups to this directory, preferably on another disk, or to
   * s3://BUCKET/FOLDER; empty: disabled
   */
  readonly backupDir?: OptionValue<"backupDirectory">;
  /**
   * `backup-interval SECONDS`: time between scheduled backups
   */
  readonly backupInterval?: OptionValue<"backupIntervalMs">;
  /**
   * `backup-log-interval SECONDS`: archive the committed log to backup-dir at this interval, for
   * point-in-time recovery; 0: disabled
   */
  readonly backupLogInterval?: OptionValue<"backupLogIntervalMs">;
  /**
   * `backup-keep COUNT`: number of this node's backups to keep; older ones are deleted
   */
  readonly backupKeep?: OptionValue<"backupsKept">;
  /**
   * `cluster ID=HOST:PEERPORT,…`: on the first start, all members of a new cluster, including this node;
   * later, their current addresses if these have changed
   */
  readonly cluster?: OptionValue<"cluster"> | readonly (string | number)[];
  /**
   * `join HOST:PORT`: on the first start, join the cluster of the node at this address as a voter
   */
  readonly join?: OptionValue<"join">;
  /**
   * `replica-of HOST:PORT`: on the first start, join the cluster of the node at this address as a learner (an
   * asynchronous read replica)
   */
  readonly replicaOf?: OptionValue<"replicaOf">;
  /**
   * `cluster-secret SECRET`: shared secret with which members authenticate each other; prefer the environment
   * variable
   */
  readonly clusterSecret?: OptionValue<"clusterSecret">;
  /**
   * `cluster-secret-previous SECRET`: the old secret, which is also accepted while cluster-secret is rotated
   * in a rolling restart
   */
  readonly clusterSecretPrevious?: OptionValue<"previousClusterSecret">;
  /**
   * `redis-mode MODE`: how a member of a cluster appears to Redis clients; cluster: as a node of a Redis
   * Cluster; standalone: as a single master
   */
  readonly redisMode?: OptionValue<"redisMode">;
  /**
   * `redirect MODE`: how a follower handles commands that need the leader; forward: send them to the leader;
   * moved: reply with the leader's address
   */
  readonly redirect?: OptionValue<"redirect">;
  /**
   * `read-mode MODE`: default read mode; linearizable: sees every acknowledged write; lease: the same,
   * without a round trip, if no clock stops; quorum: the same, without the leader; stale: reads this node's
   * data
   */
  readonly readMode?: OptionValue<"readMode">;
  /**
   * `read-quorum R`: number of voters that a read in quorum mode asks, at least a majority; 0: a majority
   */
  readonly readQuorum?: OptionValue<"readQuorum">;
  /**
   * `write-quorum W`: number of voters that must store a write before the reply, at least a majority; 0: a
   * majority
   */
  readonly writeQuorum?: OptionValue<"writeQuorum">;
  /**
   * `write-timeout MILLISECONDS`: reply UNKNOWN_OUTCOME to a write that is not known to be committed after
   * this time
   */
  readonly writeTimeout?: OptionValue<"writeTimeoutMs">;
  /**
   * `election-timeout MILLISECONDS`: start an election after one to two times this period without a leader;
   * use the same value on all members
   */
  readonly electionTimeout?: OptionValue<"electionTimeoutMs">;
  /**
   * `state-check-interval SECONDS`: minimum time between two comparisons of the members' data; large stores
   * are checked less often; 0: never
   */
  readonly stateCheckInterval?: OptionValue<"stateCheckIntervalMs">;
  /**
   * `engine-version-max VERSION`: hold the cluster at this engine version, so that an upgrade can be undone;
   * prefer the environment variable; 0: no hold
   */
  readonly engineVersionMax?: OptionValue<"engineVersionHold">;
  /**
   * `requirepass PASSWORD`: password that clients must send; prefer the environment variable
   */
  readonly requirepass?: OptionValue<"requirepass">;
  /**
   * `aclfile FILE`: file of users in Redis' format, for ACL LOAD and ACL SAVE; loaded at startup if it has
   * changed; empty: none
   */
  readonly aclfile?: OptionValue<"aclFile">;
  /**
   * `tls-cert-file FILE`: this node's certificate in PEM format; enables TLS on all ports; renewed files are
   * reloaded without a restart
   */
  readonly tlsCertFile?: OptionValue<"tlsCertFile">;
  /**
   * `tls-key-file FILE`: private key of the certificate in PEM format
   */
  readonly tlsKeyFile?: OptionValue<"tlsKeyFile">;
  /**
   * `tls-key-file-pass PASSWORD`: passphrase of encrypted private keys; prefer the environment variable
   */
  readonly tlsKeyFilePass?: OptionValue<"tlsKeyFilePass">;
  /**
   * `tls-ca-cert-file FILE`: CA certificates in PEM format for verifying clients and members
   */
  readonly tlsCaCertFile?: OptionValue<"tlsCaCertFile">;
  /**
   * `tls-auth-clients MODE`: whether TLS clients must present a certificate: no, optional or yes
   */
  readonly tlsAuthClients?: OptionValue<"tlsAuthClients">;
  /**
   * `tls-auth-clients-user MODE`: cn: a client certificate authenticates the user given by its common name;
   * off: the password is still required
   */
  readonly tlsAuthClientsUser?: OptionValue<"tlsAuthClientsUser">;
  /**
   * `tls-plain MODE`: which clients may connect without TLS when a certificate is set: yes (all), local (on
   * this machine) or no; the default acts as no while certificates are a user's only authentication
   */
  readonly tlsPlain?: OptionValue<"tlsPlain">;
  /**
   * `tls-cluster MODE`: whether members connect to each other with mutual TLS: no, optional (if the other
   * member supports it) or yes
   */
  readonly tlsCluster?: OptionValue<"tlsCluster">;
  /**
   * `tls-peer-cert-file FILE`: certificate for connections between members; empty: tls-cert-file
   */
  readonly tlsPeerCertFile?: OptionValue<"tlsPeerCertFile">;
  /**
   * `tls-peer-key-file FILE`: private key of that certificate; empty: tls-key-file
   */
  readonly tlsPeerKeyFile?: OptionValue<"tlsPeerKeyFile">;
  /**
   * `tls-peer-ca-cert-file FILE`: CA certificates for verifying members; empty: tls-ca-cert-file
   */
  readonly tlsPeerCaCertFile?: OptionValue<"tlsPeerCaCertFile">;
  /**
   * `tls-member-names NAMES`: comma-separated names (CN, DNS or IP) in members' certificates, where * matches
   * any text and @servers any server certificate; empty: the CN of this node's certificate
   */
  readonly tlsMemberNames?: OptionValue<"tlsMemberNames"> | readonly (string | number)[];
  /**
   * `insecure`: allow other machines to connect without a password
   */
  readonly insecure?: OptionValue<"insecure">;
  /**
   * `acllog-max-len COUNT`: number of entries that ACL LOG keeps
   */
  readonly acllogMaxLen?: OptionValue<"acllogMaxLen">;
  /**
   * `enable-debug-command MODE`: which clients may use the DEBUG subcommands that Redis' tests need: no,
   * local (on this machine) or yes
   */
  readonly enableDebugCommand?: OptionValue<"debugCommand">;
  /**
   * `inline-protocol NAME`: protocol of connections that send plain lines: text, redis (inline commands) or
   * auto (detected from the first lines)
   */
  readonly inlineProtocol?: OptionValue<"inlineProtocol">;
  /**
   * `maxclients COUNT`: maximum number of connections; reduced if memory or the open file limit (ulimit -n)
   * is too low
   */
  readonly maxclients?: OptionValue<"maxclients">;
  /**
   * `clients-per-address COUNT`: maximum number of connections from one address; 0: only maxclients applies
   */
  readonly clientsPerAddress?: OptionValue<"maxclientsPerAddress">;
  /**
   * `login-timeout SECONDS`: disconnect clients that have not authenticated within this time, if a password
   * is required; 0: never
   */
  readonly loginTimeout?: OptionValue<"loginMsMax">;
  /**
   * `timeout SECONDS`: disconnect clients that are idle for this time; 0: never
   */
  readonly timeout?: OptionValue<"idleMsMax">;
  /**
   * `tcp-keepalive SECONDS`: send TCP keepalive probes after this idle time (at most 32767 takes effect); 0:
   * never
   */
  readonly tcpKeepalive?: OptionValue<"tcpKeepAliveMs">;
  /**
   * `maxmemory-clients BYTES`: when all clients together use more memory than this, disconnect those that use
   * the most; bytes, or a percentage of the machine's memory; 0: no limit
   */
  readonly maxmemoryClients?: OptionValue<"maxmemoryClients">;
  /**
   * `client-output-buffer-limit LIMITS`: CLASS HARD SOFT SECONDS, repeated: disconnect a client whose unsent
   * output exceeds HARD bytes, or SOFT bytes for SECONDS; 0: no limit
   */
  readonly clientOutputBufferLimit?: OptionValue<"outputLimits"> | readonly (string | number)[];
  /**
   * `tracking-table-max-keys COUNT`: maximum number of keys remembered for CLIENT TRACKING; 0: no limit
   */
  readonly trackingTableMaxKeys?: OptionValue<"trackedKeysMax">;
  /**
   * `notify-keyspace-events CLASSES`: classes of keyspace notifications to publish, in Redis' letters, such
   * as KEA for nearly all; empty: none
   */
  readonly notifyKeyspaceEvents?: OptionValue<"notifyClasses">;
  /**
   * `maxmemory BYTES`: memory limit, such as 500mb; above it, keys are evicted according to maxmemory-policy,
   * or commands that need memory are rejected; 0: no limit; in a container, the default is half of its memory
   * limit
   */
  readonly maxmemory?: OptionValue<"maxmemoryBytes">;
  /**
   * `maxmemory-scope MODE`: what an explicit maxmemory limits: process (the data and 80 MiB for the process)
   * or data, as in Redis; a redis.conf and the flags of redis-server imply data
   */
  readonly maxmemoryScope?: OptionValue<"maxmemoryScope">;
  /**
   * `maxmemory-policy POLICY`: which keys to evict above maxmemory, as in Redis: allkeys-lru, allkeys-lfu,
   * volatile-ttl …; noeviction: none
   */
  readonly maxmemoryPolicy?: OptionValue<"maxmemoryPolicy">;
  /**
   * `maxmemory-databases LIMITS`: a limit and a policy for single databases, such as "0 0 allkeys-lru 1 512mb
   * noeviction"; a limit of 0: only maxmemory; other databases follow maxmemory-policy
   */
  readonly maxmemoryDatabases?: OptionValue<"maxmemoryDatabases"> | readonly (string | number)[];
  /**
   * `maxmemory-samples COUNT`: number of keys sampled for each evicted key
   */
  readonly maxmemorySamples?: OptionValue<"maxmemorySamples">;
  /**
   * `lfu-log-factor FACTOR`: the higher this factor, the more accesses it takes to increment the LFU counter
   * of a key
   */
  readonly lfuLogFactor?: OptionValue<"lfuLogFactor">;
  /**
   * `lfu-decay-time MINUTES`: idle time after which the LFU counter of a key is decremented; 0: never
   */
  readonly lfuDecayTime?: OptionValue<"lfuDecayMinutes">;
  /**
   * `cache BYTES`: run as a cache of this size: shorthand for memory, maxmemory and the policy allkeys-lru;
   * 0: disabled
   */
  readonly cache?: OptionValue<"cacheBytes">;
  /**
   * `container-memory BYTES`: memory that the whole process may use, which determines the default maxmemory
   * and the size of buffers; 0: the cgroup's limit
   */
  readonly containerMemory?: OptionValue<"containerBytes">;
  /**
   * `history-size BYTES`: memory for earlier values of keys, which watches and etcd clients read; only
   * databases that they have used keep a history
   */
  readonly historySize?: OptionValue<"historyBytesMax">;
  /**
   * `history-age SECONDS`: discard earlier values of keys after this time; 0: only when they exceed
   * history-size
   */
  readonly historyAge?: OptionValue<"historyMsMax">;
  /**
   * `history-revisions COUNT`: discard earlier values of keys after this many revisions, but not within a
   * minute; 0: no limit
   */
  readonly historyRevisions?: OptionValue<"historyRevisionsMax">;
  /**
   * `etcd-database INDEX`: database for the keys of etcd clients; unless it is 0, FLUSHALL, SWAPDB, eviction
   * and maxmemory do not affect it
   */
  readonly etcdDatabase?: OptionValue<"etcdDatabase">;
  /**
   * `etcd-quota BYTES`: memory limit for the keys and leases of etcd clients, in addition to maxmemory,
   * unless etcd-database is 0; 0: no limit
   */
  readonly etcdQuota?: OptionValue<"etcdQuotaBytes">;
  /**
   * `etcd-max-request-bytes BYTES`: maximum size of a write request of an etcd client
   */
  readonly etcdMaxRequestBytes?: OptionValue<"etcdRequestBytesMax">;
  /**
   * `etcd-max-txn-ops COUNT`: maximum number of operations in each list of an etcd transaction
   */
  readonly etcdMaxTxnOps?: OptionValue<"etcdOperationsMax">;
  /**
   * `etcd-progress-interval MILLISECONDS`: interval of progress notifications for idle etcd watches that
   * request them
   */
  readonly etcdProgressInterval?: OptionValue<"etcdProgressIntervalMs">;
  /**
   * `slowlog-log-slower-than MICROSECONDS`: record commands that take at least this long in SLOWLOG; -1: none
   */
  readonly slowlogLogSlowerThan?: OptionValue<"slowlogMicros">;
  /**
   * `slowlog-max-len COUNT`: number of entries that SLOWLOG keeps
   */
  readonly slowlogMaxLen?: OptionValue<"slowlogEntries">;
  /**
   * `commandlog-request-larger-than BYTES`: record commands whose request has at least this size in
   * COMMANDLOG; -1: none
   */
  readonly commandlogRequestLargerThan?: OptionValue<"largeRequestBytes">;
  /**
   * `commandlog-large-request-max-len COUNT`: number of large requests that COMMANDLOG keeps
   */
  readonly commandlogLargeRequestMaxLen?: OptionValue<"largeRequestEntries">;
  /**
   * `commandlog-reply-larger-than BYTES`: record commands whose reply has at least this size in COMMANDLOG;
   * -1: none
   */
  readonly commandlogReplyLargerThan?: OptionValue<"largeReplyBytes">;
  /**
   * `commandlog-large-reply-max-len COUNT`: number of large replies that COMMANDLOG keeps
   */
  readonly commandlogLargeReplyMaxLen?: OptionValue<"largeReplyEntries">;
  /**
   * `latency-tracking MODE`: record a latency histogram for each command, for INFO latencystats, LATENCY
   * HISTOGRAM and /metrics
   */
  readonly latencyTracking?: OptionValue<"tracksLatency">;
  /**
   * `latency-tracking-info-percentiles LIST`: percentiles that INFO latencystats reports, separated by spaces
   */
  readonly latencyTrackingInfoPercentiles?: OptionValue<"latencyPercentiles"> | readonly (string | number)[];
  /**
   * `latency-monitor-threshold MILLISECONDS`: record events that take at least this long in LATENCY; 0: none
   */
  readonly latencyMonitorThreshold?: OptionValue<"latencyThresholdMs">;
  /**
   * `otlp-endpoint URL`: send traces of writes to this OpenTelemetry collector (OTLP over HTTP); empty:
   * disabled
   */
  readonly otlpEndpoint?: OptionValue<"otlpEndpoint">;
  /**
   * `loglevel LEVEL`: log level: error, info, debug or silent
   */
  readonly loglevel?: OptionValue<"loglevel">;
}

/** The settings that the members of a cluster cannot share. */
export type SingleNodeOption =
  | "id"
  | "announce"
  | "peerAnnounce"
  | "clusterClientAnnounce"
  | "etcdAnnounce"
  | "httpAnnounce"
  | "sentinelAnnounce"
  | "cluster"
  | "join"
  | "replicaOf";
