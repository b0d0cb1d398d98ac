import { limits } from "../../base/limits.ts";
import { type Rules, refused, sameBehavior, unapplied, unless, unneeded } from "./directive.ts";

const scriptMsDefault = limits.transactionWorkMax / 1e6;
const argumentLimit = `the limit of an argument is fixed at ${limits.valueBytesMax / 2 ** 20} MiB`;
const internals = unneeded("kvorum does not have this part of Redis' implementation");

/** The directives of Redis 6 to 8 and Valkey 8 and 9 that are not translated to a setting. */
export const redisRules: Rules = [
  [
    "replicaof slaveof",
    unless(
      /^no one$/,
      refused(
        "kvorum cannot replicate from Redis; copy the data with `kvorum import`, or use replica-of to follow a kvorum node",
      ),
    ),
  ],
  [
    "sentinel",
    refused("kvorum needs no Sentinel processes; set sentinel-listen and sentinel-name on its members"),
  ],
  [
    "min-replicas-to-write min-slaves-to-write",
    (value) =>
      value === "0"
        ? sameBehavior
        : unapplied("a write always needs a majority of the voters; write-quorum raises that number"),
  ],
  [
    "acl-pubsub-default",
    unless(
      /^resetchannels$/,
      unapplied("new users have no channels; add the rule allchannels to each user that needs them"),
    ),
  ],
  [
    "busy-reply-threshold lua-time-limit",
    (value) =>
      Number(value) === scriptMsDefault
        ? sameBehavior
        : unapplied("the limit is stored in the cluster; set it once with CONFIG SET busy-reply-threshold"),
  ],
  [
    "loadmodule",
    (value) => {
      if (/(?:rejson|libjson)\.(?:so|dylib)\b/.test(value)) return unneeded("the JSON commands are built in");
      if (/(?:redisearch|libsearch)\.(?:so|dylib)\b/.test(value))
        return unapplied("the main search commands are built in, but others such as FT.HYBRID are unknown");
      if (/redisbloom\.(?:so|dylib)\b/.test(value))
        return unapplied("Bloom filters are built in, but the other probabilistic types are unknown");
      return unapplied("kvorum cannot load modules, so the commands of this one are unknown to it");
    },
  ],
  ["enable-module-command search-* ts-* bf-* cf-* vset-* *[.]*", unneeded("kvorum cannot load modules")],
  ["tls-ca-cert-dir", refused("concatenate the certificates into one file, and set tls-ca-cert-file")],
  [
    "tls-client-cert-file tls-client-key-file tls-client-key-file-pass",
    unapplied("members connect to each other with tls-cert-file and tls-key-file"),
  ],
  [
    "tls-protocols",
    (value) =>
      value.includes("tlsv1.2")
        ? unneeded("kvorum accepts TLS 1.2 and 1.3")
        : unapplied("kvorum accepts TLS 1.2 and 1.3; to require 1.3, set NODE_OPTIONS=--tls-min-v1.3"),
  ],
  ["tls-ciphers tls-ciphersuites", unapplied("select the ciphers with NODE_OPTIONS=--tls-cipher-list=…")],
  [
    "tls-dh-params-file tls-prefer-server-ciphers tls-session-* tls-auto-reload-interval",
    unneeded("Node.js manages TLS sessions, and changed certificates are reloaded automatically"),
  ],
  ["rdma-*", unapplied("kvorum has no RDMA transport; clients connect to listen")],
  [
    "unixsocketgroup",
    unapplied("the socket belongs to the group of the process; unixsocketperm sets its permissions"),
  ],
  [
    "cluster-port cluster-announce-bus-port",
    unless(/^0$/, unapplied("set the address for other members with peer-listen and peer-announce")),
  ],
  ["cluster-node-timeout", unneeded("a failed leader is replaced after election-timeout")],
  [
    "masterauth masteruser primaryauth primaryuser",
    unneeded("members authenticate each other with cluster-secret"),
  ],
  [
    `save dbfilename appendfilename appenddirname rdb* aof-* aof_* auto-aof-* no-appendfsync-on-rewrite
    stop-writes-on-bgsave-error sanitize-dump-payload key-load-delay loading-process-events-interval-bytes`,
    unneeded("kvorum writes its own log and snapshots (see fsync, snapshot-log-size and backup-dir)"),
  ],
  [
    "replica-priority slave-priority",
    (value) =>
      value === "0"
        ? unapplied("every voter can become the leader; a node that is started with replica-of cannot")
        : unneeded("the members elect their leader"),
  ],
  [
    `repl-* slave-* dual-channel-replication-enabled propagation-error-behavior min-replicas-max-lag
    min-slaves-max-lag replica-serve-stale-data replica-read-only replica-announced
    replica-ignore-* replica-lazy-flush replica-full-sync-buffer-limit shutdown-timeout shutdown-on-sig*
    import-mode availability-zone`,
    unneeded("members replicate with Raft (see cluster, replica-of and read-mode)"),
  ],
  [
    `cluster-config-* cluster-allow-* cluster-replica-* cluster-slave-* cluster-slot-* cluster-migration-barrier
    cluster-require-full-coverage cluster-link-sendbuf-limit cluster-preferred-endpoint-type cluster-ping-interval
    cluster-announce-human-nodename cluster-blacklist-ttl cluster-manual-failover-timeout
    cluster-message-gossip-perc cluster-compatibility-sample-ratio slot-migration-*`,
    unneeded("each shard manages its slots and failover with Raft (see cluster and shards)"),
  ],
  ["cluster-announce-client-*", unapplied("set the address that clients are told with announce")],
  [
    "supervised",
    unless(/^no$/, unapplied("kvorum sends no readiness notification; use Type=simple in a systemd unit")),
  ],
  [
    "daemonize pidfile set-proc-title proc-title-template always-show-logo",
    unneeded("kvorum runs in the foreground, under systemd or another supervisor"),
  ],
  [
    "logfile syslog-* log-format log-timestamp-format crash-* hide-user-data-from-log ignore-warnings",
    unneeded("kvorum logs to standard error (see loglevel)"),
  ],
  [
    "oom-score-adj oom-score-adj-values disable-thp *cpulist socket-mark-id bind-source-addr tcp-backlog mptcp",
    unneeded("kvorum leaves this to the operating system and the supervisor"),
  ],
  [
    "proto-max-bulk-len",
    (value) => (/^(?:512mb|536870912)$/.test(value) ? unneeded(argumentLimit) : unapplied(argumentLimit)),
  ],
  ["client-query-buffer-limit slowlog-entry-max-* max-new-*", unneeded("kvorum has a fixed value for this")],
  [
    "lua-enable-deprecated-api lua-enable-insecure-api",
    unless(/^no$/, unapplied("the functions that scripts may use are not configurable")),
  ],
  [
    `hz dynamic-hz activerehashing activedefrag active-* jemalloc-* lazyfree-* lazyexpire-* io-threads* min-io-threads-*
    events-per-io-thread prefetch-* lookahead min-string-size-* list-compress-depth list-max-ziplist-entries
    list-max-ziplist-value maxmemory-eviction-tenacity array-* locale-collate hash-seed dict-resizing
    key-memory-histograms enable-protected-configs enable-debug-assert debug-context extended-redis-compatibility
    lua-replicate-commands watchdog-period use-exit-on-panic gopher-enabled`,
    internals,
  ],
];
