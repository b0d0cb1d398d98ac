import assert from "node:assert/strict";
import { test } from "node:test";
import { configure } from "../support/settings.ts";

const member = {
  name: "a",
  "data-dir": "/d",
  "listen-client-urls": "https://10.0.0.1:2379",
  "advertise-client-urls": "https://a.example:2379/",
  "listen-peer-urls": "https://0.0.0.0:2380",
  "initial-advertise-peer-urls": "https://10.0.0.1:2380",
  "initial-cluster": "a=https://10.0.0.1:2380,b=https://10.0.0.2:2380",
  "initial-cluster-state": "new",
  "auto-compaction-retention": "2",
  "log-level": "fatal",
  "snapshot-count": "5",
};
const tls = { "cert-file": "/c", "key-file": "/k", "trusted-ca-file": "/ca", "client-cert-auth": "true" };

test("flags, variables and YAML give the same settings", async () => {
  const peerTls = Object.entries(tls).map(([name, value]) => [`peer-${name}`, value] as const);
  const flat = [...Object.entries({ ...member, ...tls, "peer-cert-allowed-cn": "x,y" }), ...peerTls];
  const yaml = {
    ...member,
    "wal-dir": null,
    debug: null,
    "client-transport-security": tls,
    "peer-transport-security": { ...tls, "allowed-cn": ["x", "y"] },
  };
  for (const sources of [
    { foreign: flat.map(([name, value]) => `--${name}=${value}`).join(" ") },
    { foreign: flat.map(([name, value]) => (value === "true" ? `-${name}` : `-${name} ${value}`)).join(" ") },
    {
      environment: Object.fromEntries(
        flat.map(([name, value]) => [`ETCD_${name.toUpperCase().replaceAll("-", "_")}`, value]),
      ),
    },
    { files: { main: JSON.stringify(yaml) } },
  ]) {
    const { changed, errors, warnings, notes } = await configure(sources);
    assert.deepEqual([errors, warnings], ["", ""]);
    assert.match(notes, /snapshot.count.*: not needed/i);
    assert.deepEqual(changed, {
      id: "a",
      data: "/d",
      "etcd-listen": "10.0.0.1:2379",
      "etcd-announce": "a.example:2379",
      "peer-listen": "0.0.0.0:2380",
      "peer-announce": "10.0.0.1:2380",
      cluster: "a=10.0.0.1:2380,b=10.0.0.2:2380",
      "history-age": 7200,
      loglevel: "error",
      "tls-cert-file": "/c",
      "tls-key-file": "/k",
      "tls-ca-cert-file": "/ca",
      "tls-auth-clients": "yes",
      "tls-plain": "no",
      "tls-cluster": "yes",
      "tls-member-names": "x,y",
    });
  }
});

test("etcd's options open its default port, and members on one machine do not share a Redis port", async () => {
  assert.deepEqual((await configure({ foreign: "--name a" })).changed, {
    id: "a",
    "history-age": 0,
    "etcd-listen": "127.0.0.1:2379",
  });
  assert.deepEqual((await configure({ foreign: "--data-dir /d" })).changed, { data: "/d" });
  const foreign = "--listen-client-urls http://localhost:12379";
  assert.deepEqual((await configure({ foreign })).changed, {
    "etcd-listen": "127.0.0.1:12379",
    listen: "127.0.0.1:0",
    "history-age": 0,
  });
  assert.equal(
    (await configure({ foreign, files: { main: "bind 127.0.0.2" } })).changed.listen,
    "127.0.0.2:6379",
  );
});

test("a list of URLs begins with its widest address, and omits those that a wildcard covers", async () => {
  for (const [urls, expected] of [
    ["http://localhost:1,http://10.0.0.1:1,http://127.0.0.1:1", "10.0.0.1:1,127.0.0.1:1"],
    [
      "http://127.0.0.1:1,http://0.0.0.0:1,http://[::1]:1,http://127.0.0.1:2",
      "0.0.0.0:1,[::1]:1,127.0.0.1:2",
    ],
    ["http://0.0.0.0:1,http://[::]:1", "[::]:1"],
    ["http://127.0.0.1:1 --listen-client-http-urls http://10.0.0.1:2", "10.0.0.1:2,127.0.0.1:1"],
  ]) {
    const { changed, errors } = await configure({ foreign: `--listen-client-urls ${urls}` });
    assert.equal(changed["etcd-listen"], expected);
    assert.match(errors, /can be reached from other machines/);
  }
});

test("the retention of the mode revision is a number of revisions", async () => {
  const { changed, warnings } = await configure({
    foreign: "--auto-compaction-mode revision --auto-compaction-retention 5",
  });
  assert.deepEqual([warnings, changed["history-revisions"], changed["history-age"]], ["", 5, 0]);
});

test("client certificates do not protect an http URL", async () => {
  const foreign = "--cert-file /c --key-file /k --trusted-ca-file /a --listen-client-urls https://10.0.0.1:1";
  assert.equal((await configure({ foreign: `${foreign},http://127.0.0.1:1` })).errors, "");
  assert.match(
    (await configure({ foreign: `${foreign},http://10.0.0.2:1` })).errors,
    /10.0.0.2 can be reached/,
  );
});

test("etcd's YAML has socket options, durations in nanoseconds, and a negative quota for none", async () => {
  const main =
    "socket-options: { reuse-port: true }\nwatch-progress-notify-interval: 5000000000\nquota-backend-bytes: -1";
  const { changed, errors, warnings } = await configure({ files: { main } });
  assert.deepEqual(
    [errors, warnings, changed["etcd-progress-interval"], changed["etcd-quota"]],
    ["", "", 5000, 0],
  );
});

test("an option that is not applied is reported with its counterpart", async () => {
  for (const [foreign, kind, text] of [
    [
      "--advertise-client-urls http://10.0.0.1:1,http://10.0.0.2:1",
      "warnings",
      /10.0.0.1:1 is used without 10.0.0.2:1/,
    ],
    ["--quota-backend-bytes 1000", "warnings", /--etcd-database/],
    ["--auto-compaction-mode revision --auto-compaction-retention 5h", "warnings", /revision with a number/],
    ["--max-txn-ops 1000000", "warnings", /lowered to 65536/],
    ["--auth-token-ttl 60", "warnings", /password changes/],
    ["--log-outputs /var/log/etcd", "warnings", /redirect/],
    ["--cert-file /c --key-file /k --peer-cert-file /p", "errors", /set both or neither/],
    ["--experimental-initial-corrupt-check", "notes", /--state-check-interval/],
    ["--force-new-cluster=false", "notes", /not needed/],
    ["--force-new-cluster", "errors", /kvorum recover/],
    ["--initial-cluster-state existing", "errors", /--join/],
    ["--discovery-srv example.org", "errors", /--initial-cluster/],
    ["--auto-tls", "errors", /kvorum cert/],
    ["--client-crl-file /r", "errors", /revocation/],
    ["--listen-client-urls https://127.0.0.1:1", "errors", /https needs a certificate/],
    ["--listen-client-urls unix://a:1", "errors", /expected URLs .* --etcd-listen/],
    ["--initial-cluster a=http://127.0.0.1:2380", "notes", /^id: set to a/m],
    ["--initial-cluster a=http://127.0.0.1:1,b=http://127.0.0.1:2", "errors", /--name/],
    ["--name", "errors", /its value is missing/],
  ] as const) {
    const outcome = await configure({ foreign, flags: { requirepass: "x", "cluster-secret": "x" } });
    assert.match(outcome[kind], text, foreign);
    if (kind !== "errors") assert.equal(outcome.errors, "", foreign);
  }
  const { errors } = await configure({ files: { main: "peer-transport-security:\n  nonsense: 1" } });
  assert.equal(errors, "peer-nonsense (main:1): there is no such option in etcd or kvorum");
});

test("ETCD_… variables do not change a node that is configured in kvorum's terms", async () => {
  const environment = { ETCD_DATA_DIR: "/etcd", ETCD_SERVICE_HOST: "10.0.0.1", ETCD_VERSION: "3" };
  const alone = await configure({ environment });
  assert.deepEqual(alone.changed, {});
  assert.match(alone.warnings, /ETCD_LISTEN_CLIENT_URLS is not set: ETCD_DATA_DIR \(use KVORUM_DATA\)$/);
  const withUrls = { ...environment, ETCD_LISTEN_CLIENT_URLS: "http://127.0.0.1:2379" };
  const own = await configure({ environment: withUrls, flags: { "etcd-listen": "1" } });
  assert.deepEqual(own.changed, { "etcd-listen": "127.0.0.1:1" });
  assert.match(own.warnings, /because etcd-listen is set by --etcd-listen/);
  const stored = await configure({ environment: withUrls, files: { main: "data: /own" } });
  assert.deepEqual(stored.changed, { data: "/own" });
  assert.match(stored.warnings, /because data is set by main:1/);
  const applied = await configure({ environment: withUrls });
  assert.deepEqual(
    [applied.changed.data, applied.warnings],
    ["/etcd", "ignored variables that are not options of etcd: ETCD_VERSION"],
  );
});

test("as in etcd, a list of members may have empty items, and a list of URLs may not", async () => {
  const list = "a=http://127.0.0.1:2380,b=http://127.0.0.2:2380";
  for (const sources of [
    { foreign: `--name a --initial-cluster ${list},` },
    { foreign: "--name a", environment: { ETCD_INITIAL_CLUSTER: `,${list},,` } },
    { files: { main: `name: a\ninitial-cluster: >\n  ${list},\n` } },
  ]) {
    const { changed, errors } = await configure(sources);
    assert.deepEqual([changed.cluster, errors], [list.replaceAll("http://", ""), ""]);
  }
  const own = await configure({ flags: { cluster: "n1=127.0.0.1:16379,n2=127.0.0.2:16379," } });
  assert.deepEqual([[...own.config!.place.listed.keys()], own.errors], [["n1", "n2"], ""]);
  for (const [sources, error] of [
    [{ flags: { cluster: "," } }, /expected ID=HOST:PORT/],
    [{ foreign: "--initial-cluster ," }, /expected URLs/],
    [{ foreign: "--listen-client-urls http://127.0.0.1:2379," }, /expected URLs/],
    [
      { foreign: "--initial-cluster a=http://127.0.0.1:2380, --initial-cluster-state existing" },
      /list the other members/,
    ],
  ] as const)
    assert.match((await configure(sources)).errors, error);
});
