import assert from "node:assert/strict";
import { test } from "node:test";
import { configure, type Sources } from "../support/settings.ts";

test("a duration is converted to the unit of its setting", async () => {
  const flags = {
    "backup-interval": "1h30m",
    timeout: " 1.5 Min",
    "history-age": "7d",
    "election-timeout": "1.1s",
    "slowlog-log-slower-than": "5ms",
    "lfu-decay-time": "2h",
  };
  assert.deepEqual((await configure({ flags })).changed, {
    "backup-interval": 5400,
    timeout: 90,
    "history-age": 604_800,
    "election-timeout": 1100,
    "slowlog-log-slower-than": 5000,
    "lfu-decay-time": 120,
  });
  for (const timeout of ["500ms", "1y", "1h30", "-1h", "1:30", "99999d"])
    assert.match(
      (await configure({ flags: { timeout } })).errors,
      /^timeout .* the unit is seconds/,
      timeout,
    );
  assert.match((await configure({ flags: { maxclients: "1h" } })).errors, /got "1h"$/);
});

test("a list is a YAML sequence or map, an array, or text with commas", async () => {
  const expected = {
    cluster: "n1=127.0.0.1:1,n2=127.0.0.1:2",
    "latency-tracking-info-percentiles": "50 99.9",
    "client-output-buffer-limit": "normal 1 2 3 slave 0 0 0 pubsub 4 5 6",
  };
  const [cluster, percentiles, limits] = Object.keys(expected) as [string, string, string];
  const members = ["n1=127.0.0.1:1", "n2=127.0.0.1:2"];
  const classes = ["normal 1 2 3", "pubsub 4 5 6"];
  const arrays = { [cluster]: members, [percentiles]: [50, 99.9], [limits]: classes };
  const maps = `${cluster}:\n  n1: 127.0.0.1:1\n  n2: 127.0.0.1:2\n${percentiles}:\n  - 50\n  - 99.9\n${limits}:\n  normal: 1 2 3\n  pubsub: 4 5 6\n`;
  const texts = Object.fromEntries(Object.entries(arrays).map(([name, items]) => [name, items.join(",")]));
  for (const sources of [
    { flags: arrays },
    { flags: texts },
    { files: { main: JSON.stringify(arrays) } },
    { files: { main: maps } },
  ])
    assert.deepEqual((await configure(sources)).changed, expected);
  for (const main of ["cluster: [[a]]", "cluster: &a [*a]", "tls-member-names: {a: b}"])
    assert.match((await configure({ files: { main } })).errors, /got a (?:list|map)$/, main);
});

test("the error for an invalid list or map shows its text", async () => {
  for (const main of ["maxmemory-databases:\n  - 1 8mb", "maxmemory-databases:\n  1: 8mb"])
    assert.match((await configure({ files: { main } })).errors, /expected groups of .*, got "1 8mb"$/, main);
});

test("a …_FILE variable supplies a value, and an unusable file stops the node", async () => {
  const environment = { KVORUM_REQUIREPASS_FILE: "$DIR/secret" };
  for (const secret of ["p ß ", "p ß \n", "\ufeffp ß \r\n", Buffer.from("\ufeffp ß \r\n", "utf16le")]) {
    const { config, warnings } = await configure({ environment, files: { secret } });
    assert.deepEqual(
      [config?.server.requirepass, config?.sources.requirepass, warnings],
      ["p ß ", "KVORUM_REQUIREPASS_FILE", ""],
    );
  }
  for (const [files, error] of [
    [{}, /^KVORUM_REQUIREPASS_FILE: cannot read secret: there is no such file$/],
    [{ secret: "\n" }, /secret is empty/],
    [{ secret: "a\nb" }, /secret has 2 lines/],
  ] as const)
    assert.match((await configure({ environment, files })).errors, error);
  const both = await configure({ environment: { ...environment, KVORUM_REQUIREPASS: "plain" } });
  assert.equal(both.config?.server.requirepass, "plain");
  assert.equal(both.warnings, "KVORUM_REQUIREPASS_FILE has no effect: KVORUM_REQUIREPASS overrides it");
});

const formats: Readonly<Record<string, (text: string | Buffer) => Sources>> = {
  "# kvorum\nmaxmemory: 1gb\nrequirepass: grün\n": (main) => ({ files: { main } }),
  "# Redis\nmaxmemory 1gb\nrequirepass grün\n": (main) => ({ files: { main } }),
  "# included\nmaxmemory 1gb\nrequirepass grün\n": (other) => ({ files: { main: "include other", other } }),
  "# etcd\nname: a\ndata-dir: /grün\n": (main) => ({ files: { main } }),
  "# users\nuser a on >grün ~* +get\nuser b off\n": (users) => ({
    files: { users },
    environment: { KVORUM_ACLFILE: "$DIR/users" },
  }),
};

test("every format gives the same result however an editor has saved it, or names the encoding", async () => {
  for (const [text, sourcesOf] of Object.entries(formats)) {
    const read = async (saved: string | Buffer): Promise<unknown[]> => {
      const { changed, errors, config } = await configure(sourcesOf(saved));
      return [
        errors,
        changed,
        config?.server.requirepass,
        config?.server.users?.map(({ name, rules }) => name + rules),
      ];
    };
    const expected = await read(text);
    assert.equal(expected[0], "");
    assert.notDeepEqual(expected[1], {});
    const utf16 = (prefix: string): Buffer => Buffer.from(prefix + text.replaceAll("\n", "\r\n"), "utf16le");
    for (const saved of [
      ...["\r", "\r\n", " \t\n\n"].map((end) => text.replaceAll("\n", end)),
      `\ufeff${text}`,
      text.trimEnd(),
      text.replace(/^[\w-]+/gm, (name) => name.toUpperCase()),
      ...[utf16("\ufeff"), utf16("\ufeff").swap16()],
    ])
      assert.deepEqual(await read(saved), expected, JSON.stringify(saved.toString()));
    const utf32 = Buffer.from(Uint32Array.from(`\ufeff${text}`, (letter) => letter.codePointAt(0)!).buffer);
    for (const saved of [Buffer.from(text, "latin1"), utf16(""), utf32])
      assert.match((await configure(sourcesOf(saved))).errors, /save it as UTF-8$/);
  }
});

test("a file in the wrong format is answered with the right one", async () => {
  for (const [main, error] of [
    ["id: a\nID: b", /^main:2: this setting is given twice/],
    ["ETCD_NAME=a\nETCD_DATA_DIR=/b", /these are environment variables/],
    ["timeout 1\nid: a", /^main:2: this line is YAML/],
    ["id:\u00a0a\ntimeout: 1", /^main:1: this line has a no-break space/],
    ["daemonize: no", /directive of Redis/],
    ["requirepass\u00a0Zq9", /^main:1: the name is followed by a no-break space/],
  ] as const)
    assert.match((await configure({ files: { main } })).errors, error);
  assert.deepEqual((await configure({ files: { main: "id : a" } })).changed, { id: "a" });
});

test("engine-version-max is 0, or a version that can be held", async () => {
  const errorsOf = async (version: number) =>
    (await configure({ flags: { "engine-version-max": version } })).errors;
  for (const version of [0, 12, 99]) assert.equal(await errorsOf(version), "");
  for (const version of [1, 11]) assert.match(await errorsOf(version), /0, or an engine version from 12 on/);
});
