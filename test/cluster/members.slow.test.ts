import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { type Ending, runKvorum } from "../support/command-line.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { poll, retryOn, until } from "../support/until.ts";

/**
 * Manual administration of members and leader: `kvorum status`, `member` and `transfer`, against real
 * processes.
 */

interface Shown {
  readonly leader: string;
  readonly term: number;
  readonly members: readonly {
    readonly id: string;
    readonly kind: string;
    readonly isAwaited: boolean;
    readonly lag?: { readonly entries: number; readonly bytes: number; readonly ms: number };
    readonly report?: { readonly role: string; readonly applied: number; readonly disk: string };
    readonly problem?: string;
  }[];
}

function kvorum(cluster: Cluster, at: string, ...args: readonly string[]): Promise<Ending> {
  return runKvorum([...args, "-c", cluster.clientsOf(at)]);
}

async function done(running: Promise<Ending>): Promise<string> {
  const { code, stdout, stderr } = await running;
  assert.equal(code, 0, stderr);
  return stdout;
}

async function status(cluster: Cluster, at: string): Promise<Shown> {
  return JSON.parse(await done(kvorum(cluster, at, "status", "--json"))) as Shown;
}

/** Polls, as an operator would. */
function untilStatus(cluster: Cluster, at: string, isSo: (shown: Shown) => boolean): Promise<Shown> {
  return poll(async () => {
    const shown = await status(cluster, at);
    return isSo(shown) && shown;
  });
}

test("members that have all moved find each other where --cluster says, and remember it", async () => {
  const ids = ["n1", "n2", "n3"];
  await using cluster = await Cluster.start(...ids);
  assert.equal(await cluster.call("n1", "SET", "a", "1"), "OK");
  await Promise.all(ids.map((id) => cluster.stop(id)));
  cluster.move();
  for (const id of ids) cluster.start(id, "--cluster", cluster.list);
  await Promise.all(ids.map((id) => cluster.logs(id, /connected to/)));
  assert.equal(await cluster.call("n2", "GET", "a"), "1");
  const places = async (id: string): Promise<string[]> => {
    const reply = (await cluster.call(id, "KVORUM", "STATUS")) as unknown[];
    const members = reply[reply.indexOf("members") + 1] as string[][];
    return members.map((member) => member[member.indexOf("peer") + 1]!);
  };
  const moved = ids.map((id) => cluster.peersOf(id));
  // The leader records the addresses one member at a time and replicates them to the others.
  for (const id of ids) await until(async () => String(await places(id)) === String(moved), 0);
  await Promise.all(ids.map((id) => cluster.stop(id)));
  for (const id of ids) cluster.start(id, "--write-quorum", "0");
  assert.equal(await cluster.call("n3", "GET", "a"), "1");
});

test("a leader that stops gracefully transfers leadership, so no failure detection is needed", async () => {
  await using cluster = await Cluster.start("n1", "n2", "n3");
  assert.equal(await cluster.call("n1", "SET", "a", "1"), "OK");
  const leader = await cluster.leader("n1");
  assert.equal(await cluster.stop(leader), 0);
  await cluster.someoneLogs(new RegExp(`← ${leader} TIMEOUT_NOW`));
  const other = ["n1", "n2", "n3"].find((id) => id !== leader)!;
  assert.equal(await cluster.call(other, "GET", "a"), "1");
});

test("a stale --cluster does not stop members from connecting, and does no harm", async () => {
  const ids = ["n1", "n2", "n3"];
  await using cluster = await Cluster.start(...ids);
  assert.equal(await cluster.call("n1", "SET", "a", "1"), "OK");
  await Promise.all(ids.map((id) => cluster.stop(id)));
  const [n1, n2, n3] = ids.map((id) => cluster.peersOf(id)) as [string, string, string];
  // Two addresses are swapped, and nothing listens on the third.
  const list = `n1=${n2},n2=${n1},n3=${n3.replace(/:.*/, ":1")}`;
  for (const id of ids) cluster.start(id, "--cluster", list);
  assert.equal(await cluster.call("n2", "GET", "a"), "1");
  assert.equal(await cluster.call("n3", "SET", "a", "2"), "OK");
});

test("status shows all members from any node, and transfer moves leadership to the named member", async () => {
  await using cluster = await Cluster.start("n1", "n2", "n3");
  await cluster.call("n1", "SET", "a", "1");
  // A machine that is busy may see an election at any time.
  const before = await untilStatus(cluster, "n2", ({ members }) => {
    const roles = members.map(({ report }) => report?.role).sort();
    return String(roles) === "follower,follower,leader";
  });
  assert.deepEqual(
    before.members.map(({ id, kind }) => [id, kind]),
    [
      ["n1", "voter"],
      ["n2", "voter"],
      ["n3", "voter"],
    ],
  );
  const next = before.members.find(({ id }) => id !== before.leader)!.id;
  assert.equal(await done(kvorum(cluster, "n3", "transfer", next)), `${next} is the leader\n`);
  assert.equal(await done(kvorum(cluster, "n3", "transfer", next)), `${next} is the leader\n`);
  const after = await untilStatus(cluster, "n1", ({ leader }) => leader !== "");
  assert.equal(after.leader, next);
  assert.ok(after.term > before.term);
  await done(kvorum(cluster, "n1", "transfer"));
  await untilStatus(cluster, "n1", ({ leader }) => leader !== next && leader !== "");
  const text = await retryOn(/No leader is known/, () => done(kvorum(cluster, "n1", "status")));
  assert.match(
    text,
    /^MEMBER +ROLE +CLIENTS +TERM .*\nn1 .*\nn2 .*\nn3 .*\n\nn\d is the leader\.\n1 member may fail: 3 of 3/,
  );
});

test("a member that is down shows lag in entries, bytes and ms until it is back", async () => {
  await using cluster = await Cluster.start("n1", "n2", "n3");
  await cluster.call("n1", "SET", "a", "1");
  const { leader } = await untilStatus(cluster, "n1", (shown) => shown.leader !== "");
  const [away] = ["n1", "n2", "n3"].filter((id) => id !== leader);
  await cluster.kill(away!);
  for (let i = 0; i < 5; i++) await cluster.call(leader, "SET", "a", "x".repeat(1000));
  const shown = await untilStatus(cluster, leader, ({ members }) => {
    const { lag, problem } = members.find(({ id }) => id === away)!;
    return problem !== undefined && lag !== undefined && lag.bytes > 5000;
  });
  const { lag, problem } = shown.members.find(({ id }) => id === away)!;
  assert.match(problem!, /cannot connect|refused|ECONNREFUSED|nothing listens/i);
  assert.ok(lag!.entries >= 5 && lag!.entries < 50, String(lag!.entries));
  assert.ok(lag!.bytes < 10_000, String(lag!.bytes));
  assert.ok(lag!.ms > 0);
  const caughtUp = (one: Shown): boolean => one.members.every((member) => (member.lag?.entries ?? 0) === 0);
  cluster.start(away!);
  await cluster.serving(away!);
  await untilStatus(cluster, leader, caughtUp);
});

test("a member is added, joins, is promoted and removed, and then exits by itself", async () => {
  await using cluster = await Cluster.start("n1", "n2", "n3");
  await cluster.call("n1", "SET", "a", "1");
  const address = cluster.clientsOf("n4");
  const said = await done(kvorum(cluster, "n2", "member", "add", "n4", address, "--learner"));
  assert.match(
    said,
    /^n4 is announced as a learner\nstart it with: kvorum start --id n4 --listen \S+ --replica-of/,
  );
  assert.match(await done(kvorum(cluster, "n1", "member", "list")), /^n4 +learner .*has not joined yet$/m);
  assert.match(
    (await kvorum(cluster, "n1", "member", "add", "n4", address)).stderr,
    /n4 already has that role/,
  );
  cluster.start("n4", "--replica-of", cluster.clientsOf("n1"));
  assert.equal(await cluster.call("n4", "GET", "a"), "1");
  await done(kvorum(cluster, "n4", "member", "promote", "n4"));
  const { members } = await untilStatus(cluster, "n1", (shown) =>
    shown.members.some((one) => one.id === "n4"),
  );
  assert.equal(members.find(({ id }) => id === "n4")!.kind, "voter");
  await done(kvorum(cluster, "n1", "member", "remove", "n4"));
  const { code, stderr } = await cluster.ended("n4");
  assert.equal(code, 1);
  assert.match(stderr, /^kvorum: n4 was removed from its cluster.*--join.*$/m);
  assert.match((await kvorum(cluster, "n1", "member", "remove", "n4")).stderr, /there is no member n4/);
});

test("a leader that is removed hands over first, and the last voter is not removed", async () => {
  await using cluster = await Cluster.start("n1", "n2");
  await cluster.call("n1", "SET", "a", "1");
  const { leader } = await untilStatus(cluster, "n1", (shown) => shown.leader !== "");
  const other = leader === "n1" ? "n2" : "n1";
  await done(kvorum(cluster, other, "member", "remove", leader));
  assert.equal((await cluster.ended(leader)).code, 1);
  assert.equal(await cluster.call(other, "SET", "a", "2"), "OK");
  const { code, stderr } = await kvorum(cluster, other, "member", "remove", other);
  assert.equal(code, 1);
  assert.equal(stderr, `kvorum: ${other} is the last voter\n`);
});

test("a member that was removed while it was down reports that and exits when restarted", async () => {
  await using cluster = await Cluster.start("n1", "n2", "n3");
  await cluster.call("n1", "SET", "a", "1");
  await cluster.stop("n3");
  await done(kvorum(cluster, "n1", "member", "remove", "n3"));
  const unit = readFileSync("deploy/kvorum.service", "utf8");
  const [, configured] = /^Environment=KVORUM_REMOVED_EXIT_CODE=(.*)$/m.exec(unit)!;
  cluster.start("n3", "--cluster", cluster.list, "--removed-exit-code", configured!);
  const { code, stderr } = await cluster.ended("n3");
  const [, final = ""] = /^RestartPreventExitStatus=(.*)$/m.exec(unit)!;
  assert.ok(final.split(" ").includes(String(code)), `systemd would restart it after exit code ${code}`);
  assert.match(stderr, /^kvorum: n3 was removed from its cluster/m);
  assert.equal(await cluster.call("n1", "SET", "a", "2"), "OK");
});

test("with --rejoin-marker, a removed member stays removed until the marker is deleted", async () => {
  await using cluster = await Cluster.start("n1");
  await cluster.call("n1", "SET", "a", "1");
  const marker = `${cluster.directoryOf("n2")}-marker`;
  const start = (): unknown =>
    cluster.start("n2", "--join", cluster.clientsOf("n1"), "--rejoin-marker", marker);
  const joined = async (): Promise<void> => {
    await untilStatus(cluster, "n1", ({ members }) =>
      members.some(({ id, kind }) => id === "n2" && kind === "voter"),
    );
    await until(() => existsSync(marker), 20);
    assert.equal(await cluster.call("n2", "GET", "a"), "1");
  };
  const remove = (): Promise<string> => done(kvorum(cluster, "n1", "member", "remove", "n2"));
  start();
  await joined();
  await remove();
  assert.equal((await cluster.ended("n2")).code, 1);
  start();
  assert.equal((await cluster.ended("n2")).code, 1);

  rmSync(marker);
  start();
  await cluster.logs("n2", /erasing it to join the cluster again/);
  await joined();

  // A crash during the erasure has left a directory from which no node could start.
  await remove();
  await cluster.ended("n2");
  rmSync(marker);
  writeFileSync(join(cluster.directoryOf("n2"), "erasing"), "");
  rmSync(join(cluster.directoryOf("n2"), "hard-state"));
  start();
  await joined();
});

test("--rejoin-marker erases nothing unless another member confirms the removal", async () => {
  await using cluster = await Cluster.start("n1", "n2");
  await cluster.call("n1", "SET", "a", "1");
  const [other, removed] = ["n1", "n2"];
  await done(kvorum(cluster, other, "member", "remove", removed));
  await cluster.ended(removed);
  cluster.copyDisk(removed, "n9");
  const identityOf = (id: string): string =>
    JSON.parse(readFileSync(join(cluster.directoryOf(id), "identity.json"), "utf8")).incarnation;

  // The ID joins again with a new directory, and then the old one is put back.
  cluster.loseDisk(removed);
  cluster.start(removed, "--join", cluster.clientsOf(other));
  await untilStatus(
    cluster,
    other,
    ({ members }) => members.filter(({ kind }) => kind === "voter").length === 2,
  );
  await cluster.kill(removed);
  cluster.loseDisk(removed);
  cluster.copyDisk("n9", removed);
  cluster.start(removed, "--cluster", cluster.list, "--rejoin-marker", `${cluster.directoryOf("n9")}-marker`);
  const { code, stderr } = await cluster.ended(removed);
  assert.equal(code, 1);
  assert.doesNotMatch(stderr, /erasing/);
  assert.equal(identityOf(removed), identityOf("n9"));
});

test("a learner that cannot be reached is not promoted, and the line says how far it lags", async () => {
  await using cluster = await Cluster.start("n1");
  await cluster.call("n1", "SET", "a", "1");
  cluster.start("n2", "--replica-of", cluster.clientsOf("n1"));
  await cluster.call("n2", "GET", "a");
  await cluster.kill("n2");
  for (let i = 0; i < 3; i++) await cluster.call("n1", "SET", "a", "x");
  const { code, stderr } = await kvorum(cluster, "n1", "member", "promote", "n2", "--wait", "1");
  assert.equal(code, 1);
  assert.match(
    stderr,
    /^kvorum: n2 is not a voter yet: it lags by \d+ entries, .* B, \d+ ms; try again.*\n$/,
  );
});

test("an in-memory node reports that it has no other members", async () => {
  await using node = await SpawnedNode.start();
  const at = ["-c", `127.0.0.1:${node.port}`];
  for (const words of [["member", "add", "n2", "127.0.0.1:7001"], ["member", "remove", "n2"], ["transfer"]]) {
    const { code, stderr } = await runKvorum([...words, ...at]);
    assert.equal(code, 1);
    assert.match(stderr, /^kvorum: this node was started with --memory: it has no other members.*\n$/);
  }
  const shown = JSON.parse(await done(runKvorum(["status", "--json", ...at]))) as Shown;
  assert.equal(shown.leader, shown.members[0]!.id);
});

test("KVORUM refuses what it cannot understand", async () => {
  await using cluster = await Cluster.start("n1");
  await cluster.serving("n1");
  const client = await RawClient.connect(6379, cluster.hostOf("n1"));
  for (const [words, reply] of [
    [["ADD", "n 4", "127.0.0.1:1"], /^-ERR the id of a member is/],
    [["ADD", "n4", "127.0.0.1"], /^-ERR expected where its clients connect/],
    [["ADD", "n4", "127.0.0.1:60000"], /^-ERR a port from 1 to 55535/],
    [["ADD", "n4", "127.0.0.1:1", "VOTER"], /^-ERR syntax error/],
    [["TRANSFER", "n1", "n2"], /^-ERR syntax error/],
    [["TRANSFER"], /^-ERR there is no other voter/],
    [["PROMOTE", "n9"], /^-ERR there is no member n9/],
    [["NONSENSE"], /^-ERR unknown subcommand 'NONSENSE'. Try KVORUM HELP/],
  ] as const)
    assert.match(String(await client.call("KVORUM", ...words)), reply);
  client.socket.destroy();
});
