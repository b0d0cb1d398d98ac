import assert from "node:assert/strict";
import { appendFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { oldRelease, requirePreviousRelease } from "../support/old-release.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { poll } from "../support/until.ts";

/** Returns the candidates with which a member serves a read. "" stands for no login. */
async function accepted(cluster: Cluster, id: string, ...candidates: string[]): Promise<string[]> {
  await cluster.serving(id);
  const valid: string[] = [];
  for (const password of candidates) {
    using client = await cluster.client(id);
    if (password !== "" && (await client.call("AUTH", password)) !== "OK") continue;
    if ((await client.call("GET", "key")) === null) valid.push(password);
  }
  return valid;
}

async function send(cluster: Cluster, id: string, password: string, line: string): Promise<void> {
  await cluster.serving(id);
  using client = await cluster.client(id);
  if (password !== "") assert.equal(await client.call("AUTH", password), "OK");
  assert.equal(await client.call(...line.split(" ")), "OK");
}

async function restart(cluster: Cluster, id: string, password: string, ...more: string[]): Promise<void> {
  await cluster.stop(id);
  cluster.start(id, "--requirepass", password, ...more);
}

async function assertRefused(cluster: Cluster, id: string): Promise<void> {
  const { code, stderr } = await cluster.ended(id);
  assert.match(stderr, /requirepass \(--requirepass\) .* may be outdated; .* --reset-default-user/);
  assert.equal(code, 1);
}

test("a changed requirepass applies after ACL rules have changed the default user, and keeps those rules", async () => {
  await using cluster = await Cluster.startWith([], "n1");
  await send(cluster, "n1", "", "ACL SETUSER default -flushall");
  await restart(cluster, "n1", "first");
  assert.deepEqual(await accepted(cluster, "n1", "", "first"), ["first"]);
  await restart(cluster, "n1", "zweites Paßwort");
  assert.deepEqual(await accepted(cluster, "n1", "", "first", "zweites Paßwort"), ["zweites Paßwort"]);
  using client = await cluster.client("n1");
  await client.call("AUTH", "zweites Paßwort");
  assert.match(String(await client.call("FLUSHALL")), /^-NOPERM/);
  assert.equal(await client.call("ACL", "SETUSER", "default", "nopass"), "OK");
  await restart(cluster, "n1", "zweites Paßwort");
  assert.deepEqual(await accepted(cluster, "n1", "", "zweites Paßwort"), ["zweites Paßwort"]);

  await restart(cluster, "n1", "first");
  await assertRefused(cluster, "n1");
  cluster.start("n1", "--requirepass", "first", "--reset-default-user");
  assert.deepEqual(await accepted(cluster, "n1", "first", "zweites Paßwort"), ["first"]);
});

test("an unchanged or outdated requirepass does not undo a rotation", async () => {
  await using cluster = await Cluster.startWith(["--requirepass", "a"], "n1", "n2", "n3");
  await send(cluster, "n1", "a", "ACL SETUSER default resetpass >b");
  await send(cluster, "n2", "b", "CONFIG SET requirepass c");
  for (const [id, outdated] of Object.entries({ n1: "a", n2: "b" })) {
    await restart(cluster, id, outdated);
    assert.deepEqual(await accepted(cluster, id, outdated, "c"), ["c"]);
    await cluster.logs(
      id,
      /requirepass \(--requirepass\) has no effect: the user default has another password/,
    );
  }
  await restart(cluster, "n3", "d");
  for (const id of ["n3", "n1"]) assert.deepEqual(await accepted(cluster, id, "c", "d"), ["d"]);
  await restart(cluster, "n1", "a");
  assert.deepEqual(await accepted(cluster, "n1", "a", "d"), ["d"]);
  await restart(cluster, "n2", "e", "--reset-default-user");
  assert.deepEqual(await accepted(cluster, "n2", "e", "d"), ["e"]);
  await send(cluster, "n2", "e", "ACL SETUSER default nopass");
  await restart(cluster, "n1", "a");
  await assertRefused(cluster, "n1");
});

test("an added requirepass replaces the password of an ACL file, and an edit of the file does not restore it", async () => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "users.acl");
  writeFileSync(file, "user default on >a ~* +@all\n");
  await using cluster = await Cluster.startWith(["--aclfile", file], "n1");
  await send(cluster, "n1", "a", "ACL LOAD");
  for (const line of ["", "user shop on >secret ~* +@all\n"]) {
    appendFileSync(file, line);
    await restart(cluster, "n1", "b", "--aclfile", file);
    assert.deepEqual(await accepted(cluster, "n1", "a", "b"), ["b"]);
  }
  await send(cluster, "n1", "b", "AUTH shop secret");
});

test("the members of all shards on a machine wait for its changed requirepass", async () => {
  await using cluster = await Cluster.startWith(["--requirepass", "a", "--shards", "2"], "n1");
  await send(cluster, "n1", "a", "ACL SETUSER default -flushall");
  await restart(cluster, "n1", "b", "--shards", "2");
  const replies = await Promise.all(
    ["a", "b"].map(async (password) => {
      using client = await poll(() => RawClient.connect(6380, cluster.hostOf("n1")).catch(() => undefined));
      await client.call("AUTH", password);
      return String(await client.call("ACL", "WHOAMI"));
    }),
  );
  await cluster.stop("n1");
  assert.deepEqual(replies, ["-NOAUTH Authentication required.", "default"]);
});

test("a new node or a replica never changes the password", async () => {
  const secret = ["--cluster-secret", "members"];
  await using cluster = await Cluster.startWith(["--requirepass", "a", ...secret], "n1");
  await send(cluster, "n1", "a", "ACL SETUSER default resetpass >b");
  const replica = ["--replica-of", cluster.clientsOf("n1"), ...secret];
  cluster.start("n2", "--requirepass", "a", ...replica);
  assert.deepEqual(await accepted(cluster, "n2", "a", "b"), ["b"]);
  await restart(cluster, "n2", "unknown", ...replica);
  await assertRefused(cluster, "n2");
  cluster.start("n3", "--requirepass", "unknown", "--join", cluster.clientsOf("n1"), ...secret);
  await assertRefused(cluster, "n3");
});

test("a member with a new requirepass serves nobody until it has reached a leader", async () => {
  await using cluster = await Cluster.start("n1", "n2");
  await send(cluster, "n1", "", "ACL SETUSER default -flushall");
  await cluster.stop("n2");
  await restart(cluster, "n1", "new", "--write-timeout", "2000");
  await cluster.logs("n1", /requirepass has changed: clients wait/);
  using client = await cluster.client("n1");
  assert.match(String(await client.call("CONFIG", "GET", "dir")), /^-LOADING/);
  assert.equal(await client.call("AUTH", "new"), "OK");
  assert.match(String(await client.call("INFO")), /loading:0/);
  cluster.start("n2");
  // A read waits only for the short write timeout, and the start of a process can take longer.
  await cluster.logs("n1", /requirepass .* is now the password/);
  for (const id of ["n1", "n2"]) assert.deepEqual(await accepted(cluster, id, "", "new"), ["new"]);
});

test(
  "an upgrade keeps a rotated password, and then applies a changed one",
  requirePreviousRelease("the other tests of this file"),
  async () => {
    await using cluster = new Cluster(["n1", "n2"]);
    cluster.program = oldRelease();
    for (const id of ["n1", "n2"]) cluster.start(id, "--cluster", cluster.list, "--requirepass", "a");
    await cluster.logs("n1", /(leads|follows \S+) in term/);
    await send(cluster, "n1", "a", "ACL SETUSER default resetpass >b");
    cluster.program = undefined;
    for (const [id, password] of Object.entries({ n1: "b", n2: "a" })) {
      await restart(cluster, id, password);
      assert.deepEqual(await accepted(cluster, id, "a", "b"), ["b"]);
    }
    await restart(cluster, "n2", "c");
    assert.deepEqual(await accepted(cluster, "n2", "b", "c"), ["c"]);
  },
);

test(
  "a single node applies a password that changes together with its upgrade",
  requirePreviousRelease("the other tests of this file"),
  async () => {
    await using cluster = new Cluster(["n1"]);
    cluster.program = oldRelease();
    cluster.start("n1", "--requirepass", "a");
    await send(cluster, "n1", "a", "ACL SETUSER default -flushall");
    cluster.program = undefined;
    await restart(cluster, "n1", "b");
    assert.deepEqual(await accepted(cluster, "n1", "a", "b"), ["b"]);
  },
);
