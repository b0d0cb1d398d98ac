import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { runKvorum } from "../support/command-line.ts";
import { Front } from "../support/etcd/front.ts";
import { etcd, type RealEtcd, startEtcd } from "../support/etcd/real-etcd.ts";
import { fc } from "../support/fast-check.ts";
import { requireProgram } from "../support/programs.ts";
import { testSize } from "../support/test-size.ts";
import { sealMeta, withHash } from "./bolt-writer.ts";
import { EtcdKeys } from "./etcd-source.ts";
import { readSnapshot } from "./snapshot-bytes.ts";
import { connect, importFrom } from "./source-keys.ts";

const etcdctl = requireProgram("etcdctl");
const needsEtcd = { skip: etcd.skip || etcdctl.skip };

function control({ port }: RealEtcd, line: string, ...more: readonly string[]): string {
  const args = ["--endpoints", `127.0.0.1:${port}`, ...line.split(" "), ...more];
  return execFileSync(etcdctl.path, args, { encoding: "utf8", stdio: "pipe" });
}

function save(server: RealEtcd): string {
  const file = join(server.dataDirectory, "snapshot.db");
  control(server, "snapshot save", file);
  return file;
}

/** Writes history, deletes, leases, a value with overflow pages, a user and a role. */
async function populate(server: RealEtcd, keys: EtcdKeys, count: number): Promise<void> {
  await keys.fill(
    Array.from({ length: count }, (_, i) => `k${i}`),
    "first",
  );
  for (const id of [77n, 78n, 79n, 2n ** 62n + 1n]) await keys.grant(id, 1_000n);
  await keys.put("lock/b", "", 2n ** 62n + 1n);
  await keys.put("lock/a", "waiting", 77n);
  await keys.put("revoked", "gone", 79n);
  await keys.put("k2", "x".repeat(count * 100));
  await keys.put(Buffer.from([0, 255, 13]), "bytes");
  for (const line of [
    ...["lease revoke 4f", "del --prefix k1", "put k1 again", "user add alice:secret", "role add reader"],
    ...["role grant-permission reader --prefix read /app/", "user grant-role alice reader"],
  ])
    control(server, line);
}

test("a snapshot is imported like the running etcd", needsEtcd, async () => {
  await using server = await startEtcd();
  await using theirs = await EtcdKeys.connect(server.port);
  await populate(server, theirs, 2_000);
  const outcomeOf = async (source: string): Promise<unknown> => {
    await using target = await Front.start({ etcdDatabase: 15 });
    await using ours = await EtcdKeys.connect(target.port);
    await using redis = connect(target.redis.port);
    await ours.put("only here", "1");
    const run = (...options: string[]) => importFrom(source, target.redis.port, ...options);
    equal((await run("--verify", "--no-users")).code, 1);
    const { code, stdout } = await run("--delete", "--json");
    deepEqual(await ours.orders(), await theirs.orders());
    const { TTL } = await ours.timeToLive(78n);
    ok(TTL > 900n && TTL <= 1_000n);
    equal((await run("--verify", "--no-users")).code, 0);
    const accounts = String([await redis.call("ACL", "LIST"), await redis.call("ETCD", "ROLES")]);
    match(accounts, /alice.*range:2f6170702f:2f61707030/);
    return [code, { ...JSON.parse(stdout), seconds: 0 }, accounts, await ours.all()];
  };
  deepEqual(await outcomeOf(save(server)), await outcomeOf(`etcd://127.0.0.1:${server.port}`));
});

test("a snapshot has etcd's keys and revision after compaction and defragmentation", needsEtcd, async () => {
  await using server = await startEtcd();
  await using theirs = await EtcdKeys.connect(server.port);
  const check = async (): Promise<number> => {
    const { values, revision } = await readSnapshot(readFileSync(save(server)));
    deepEqual(values, await theirs.all());
    equal(revision, JSON.parse(control(server, "get none -w json")).header.revision);
    return revision;
  };
  await check();
  await populate(server, theirs, 8_000);
  for (const range of ["k3 k7", "--from-key a"]) {
    control(server, `del ${range}`);
    control(server, `compact --physical ${await check()}`);
    await check();
    control(server, "defrag");
    await check();
  }
});

test(
  "a damaged snapshot imports nothing, and a member's database is imported with a warning",
  needsEtcd,
  async () => {
    await using server = await startEtcd();
    await using target = await Front.start();
    await using ours = await EtcdKeys.connect(target.port);
    const { port } = target.redis;
    control(server, "put mode live");
    const file = save(server);
    const smallHeap = { nodeOptions: ["--max-old-space-size=64", "--max-semi-space-size=1"] };
    match(
      (await runKvorum(["import", file, "-c", `127.0.0.1:${port}`], smallHeap)).stderr,
      /exceed the heap: remove or raise --max-old-space-size/,
    );
    // Without the options in execArgv, the small heap appears to be the default.
    const smallDefault = {
      nodeOptions: [...smallHeap.nodeOptions, "--import=data:text/javascript,process.execArgv=[]"],
    };
    await using other = await Front.start();
    for (const [flags, code] of [
      [["--verify"], 1],
      [[], 0],
      [["--verify"], 0],
    ] as const) {
      const result = await runKvorum(
        ["import", file, "-c", `127.0.0.1:${other.redis.port}`, ...flags],
        smallDefault,
      );
      match(result.stderr, /starting again with a larger JavaScript heap/);
      deepEqual(result.code, code, result.stderr);
    }
    writeFileSync(file, readFileSync(file, "latin1").replace("live", "LIVE"), "latin1");
    const damaged = await importFrom(file, port);
    match(damaged.stderr, /^kvorum: \S+ is a damaged etcd snapshot: its SHA-256 hash does not match;.*\n$/);
    deepEqual([damaged.code, await ours.all()], [1, []]);
    control(server, "put mode last");
    server.process.kill();
    await once(server.process, "exit");
    const { code, stdout } = await importFrom(join(server.dataDirectory, "member/snap/db"), port);
    match(stdout, /^warning: \S+ has no SHA-256 hash/m);
    deepEqual([code, (await ours.orders())[0]], [0, ["mode=last 0"]]);
  },
);

test(
  "mutated snapshots are refused, and never crash the reader if their checksums match",
  needsEtcd,
  async () => {
    await using server = await startEtcd();
    await using theirs = await EtcdKeys.connect(server.port);
    await populate(server, theirs, 100);
    const snapshot = readFileSync(save(server));
    const { values } = await readSnapshot(snapshot);
    const pageBytes = snapshot.readUInt32LE(24);
    const offsets = [...snapshot.subarray(0, -32).keys()];
    const positions = [
      offsets.filter((at) => at % pageBytes < 80),
      offsets.filter((at) => snapshot[at] !== 0),
    ];
    const position = fc.oneof(
      ...positions.map((all) => fc.noBias(fc.nat(all.length - 1)).map((i) => all[i]!)),
    );
    const mutations = fc.uniqueArray(fc.tuple(position, fc.integer({ min: 1, max: 255 })), {
      minLength: 1,
      maxLength: 3,
      selector: ([at]) => at,
    });
    const damaged = /^KvorumError: db is a damaged etcd snapshot: /;
    const property = fc.property(mutations, async (changes) => {
      const bytes = Buffer.from(snapshot);
      for (const [at, mask] of changes) bytes[at]! ^= mask;
      await rejects(readSnapshot(bytes), damaged);
      await rejects(readSnapshot(snapshot.subarray(0, changes[0]![0])), damaged);
      // With a new hash, a changed name or value is valid. A change must not lose more than its own record.
      await readSnapshot(withHash(bytes.subarray(0, -32))).then(
        (found) => ok(found.values.length >= values.length - changes.length || found.report.problemCount > 0),
        (error) => match(String(error), damaged),
      );
      for (const at of [0, pageBytes]) sealMeta(bytes.subarray(at));
      await readSnapshot(bytes.subarray(0, -32)).catch((error) => match(String(error), damaged));
    });
    await fc.assert(property, { numRuns: testSize(2_000, 30_000) });
  },
);
