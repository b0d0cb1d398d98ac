import assert from "node:assert/strict";
import { test } from "node:test";
import { configure, type Outcome, type Sources } from "../support/settings.ts";

function conf(main: string, more: Sources = {}): Promise<Outcome> {
  return configure({ ...more, files: { ...more.files, main: main.replaceAll("; ", "\n") } });
}

test("quotes, units, aliases and repeated directives work as in Redis", async () => {
  const { changed, config, notes, errors } = await conf(
    `port 1; PORT 7000; maxmemory 1GB; requirepass "a \\"b\\" \\xc3\\xbc#"; notify-keyspace-events ''; hash-max-ziplist-entries 7
    client-output-buffer-limit normal 1k 0 0; client-output-buffer-limit replica 1kb 2 3; etcd-listen 2379`,
  );
  assert.equal(errors, "");
  assert.deepEqual(
    [changed.listen, changed.maxmemory, changed["etcd-listen"]],
    ["127.0.0.1:7000", 2 ** 30, "127.0.0.1:2379"],
  );
  assert.deepEqual([config?.server.requirepass, config?.server.hashEntries], ['a "b" ü#', 7]);
  assert.match(String(changed["client-output-buffer-limit"]), /^normal 1000 0 0 slave 1024 2 3 pubsub [1-9]/);
  assert.match(notes, /^port \(main:1\): overridden by main:2$/m);
});

test("includes are read in place and in alphabetical order, and paths follow dir", async () => {
  const files = {
    "conf.d/b.conf": "timeout 2",
    "conf.d/a.conf": "timeout 1\nmaxclients 5\ntcp-keepalive 5",
    "conf.d/.a.conf": "nonsense 1",
    "data/users.acl": "user a on",
  };
  const { changed } = await conf(
    "maxclients 4; include conf.d/*.conf; tcp-keepalive 6; aclfile users.acl; dir $DIR/data",
    { files },
  );
  assert.deepEqual(changed, {
    timeout: 2,
    maxclients: 5,
    "tcp-keepalive": 6,
    data: "data",
    aclfile: "data/users.acl",
  });
  assert.equal((await conf("include none")).errors, "include (main:1): there is no file none");
  assert.equal((await conf("include none/*")).warnings, "include (main:1): no file matches none/*");
  assert.equal(
    (await conf("include b", { files: { b: "include main" } })).errors,
    "include (b:1): main includes itself",
  );
});

test("a directive that is not applied is reported, and no message shows a password", async () => {
  for (const [main, kind, text] of [
    ["daemonize yes; pidfile /p", "notes", /^daemonize, pidfile: not needed; kvorum runs in the foreground/m],
    ["appendfsync no", "notes", /^appendfsync: not needed/m],
    ["masterauth Zq9", "notes", /^masterauth: not needed; .*cluster-secret/m],
    ["loadmodule /usr/lib/redis/modules/rejson.so", "notes", /^loadmodule: not needed; the JSON commands/m],
    ["loadmodule /rejson/redisearch.so", "warnings", /^loadmodule \(main:1\) is not applied/],
    ["loadmodule a.so x", "warnings", /^loadmodule \(main:1\) is not applied/],
    ["protected-mode no", "warnings", /^bind: not set/],
    ["port 1; tls-cert-file /c; tls-key-file /k", "warnings", /choose with tls-plain/],
    ["slave-priority 0", "warnings", /every voter can become the leader/],
    ["proto-max-bulk-len 1gb", "warnings", /argument is fixed at 64 MiB/],
    ["stream-node-max-entries 0", "warnings", /not applied.* between 1 and 100/],
    ["databases 1000", "warnings", /^databases \(main:1\) is lowered to 256/],
    ["slowlog-max-len 1000000", "warnings", /lowered to 100000,/],
    ["notify-keyspace-events KEAS", "warnings", /no subkey notifications/],
    ["acl-pubsub-default allchannels", "warnings", /add the rule allchannels/],
    ["timeout 31536000", "notes", /--inline-protocol redis/],
    ["lua-time-limit 1", "warnings", /CONFIG SET busy-reply-threshold/],
    ["replicaof a 1", "errors", /^replicaof \(main:1\): .*kvorum import.*replica-of/],
    ["rename-command CONFIG Zq9; rename-command KEYS Zq9", "errors", /main:2.*that of another command/],
    ['rename-command KEYS "a b"', "errors", /contains whitespace/],
    ["rename-command Zq9 a", "errors", /no such command/],
    ["rename-command KEYS", "errors", /expected a command and its new name/],
    ["cluster-enabled yes", "errors", /list the members with cluster/],
    ["port 0", "errors", /cannot be disabled/],
    ["port x", "errors", /^port \(main:1\): expected a whole number/],
    ["appendonly maybe", "errors", /expected yes or no/],
    ["maxmemroy 1", "errors", /did you mean maxmemory\?/],
    ["cluster-secrt Zq9", "errors", /did you mean cluster-secret\?/],
    ["requirepass Zq9 Zq9", "errors", /it has 2 arguments; put a value with spaces in quotes/],
    ["timeout 1 # one", "errors", /put the comment on a line of its own/],
    ['requirepass "Zq9', "errors", /^main:1: a quote is not closed/],
    ["user a on >Zq9 Zq9", "errors", /^main:1: error in rule 3: Syntax error$/],
    ["user a +nonsense", "errors", /^main:1: error in rule 1 \(\+nonsense\): Unknown command/],
    ["user a; user a", "errors", /^main:2: this user is already defined at main:1$/],
    ["user a; aclfile $DIR/dump.rdb", "errors", /also defined by aclfile/],
    ["requirepass Zq9; user default on nopass", "errors", /would disable requirepass/],
  ] as const) {
    const outcome = await conf(main, { files: { "dump.rdb": "" } });
    assert.match(outcome[kind], text, main);
    if (kind !== "errors") assert.equal(outcome.errors, "", main);
    assert.doesNotMatch(outcome.errors + outcome.warnings + outcome.notes, /Zq9/);
  }
});

test("port and bind each replace their half of listen, by the usual precedence", async () => {
  const listenOf = async (main: string, more: Sources): Promise<unknown> =>
    (await conf(main, more)).changed.listen;
  assert.equal(await listenOf("bind 127.0.0.2; port 1", { foreign: "--port 2" }), "127.0.0.2:2");
  assert.equal(await listenOf("listen: 127.0.0.3:1", { foreign: "--port=2" }), "127.0.0.3:2");
  assert.equal(await listenOf("port 1", { foreign: "--bind -::1 127.0.0.4 --daemonize no" }), "127.0.0.4:1");
  const { config, notes } = await conf("bind * -::*; port 1", {
    environment: { KVORUM_LISTEN: "127.0.0.1:2" },
  });
  assert.deepEqual([config?.host, config?.port, config?.server.bind], ["127.0.0.1", 2, "127.0.0.1"]);
  assert.match(notes, /^port \(main:2\), bind \(main:1\): overridden by KVORUM_LISTEN$/m);
});

test("a bind address that other machines can reach needs authentication, and exposes no peer port", async () => {
  for (const main of ["bind 127.0.0.1 -10.0.0.1", "bind *; user a on >x", "bind *; user default on nopass"])
    assert.match(
      (await conf(main)).errors,
      /^listen \(main:1\): .* can be reached from other machines/,
      main,
    );
  for (const protection of ["requirepass x", "user default off", "user default on >x", "protected-mode no"]) {
    const { errors, config } = await conf(`bind 127.0.0.1 10.0.0.1; ${protection}`);
    assert.deepEqual([errors, config?.host, config?.peerListen.host], ["", "10.0.0.1", "127.0.0.1"]);
  }
  const { errors } = await conf("bind 10.0.0.1; protected-mode no; requirepass x; join 10.0.0.2:1");
  assert.match(errors, /^peer-listen .* set KVORUM_CLUSTER_SECRET/);
});

test("persistence follows Redis, and gives way to memory and to a cluster", async () => {
  const main = "dir /d; appendonly yes; appendfsync everysec";
  const cluster = "n1=127.0.0.1:1,n2=127.0.0.1:2";
  for (const [text, flags, expected] of [
    [main, {}, { data: "/d", fsync: "interval" }],
    [main, { memory: true }, { memory: true }],
    [main, { cluster }, { data: "/d", cluster }],
    ["dir ./; id a", {}, { data: "kvorum-data/a", id: "a" }],
    ['dir /d; save ""', {}, { memory: true }],
    ['save ""; save 60 1', {}, {}],
    ['save ""; appendonly yes', {}, {}],
    ['save ""', { data: "/e" }, { data: "/e" }],
  ] as const) {
    const { changed, errors } = await conf(text, { flags });
    assert.deepEqual([changed, errors], [expected, ""], text);
  }
});

test("a directory with a node's data is used even if persistence is off", async () => {
  const { changed } = await conf('dir $DIR/d; save ""', { files: { "d/identity.json": "" } });
  assert.deepEqual(changed, { data: "d" });
});

test("tls-port keeps Redis' requirements for clients", async () => {
  const files = "tls-cert-file /c; tls-key-file /k; tls-ca-cert-file /a";
  const { config, errors } = await conf(
    `port 0; tls-port 7000; tls-replication yes; tls-cluster no; ${files}`,
  );
  assert.deepEqual(
    [errors, config?.port, config?.tls?.clients, config?.tls?.plain, config?.tls?.cluster],
    ["", 7000, "yes", "no", "yes"],
  );
  assert.match((await conf(`port 1; tls-port 2; ${files}`)).errors, /share one port/);
  assert.match((await conf("tls-port 2")).errors, /no TLS without tls-cert-file/);
  assert.equal((await conf("tls-port 0; tls-cluster no; tls-auth-clients no")).errors, "");
});

test("the announced host and port become one address", async () => {
  assert.equal((await conf("port 7000; replica-announce-ip ::2")).changed.announce, "[::2]:7000");
  assert.equal((await conf("cluster-announce-ip a; cluster-announce-port 1")).changed.announce, "a:1");
});

test("maxmemory limits only the data if it comes from Redis' configuration", async () => {
  const files = { main: "timeout 1" };
  for (const [sources, scope] of [
    [{ files }, "data"],
    [{ flags: { maxmemory: "1gb" }, foreign: "--shutdown-on-sigterm nosave now" }, "data"],
    [{ flags: { maxmemory: "1gb" } }, "process"],
    [{ files, environment: { KVORUM_MAXMEMORY: "1gb" } }, "process"],
    [{ files: { main: "maxmemory: 1gb" }, foreign: "--port 1" }, "process"],
    [{ files, flags: { "maxmemory-scope": "process" } }, "process"],
  ] as const)
    assert.equal((await configure(sources)).config?.server.maxmemoryScope, scope, JSON.stringify(sources));
  assert.equal(
    (await conf("maxmemory 1g; maxmemory-clients 5%")).config?.server.maxmemoryClients,
    50_000_000,
  );
});
