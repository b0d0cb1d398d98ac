import assert from "node:assert/strict";
import { mkdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { TemporaryFolder } from "../../test/support/temporary-folder.ts";
import { ConfigError } from "../settings/config-error.ts";
import { readConfigFile } from "../settings/config-file.ts";
import type { ConfigFile } from "../settings/file-entries.ts";
import type { ConfigInput } from "../settings/read-settings.ts";
import { settings } from "../settings/table.ts";
import { type ConfigReading, readConfig } from "./config.ts";

test("a previous cluster secret without a current one needs --insecure", () => {
  const refusalsOf = (flags: Record<string, string>): string =>
    read({ flags: { "cluster-secret-previous": "old", ...flags } }).refusals.join();
  assert.match(refusalsOf({}), /nodes that have no secret are accepted too/);
  assert.equal(refusalsOf({ "cluster-secret": "new" }), "");
  assert.equal(refusalsOf({ insecure: "yes" }), "");
});

test("by default all clients together may use a tenth of the memory", () => {
  const held = (given?: string): number =>
    read({ environment: given === undefined ? {} : { KVORUM_MAXMEMORY_CLIENTS: given } }).config.server
      .maxmemoryClients;
  assert.deepEqual(
    [undefined, "25%", "100%", "0%", "0", "64mb"].map(held),
    [-10, -25, -100, 0, 0, 67_108_864],
  );
});

test("with no input, every setting has its default", () => {
  const { config, settings: inForce } = read({});
  assert.equal(config.host, "127.0.0.1");
  assert.equal(config.port, 6379);
  assert.equal(config.id, "n1");
  assert.equal(config.server.tcpKeepAliveMs, 300_000);
  assert.ok(inForce.every(({ source }) => source === "default"));
  assert.deepEqual(
    inForce.map(({ name }) => name),
    settings.map(({ name }) => name),
  );
});

test("a flag takes precedence over the environment, and the environment over the file", () => {
  const file = { path: "kvorum.yaml", text: "# a node\nid: f\ntimeout: 1\nmaxclients: 11\nmemory: true\n" };
  const environment = { KVORUM_TIMEOUT: "2", KVORUM_MAXCLIENTS: "22", KVORUM_TCP_KEEPALIVE: "5", OTHER: "x" };
  const { config } = read({ file, environment, flags: { maxclients: "33" } });
  assert.equal(config.id, "f");
  assert.equal(config.server.idleMsMax, 2_000);
  assert.equal(config.server.maxclients, 33);
  assert.equal(config.server.tcpKeepAliveMs, 5_000);
  assert.equal(config.memory, true);
  const { id, timeout, maxclients, maxmemory } = config.sources;
  assert.deepEqual(
    [id, timeout, maxclients, maxmemory],
    ["kvorum.yaml:2", "KVORUM_TIMEOUT", "--maxclients", "default"],
  );
  assert.equal(config.sources["tcp-keepalive"], "KVORUM_TCP_KEEPALIVE");
});

test("an empty variable counts as not set", () => {
  assert.equal(read({ environment: { KVORUM_LISTEN: "" } }).config.port, 6379);
});

test("every kind of value is read from text and from YAML's own types", () => {
  const text = `listen: "[::1]:7000"\nmaxmemory: 1048576\ninsecure: on\nslowlog-log-slower-than: -1\nloglevel: debug\n`;
  const { config } = read({ file: { path: "f", text }, flags: { memory: true } });
  assert.deepEqual([config.host, config.port], ["::1", 7000]);
  assert.deepEqual([config.server.maxmemoryBytes, config.server.slowlogMicros], [1_048_576, -1]);
  assert.deepEqual([config.insecure, config.memory, config.loglevel], [true, true, "debug"]);
  for (const [bytes, count] of [
    ["7", 7],
    ["2b", 2],
    ["1k", 1000],
    ["1kb", 1024],
    ["3M", 3e6],
    ["100 mb", 104_857_600],
    ["2gb", 2 ** 31],
    ["1g", 1e9],
    ["1G", 1e9],
    ["1GiB", 2 ** 30],
    ["1 GiB", 2 ** 30],
    ["1.5 gib", 1.5 * 2 ** 30],
    ["512Mi", 2 ** 29],
    ["1.1 MiB", 1_153_434],
  ] as const) {
    assert.equal(
      read({ environment: { KVORUM_MAXMEMORY: bytes } }).config.server.maxmemoryBytes,
      count,
      bytes,
    );
  }
  for (const [word, value] of [
    ["yes", true],
    ["1", true],
    ["TRUE", true],
    ["off", false],
    ["0", false],
    ["no", false],
  ] as const) {
    assert.equal(read({ environment: { KVORUM_INSECURE: word } }).config.insecure, value, word);
    const file = { path: "f", text: `insecure: ${word}` };
    assert.equal(read({ file }).config.insecure, value, `${word} in a file`);
  }
});

test("every invalid value is rejected with its source and what was expected", () => {
  const share = "a number of bytes, such as 500mb, or a share, such as 10%, or 0";
  const cases: readonly (readonly [string, string, string])[] = [
    ["id", "a b", "up to 64 letters, digits, dots, dashes and underscores"],
    ["listen", "localhost", "HOST:PORT, such as 127.0.0.1:6379 or [::1]:6379"],
    ["memory", "maybe", "true or false"],
    ["insecure", "2", "true or false"],
    ["maxclients", "0", "a whole number from 1 to 1000000"],
    ["maxclients", "1e3", "a whole number from 1 to 1000000"],
    ["timeout", "-1", "a whole number from 0 to 2147483647"],
    ["tcp-keepalive", "1.5", "a whole number from 0 to 2147483647"],
    ["maxmemory", "-1", "a number of bytes, such as 500mb or 2gb, or 0"],
    ["maxmemory", "1tb", "a number of bytes, such as 500mb or 2gb, or 0"],
    ["maxmemory", "9999999999gb", "a number of bytes, such as 500mb or 2gb, or 0"],
    ["maxmemory-clients", "101%", share],
    ["maxmemory-clients", "-1%", share],
    ["maxmemory-clients", "1.5%", share],
    ["maxmemory-clients", "%", share],
    ["maxmemory-clients", "lots", share],
    ["slowlog-log-slower-than", "-2", "a whole number from -1 to 9007199254740991"],
    ["slowlog-max-len", "1.5", "a whole number from 0 to 100000"],
    ["latency-monitor-threshold", "x", "a whole number from 0 to 9007199254740991"],
    ["loglevel", "loud", "one of error, info, debug, silent"],
  ];
  for (const [name, value, expected] of cases) {
    assert.deepEqual(problems({ flags: { [name]: value } }), [
      `${name} (--${name}): expected ${expected}, got ${JSON.stringify(value)}`,
    ]);
  }
});

test("the forms that Redis and shell users try first are accepted", () => {
  const file = { path: "f", text: "listen: 7000\nfsync: everysec\n" };
  const { config } = read({ file, flags: { loglevel: "notice", join: "7001" } });
  assert.deepEqual(
    [config.host, config.port, config.fsync, config.loglevel],
    ["127.0.0.1", 7000, "interval", "info"],
  );
  assert.deepEqual(config.place.join, { host: "127.0.0.1", port: 7001 });
  assert.equal(read({ flags: { fsync: "no" } }).config.fsync, "interval");
  for (const [word, level] of [
    ["warn", "error"],
    ["WARNING", "error"],
    ["verbose", "info"],
    ["nothing", "silent"],
  ] as const)
    assert.equal(read({ flags: { loglevel: word } }).config.loglevel, level);
  assert.deepEqual(problems({ file: { path: "f", text: "appendfsync: no" } }), [
    "appendfsync (f:1): there is no such setting; did you mean fsync?",
  ]);
});

test("the data directory resolves to the intended path", () => {
  const dataOf = (environment: Record<string, string>): string => read({ environment }).config.data;
  assert.equal(dataOf({ KVORUM_DATA: "~/kvorum" }), join(homedir(), "kvorum"));
  assert.equal(read({ file: { path: "f", text: "data: ~/kvorum" } }).config.data, join(homedir(), "kvorum"));
  assert.equal(dataOf({ KVORUM_DATA: "/data\r" }), "/data");
  assert.equal(dataOf({ KVORUM_DATA_DIR: "/data" }), "/data");
  assert.equal(dataOf({ KVORUM_DATA_DIR: "/other", KVORUM_DATA: "/data" }), "/data");
  // Earlier releases used the text verbatim.
  using folder = new TemporaryFolder();
  const old = join(folder.path, "data ");
  mkdirSync(old);
  assert.equal(dataOf({ KVORUM_DATA: old }), old);
});

test("spaces around a value are ignored, except in a password", () => {
  const environment = {
    KVORUM_ID: "n7 ",
    KVORUM_LISTEN: " 127.0.0.1:7000\r",
    KVORUM_TIMEOUT: "5 ",
    KVORUM_INSECURE: "yes ",
    KVORUM_FSYNC: "interval ",
    KVORUM_REQUIREPASS: "secret ",
  };
  const { config } = read({ environment });
  assert.deepEqual([config.id, config.port, config.server.idleMsMax], ["n7", 7000, 5_000]);
  assert.deepEqual([config.insecure, config.fsync, config.server.requirepass], [true, "interval", "secret "]);
});

test("an invalid password is not shown", () => {
  assert.deepEqual(problems({ file: { path: "f", text: `requirepass: "${"x".repeat(513)}"` } }), [
    "requirepass (f:1): expected text of at most 512 characters",
  ]);
});

test("text in a file is taken as written, even if YAML reads it as a number", () => {
  const { config } = read({
    file: { path: "f", text: "id: 1\nrequirepass: 0123\ncluster-secret: 1e3 # a remark\n" },
  });
  assert.deepEqual([config.id, config.server.requirepass, config.place.secret], ["1", "0123", "1e3"]);
  assert.deepEqual(problems({ file: { path: "f", text: "requirepass:\n" } }), [
    "requirepass (f:1): YAML does not read this value as text; put it in single quotes, or write '' for none",
  ]);
});

test("all problems are listed at once, each with its location", () => {
  const text = "lisen: 127.0.0.1:1\ntimeout:\nmaxclients: [1]\nloglevel: {a: 1}\ncolour: red\n";
  const environment = { KVORUM_MAXMEMORY: "lots" };
  assert.deepEqual(
    [...problems({ file: { path: "my.yaml", text }, environment, flags: { id: "" } })].sort(),
    [
      "colour (my.yaml:5): there is no such setting; `kvorum config` lists all",
      'id (--id): expected up to 64 letters, digits, dots, dashes and underscores, got ""',
      "lisen (my.yaml:1): there is no such setting; did you mean listen?",
      "loglevel (my.yaml:4): expected one of error, info, debug, silent, got a map",
      "maxclients (my.yaml:3): expected a whole number from 1 to 1000000, got a list",
      'maxmemory (KVORUM_MAXMEMORY): expected a number of bytes, such as 500mb or 2gb, or 0, got "lots"',
      "timeout (my.yaml:2): expected a whole number from 0 to 2147483647, got nothing",
    ],
  );
});

test("unknown environment variables get one warning, with the nearest setting name", () => {
  const { config, warnings } = read({
    environment: {
      KVORUM_UID: "1000",
      KVORUM_DB: "0",
      KVORUM_LISTN: "x",
      KVORUM_PORT: "7000",
      KVORUM_DATADIR: "/data",
      KVORUM_PASSWORD: "x",
      KVORUM_CONNECT: "a:1",
      KVORUM_SOURCE_PASSWORD: "y",
      KVORUM_EMPTY: "",
    },
  });
  assert.equal(config.port, 6379);
  assert.deepEqual(warnings, [
    "ignored environment variables that belong to no setting: KVORUM_UID (did you mean KVORUM_ID?), KVORUM_DB, " +
      "KVORUM_LISTN (did you mean KVORUM_LISTEN?), KVORUM_PORT (did you mean KVORUM_LISTEN?), " +
      "KVORUM_DATADIR (did you mean KVORUM_DATA?), KVORUM_PASSWORD (did you mean KVORUM_REQUIREPASS?); " +
      "`kvorum config` lists the settings",
  ]);
  assert.deepEqual(read({ environment: { KVORUM_PASSWORD: "x", KVORUM_REQUIREPASS: "x" } }).warnings, []);
  assert.deepEqual(read({ environment: { KVORUM_PASSWORD: "x" }, flags: { requirepass: "x" } }).warnings, []);
});

test("variables that a container platform derives from a service name are ignored", () => {
  const environment = {
    KVORUM_PORT: "tcp://10.0.0.1:6379",
    KVORUM_SERVICE_HOST: "10.0.0.1",
    KVORUM_SERVICE_PORT: "6379",
    KVORUM_SERVICE_PORT_CLIENTS: "6379",
    KVORUM_PORT_6379_TCP: "tcp://10.0.0.1:6379",
    KVORUM_PORT_6379_TCP_ADDR: "10.0.0.1",
    KVORUM_PORT_6379_TCP_PORT: "6379",
    KVORUM_PORT_6379_TCP_PROTO: "tcp",
    KVORUM_HEADLESS_SERVICE_HOST: "None",
    KVORUM_NAME: "/app/kvorum",
    KVORUM_ENV_NODE_VERSION: "22",
  };
  const { config, warnings } = read({ environment });
  assert.deepEqual([config.port, warnings], [6379, []]);
});

test("a file that is not a map of settings is rejected with the line number", () => {
  const cases: readonly (readonly [string, string])[] = [
    [
      "a: 1\nb: [1\n",
      "f.yaml:3: Flow sequence in block collection must be sufficiently indented and end with a ]",
    ],
    ["id: a\n\nid: b\n", "f.yaml:3: this setting is given twice: remove one of them"],
    ["id: a\n---\nid: b\n", "f.yaml:2: only one document is allowed: remove the line ---"],
    ["- 1\n", 'f.yaml:1: expected lines such as "listen: 127.0.0.1:6379"'],
    ["hello\n", 'f.yaml:1: expected lines such as "listen: 127.0.0.1:6379"'],
    ["\tid: a\n", "f.yaml:1: Tabs are not allowed as indentation"],
  ];
  for (const [text, problem] of cases) {
    assert.deepEqual(problems({ file: { path: "f.yaml", text } }), [problem], text);
  }
});

test("an unknown YAML tag is reported, since its text becomes the value", () => {
  const { config, warnings } = read({ file: { path: "f", text: "id: n1\nrequirepass: !secret name\n" } });
  assert.equal(config.server.requirepass, "name");
  assert.deepEqual(warnings, [
    "requirepass (f:2): YAML reads the first word as a tag, which is not part of the value; if that is not intended, put the value in single quotes",
  ]);
});

test("an empty file and a file with only comments are accepted", () => {
  for (const text of ["", "# nothing\n", "---\n"])
    assert.equal(read({ file: { path: "f", text } }).config.id, "n1");
});

test("an alias takes the value of its anchor, and an unknown one is refused", () => {
  const text = "timeout: &t 7\ntcp-keepalive: *t\n";
  assert.equal(read({ file: { path: "f", text } }).config.server.tcpKeepAliveMs, 7_000);
  assert.match(
    problems({ file: { path: "f", text: "timeout: *t\n" } })[0]!,
    /^timeout \(f:1\): expected .* got nothing$/,
  );
});

test("a node has its own data directory, and an in-memory node has none", () => {
  assert.equal(read({}).config.data, "./kvorum-data/n1");
  assert.equal(read({ flags: { id: "b2" } }).config.data, "./kvorum-data/b2");
  assert.equal(read({ flags: { data: "./d" } }).config.data, "./d");
  assert.deepEqual(read({ flags: { memory: true } }).refusals, []);
  for (const flags of [{ data: "./d" }, { fsync: "always" }]) {
    assert.match(
      read({ flags: { memory: true, ...flags } }).refusals.join(),
      /^(data|fsync) \(--\1\): memory \(--memory\) keeps nothing on a disk; leave one of them out$/,
    );
  }
});

test("an address reachable from other machines requires a password or --insecure", () => {
  const flags = { memory: true };
  for (const listen of ["0.0.0.0:6379", "[::]:6379", "10.0.0.1:1", "example.org:1"]) {
    assert.match(
      read({ flags: { ...flags, listen } }).refusals.join(),
      /^listen \(--listen\): .* can be reached from other machines; set KVORUM_REQUIREPASS, or add --insecure$/,
      listen,
    );
    assert.deepEqual(read({ flags: { ...flags, listen, requirepass: "x" } }).refusals, []);
    assert.deepEqual(read({ flags: { ...flags, listen, insecure: true } }).refusals, []);
  }
  for (const listen of ["127.0.0.1:0", "localhost:1", "[::1]:1"]) {
    assert.deepEqual(read({ flags: { ...flags, listen } }).refusals, [], listen);
  }
});

test("the peer port is 10000 above the client port, but outside the ephemeral port range", () => {
  for (const [clients, members, former] of [
    [6379, 16379, undefined],
    [22_767, 32_767, undefined],
    [22_768, 13_768, 32_768],
    [30_000, 21_000, 40_000],
    [55_535, 27_535, 65_535],
    [60_000, 32_000, undefined],
    [65_535, 18_535, undefined],
  ] as const) {
    const { config } = read({ flags: { listen: `127.0.0.1:${clients}` } });
    assert.equal(config.peerListen.port, members, String(clients));
    assert.equal(config.formerPeerPort, former, String(clients));
  }
  assert.equal(read({ flags: { listen: "127.0.0.1:0" } }).config.peerListen.port, 0);
  const cluster = "n1=10.0.0.1:40000,n2=10.0.0.2:40000";
  const listed = read({ flags: { cluster, listen: "10.0.0.1:30000" } }).config;
  assert.deepEqual([listed.peerListen.port, listed.formerPeerPort], [40_000, undefined]);
});

test("with port mapping, the advertised peer port comes from --peer-announce, or from --cluster with --announce", () => {
  const cluster = "n1=10.0.0.1:17001,n2=10.0.0.2:17001";
  const advertised = (flags: Record<string, string>): unknown =>
    read({ flags: { listen: "0.0.0.0:6379", ...flags } }).config.peerAnnounce;
  const published = { host: "10.0.0.1", port: 17_001 };
  assert.deepEqual(advertised({ "peer-announce": "10.0.0.1:17001" }), published);
  assert.deepEqual(advertised({ cluster, announce: "10.0.0.1:7001" }), published);
  assert.equal(advertised({ cluster, announce: "10.0.0.1:6379" }), undefined, "no port is mapped");
  assert.equal(advertised({ cluster, announce: "10.0.0.9:7001" }), undefined, "it has moved since");
  const refusalsOf = (flags: Record<string, string>): string =>
    read({ flags: { cluster, insecure: "yes", ...flags } }).refusals.join();
  assert.match(refusalsOf({ listen: "0.0.0.0:1" }), /others cannot connect to 0\.0\.0\.0/);
  const peers = { "peer-listen": "0.0.0.0:2", "peer-announce": "10.0.0.1:17001" };
  assert.equal(refusalsOf({ listen: "10.0.0.1:1", ...peers }), "");
  assert.match(refusalsOf({ listen: "0.0.0.0:1", ...peers }), /give the address of this node/);
});

test("W and R are between a majority of the listed members and all of them", () => {
  const cluster = "n1=127.0.0.1:1,n2=127.0.0.1:2,n3=127.0.0.1:3";
  for (const name of ["write-quorum", "read-quorum"]) {
    const refusalsOf = (quorum: string): string =>
      read({ flags: { cluster, [name]: quorum } }).refusals.join();
    const head = `${name} (--${name}): expected 2 to 3 of 3 voters (--cluster)`;
    assert.equal(refusalsOf("1"), `${head}: it must be at least a majority`);
    assert.equal(refusalsOf("4"), `${head}: there are no more voters`);
    for (const quorum of ["0", "2", "3"]) assert.equal(refusalsOf(quorum), "");
    // With --join, the number of voters is not known here.
    assert.deepEqual(read({ flags: { [name]: "4" } }).refusals, []);
  }
});

test("the effective settings show no password", () => {
  const { settings: inForce, config } = read({ environment: { KVORUM_REQUIREPASS: "secret" } });
  assert.equal(config.server.requirepass, "secret");
  assert.deepEqual(
    inForce.find(({ name }) => name === "requirepass"),
    {
      name: "requirepass",
      value: "(hidden)",
      source: "KVORUM_REQUIREPASS",
    },
  );
});

test("the documentation names every setting with its flag, variable and default", () => {
  const lines = readFileSync(
    join(import.meta.dirname, "../../../docs/reference/configuration.md"),
    "utf8",
  ).split("\n");
  for (const { name, flag, variable, default: initial } of settings) {
    const row = lines.find((line) => new RegExp(`^\\| \`${flag}[ \`]`).test(line));
    assert.ok(row !== undefined, `docs/reference/configuration.md has no row for ${name}`);
    assert.ok(row.includes(initial), `the row of ${name} lacks ${initial}`);
    // The page gives this rule instead of listing all three names.
    assert.deepEqual([flag, variable], [`--${name}`, `KVORUM_${name.toUpperCase().replaceAll("-", "_")}`]);
  }
});

type Input = Partial<Omit<ConfigInput, "file">> & { readonly file?: ConfigFile };

function read({ file, ...input }: Input): ConfigReading {
  return readConfig({ flags: {}, environment: {}, ...input, file: file && readConfigFile(file) });
}

function problems(input: Input): readonly string[] {
  try {
    read(input);
  } catch (error) {
    assert.ok(error instanceof ConfigError);
    return error.problems;
  }
  return [];
}

test("ports bound to all addresses are advertised with the announce host", () => {
  const flags = {
    announce: "db1:6379",
    requirepass: "secret",
    "etcd-listen": "0.0.0.0:2379",
    "http-listen": "[::]:8379",
    "sentinel-listen": "127.0.0.1:26379",
  };
  const { etcdAnnounce, httpAnnounce, sentinelAnnounce } = read({ flags }).config;
  assert.deepEqual(
    [etcdAnnounce, httpAnnounce, sentinelAnnounce],
    [{ host: "db1", port: 2379 }, { host: "db1", port: 8379 }, undefined],
  );
  assert.deepEqual(read({ flags: { ...flags, "etcd-announce": "other:1" } }).config.etcdAnnounce, {
    host: "other",
    port: 1,
  });
});
