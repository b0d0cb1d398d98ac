import { type Rules, refused, unapplied, unless, unneeded } from "./directive.ts";

const off = /^(?:false|0|off|)$/;

/** The options of etcd 3.4 to 3.6 that are not translated to a setting, without the prefix "experimental-". */
export const etcdRules: Rules = [
  ["config-file", refused("name the file with --config or KVORUM_CONFIG")],
  [
    "force-new-cluster",
    unless(off, refused("stop the node, and run `kvorum recover` on its data directory")),
  ],
  [
    "discovery discovery-srv discovery-token discovery-endpoints",
    unless(
      off,
      refused(
        "kvorum has no discovery service; list the members with --initial-cluster, or name one with --join",
      ),
    ),
  ],
  [
    "proxy",
    unless(
      off,
      refused(
        "kvorum has no proxy mode; every member forwards requests, and --replica-of adds one that does not vote",
      ),
    ),
  ],
  ["discovery-* proxy-*", unneeded("kvorum has no discovery service or proxy mode")],
  [
    "auto-tls peer-auto-tls",
    unless(off, refused("create certificates with `kvorum cert`, and set --tls-cert-file")),
  ],
  [
    "client-crl-file peer-crl-file",
    unless(
      off,
      refused(
        "kvorum does not read revocation lists; disable the certificate's user with ACL SETUSER, or replace --tls-ca-cert-file",
      ),
    ),
  ],
  [
    "client-cert-allowed-hostname",
    unless(
      off,
      refused(
        "create a user for each allowed certificate name, and disable the user default (see --aclfile)",
      ),
    ),
  ],
  [
    "client-cert-file client-key-file peer-client-cert-file peer-client-key-file",
    unapplied(
      "members connect to each other with their peer certificate, which must allow client authentication",
    ),
  ],
  ["cipher-suites", unless(off, unapplied("select the ciphers with NODE_OPTIONS=--tls-cipher-list=…"))],
  ["tls-min-version", unless(/^(?:tls1\.2|)$/, unapplied("set NODE_OPTIONS=--tls-min-v1.3"))],
  ["tls-max-version", unless(/^(?:tls1\.3|)$/, unapplied("set NODE_OPTIONS=--tls-max-v1.2"))],
  [
    "cors host-whitelist",
    unless(
      /^\*?$/,
      unapplied("kvorum has no list of allowed origins or hosts; protect it with --requirepass"),
    ),
  ],
  ["enable-v2 enable-v2v3", unless(off, unapplied("kvorum serves only the v3 API"))],
  ["wal-dir", unless(off, unapplied("the log is always in the directory of --data"))],
  ["unsafe-no-fsync", unless(off, unapplied("use --fsync interval or --memory"))],
  [
    "enable-distributed-tracing",
    unless(off, unapplied("set --otlp-endpoint to the HTTP address of the collector")),
  ],
  [
    "enable-grpc-gateway",
    unless(
      /^(?:true|1)$/,
      unapplied("the JSON gateway is always enabled, with the same authentication as gRPC"),
    ),
  ],
  ["enable-pprof", unless(off, unapplied("there is no /debug/pprof; profile the node with node --cpu-prof"))],
  [
    "auth-token",
    unless(/^simple$/, unapplied("kvorum signs its own tokens, which are valid until the password changes")),
  ],
  ["auth-token-ttl", unapplied("a token is valid until its user's password changes")],
  [
    "log-output log-outputs",
    unless(
      /^(?:(?:default|stderr|stdout|systemd\/journal),?)*$/,
      unapplied("kvorum logs to standard error; redirect it to the file"),
    ),
  ],
  [
    "initial-cluster-token",
    unneeded("a new cluster gets a random ID, and --cluster-secret keeps other nodes out"),
  ],
  ["heartbeat-interval", unneeded("the interval is a tenth of --election-timeout")],
  [
    `snapshot-count snapshot-catchup-entries max-snapshots max-wals backend-* bootstrap-defrag-threshold-megabytes
    compaction-* memory-mlock txn-mode-write-with-shared-buffer stop-grpc-service-on-defrag v2-deprecation`,
    unneeded("kvorum has its own storage engine (see --snapshot-log-size and --history-size)"),
  ],
  [
    "initial-corrupt-check corrupt-check-time compact-hash-check-*",
    unneeded("members compare their data automatically (see --state-check-interval)"),
  ],
  [
    "logger log-format log-package-levels enable-log-rotation log-rotation-config-json warning-*",
    unneeded("kvorum logs to standard error (see --loglevel and --slowlog-log-slower-than)"),
  ],
  [
    "metrics distributed-tracing-*",
    unneeded("metrics are always at /metrics (see --http-listen and --otlp-endpoint)"),
  ],
  [
    `bcrypt-cost self-signed-cert-validity peer-skip-client-san-verification
    skip-client-san-verification`,
    unneeded("kvorum has its own tokens, password hashes and member verification"),
  ],
  [
    `pre-vote strict-reconfig-check initial-election-tick-advance max-learners max-concurrent-streams grpc-keepalive-*
    socket-reuse-* raft-read-timeout raft-write-timeout enable-lease-checkpoint*
    downgrade-check-time wait-cluster-ready-timeout set-member-localaddr feature-gates`,
    unneeded("kvorum does not make this configurable"),
  ],
];
