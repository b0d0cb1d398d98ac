import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readConfig } from "../../src/node/config.ts";
import { readForeignFlags } from "../../src/settings/foreign/flags.ts";
import { configure, type Sources } from "../support/settings.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

const [rdb, aof, etcd] = ["d/dump.rdb", "d/appendonlydir/appendonly.aof.manifest", "d/member/snap/db"];

/** Returns the refusals of a start with a redis.conf, or with variables, beside empty files. */
async function refusalsOf(given: string | Sources["environment"], ...paths: string[]): Promise<string> {
  const files = Object.fromEntries(paths.map((path) => [path, ""]));
  const sources: Sources =
    typeof given === "string"
      ? { files: { ...files, main: given.replaceAll("; ", "\n") } }
      : { files, environment: { ...given } };
  return (await configure(sources)).errors;
}

/** Returns the two commands that each refusal names. */
function adviceOf(refusals: string): string {
  return [...refusals.matchAll(/`(.*?)`/g)].map(([, command]) => command).join("; ");
}

test("a first start beside foreign data is refused, with a directory to use and the file to import", async () => {
  const etcdVariables = { ETCD_DATA_DIR: "$DIR/d", ETCD_LISTEN_CLIENT_URLS: "http://127.0.0.1:2379" };
  for (const [given, paths, flag, source] of [
    ["dir $DIR/d", [rdb, aof], "--dir", rdb],
    ["dir $DIR/d; appendonly yes", [rdb, aof], "--dir", "d/appendonlydir"],
    ["dir $DIR/d; appendonly yes", [rdb], "--dir", rdb],
    ["dir $DIR/d", ["d/appendonly.aof"], "--dir", "d/appendonly.aof"],
    ["dir $DIR/d; dbfilename x", ["d/x"], "--dir", "d/x"],
    ["dir $DIR/d; appenddirname x", ["d/x/y"], "--dir", "d/x"],
    ["dir $DIR/d; data $DIR/other", [rdb], "--dir", rdb],
    ["dir $DIR/d; shards 2", [rdb], "--dir", rdb],
    [etcdVariables, [etcd], "--data-dir", etcd],
    [{ KVORUM_DATA: "$DIR/d" }, [etcd], "--data", etcd],
    [
      { KVORUM_DEFAULT_DATA: "$DIR/d", KVORUM_DEFAULT_LISTEN: "0.0.0.0:6379", KVORUM_INSECURE: "true" },
      [rdb],
      "--data",
      rdb,
    ],
  ] as const)
    assert.equal(
      adviceOf(await refusalsOf(given, ...paths)),
      `${flag} d/kvorum; kvorum import ${source} -c 127.0.0.1:6379`,
      JSON.stringify(given),
    );
});

test("the advice for a server without persistence keeps the imported data on disk", async () => {
  const refusals = await refusalsOf('dir $DIR/d; save ""', rdb);
  assert.match(adviceOf(refusals), /^--dir d\/kvorum --appendonly yes; kvorum import/);
});

test("a node starts if it has data, has another directory, or was told to keep nothing", async () => {
  for (const [main, ...paths] of [
    ["dir $DIR/d", "d/identity.json"],
    ["dir $DIR/d; shards 2", "d/machine.json"],
    ["dir $DIR/d; data $DIR/other", "other/identity.json"],
    ["dir $DIR/d/kvorum"],
    ["dir $DIR/d; memory yes"],
    ['dir $DIR/d; save ""; cache 64mb'],
  ] as const)
    assert.equal(await refusalsOf(main, rdb, etcd, ...paths), "", main);
});

test("the working directory is checked for the program whose options are given, or for both", () => {
  using folder = new TemporaryFolder();
  for (const name of ["default", "a"])
    mkdirSync(join(folder.path, `${name}.etcd/member`), { recursive: true });
  writeFileSync(join(folder.path, "dump.rdb"), "");
  const workingDirectory = process.cwd();
  process.chdir(folder.path);
  try {
    for (const [words, expected] of [
      [
        [],
        "--data kvorum; kvorum import dump.rdb -c 127.0.0.1:6379; --data default.etcd/kvorum; kvorum import default.etcd/member/snap/db -c 127.0.0.1:6379",
      ],
      [["--port", "7000"], "--dir kvorum; kvorum import dump.rdb -c 127.0.0.1:7000"],
      [["--port", "7000", "--dir", "kvorum"], ""],
      [["--name", "a"], "--data-dir a.etcd/kvorum; kvorum import a.etcd/member/snap/db -c 127.0.0.1:6379"],
      [
        ["--log-level", "info"],
        "--data-dir default.etcd/kvorum; kvorum import default.etcd/member/snap/db -c 127.0.0.1:6379",
      ],
      [["--name", "b"], ""],
    ] as const) {
      const { refusals } = readConfig({
        flags: {},
        foreignFlags: readForeignFlags(words).flags,
        environment: {},
      });
      assert.equal(adviceOf(refusals.join()), expected);
    }
  } finally {
    process.chdir(workingDirectory);
  }
});
