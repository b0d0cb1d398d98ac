import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { call } from "../../src/replica/caller.ts";
import { Cluster } from "../support/cluster.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

const admin = "user default off\nuser admin on >root ~* &* +@all\n";

/** Returns those of the logins ("NAME PASSWORD") that a node accepts. */
async function accepted(client: RawClient, ...logins: readonly string[]): Promise<string[]> {
  const found: string[] = [];
  for (const login of logins)
    if ((await client.call("AUTH", ...login.split(" "))) === "OK") found.push(login);
  await client.call("AUTH", "admin", "root");
  return found;
}

test("a restart loads the file only if it has changed, and deletes only the users that came from it", async () => {
  using folder = new TemporaryFolder();
  const path = join(folder.path, "users.acl");
  const logins = ["app one", "app two", "app three", "old x", "extra x"];
  const start = async (text: string, check: (client: RawClient) => Promise<void>): Promise<void> => {
    writeFileSync(path, text);
    await using node = await SpawnedNode.startIn(folder.path, "--aclfile", path);
    await using client = await RawClient.connect(node.port);
    assert.match(String(await client.call("GET", "a")), /^-NOAUTH/);
    await check(client);
  };
  const first = `${admin}user app on >one ~* +@all -replicaof (+json.get ~a)\nuser old on >x\n`;
  await start(first, async (client) => {
    assert.deepEqual(await accepted(client, ...logins), ["app one", "old x"]);
    assert.match(
      String(await client.call("ACL", "LIST")),
      /user app on #scrypt-\S+ ~\* resetchannels \+@all -replicaof \(/,
    );
    await client.call("ACL", "SETUSER", "app", "resetpass", ">two");
    await client.call("ACL", "SETUSER", "extra", "on", ">x");
  });
  await start(`# only a comment is new\r\n${first}`, async (client) => {
    assert.deepEqual(await accepted(client, ...logins), ["app two", "old x", "extra x"]);
  });
  await start(`${admin}user app on >three\n`, async (client) => {
    assert.deepEqual(await accepted(client, ...logins), ["app three", "extra x"]);
  });
});

test("ACL LOAD replaces all users or none, and reads what ACL SAVE has written", async () => {
  using folder = new TemporaryFolder();
  const path = join(folder.path, "users.acl");
  writeFileSync(path, admin);
  await using node = await SpawnedNode.start("--aclfile", path);
  await using client = await RawClient.connect(node.port);
  await client.call("AUTH", "admin", "root");
  await client.call("ACL", "SETUSER", "saved", "on", ">Zq9", "(+get ~a)");
  assert.equal(await client.call("ACL", "SAVE"), "OK");
  const saved = readFileSync(path, "utf8");
  assert.doesNotMatch(saved, /Zq9|>/);
  assert.match(String(await client.call("KVORUM", "LOADUSERS", "*", "", "", "")), /^-ERR unknown/);
  const list = await client.call("ACL", "LIST");
  await client.call("ACL", "SETUSER", "unsaved", "on", "nopass");
  await using unsaved = await RawClient.connect(node.port);
  await unsaved.call("AUTH", "unsaved", "x");

  writeFileSync(path, "user new on\nuser wrong +nonsense\n");
  assert.match(
    String(await client.call("ACL", "LOAD")),
    /^-ERR .*users.acl:2: .*nonsense.* No user was changed$/,
  );
  assert.deepEqual(await client.call("ACL", "USERS"), ["admin", "default", "saved", "unsaved"]);

  writeFileSync(path, saved);
  assert.equal(await client.call("ACL", "LOAD"), "OK");
  assert.deepEqual(await client.call("ACL", "LIST"), list);
  await unsaved.rest();

  writeFileSync(path, saved.replace(/^user default .*$/m, ""));
  assert.equal(await client.call("ACL", "LOAD"), "OK");
  assert.deepEqual(await client.call("ACL", "LIST"), list, "omitting default does not open the node");
});

test("members share the loaded users, and one with an outdated file does not restore them", async () => {
  using folder = new TemporaryFolder();
  const [current, outdated] = [join(folder.path, "current"), join(folder.path, "outdated")];
  for (const path of [current, outdated]) writeFileSync(path, `${admin}user app on >old\n`);
  await using cluster = new Cluster(["n1", "n2", "n3"]);
  const start = (id: string, ...options: readonly string[]): unknown =>
    cluster.start(id, "--cluster", cluster.list, ...options);
  const loginsAt = async (id: string): Promise<string[]> => {
    await cluster.serving(id);
    await using client = await cluster.client(id);
    await client.call("AUTH", "admin", "root");
    assert.equal(await client.call("DBSIZE"), 0);
    return await accepted(client, "app old", "app new");
  };
  start("n1", "--aclfile", current);
  start("n2", "--aclfile", outdated);
  start("n3");
  assert.deepEqual(
    [await loginsAt("n1"), await loginsAt("n2"), await loginsAt("n3")],
    [["app old"], ["app old"], ["app old"]],
  );

  writeFileSync(current, `${admin}user app on >new\n`);
  await using client = await cluster.client("n1");
  await client.call("AUTH", "admin", "root");
  assert.equal(await client.call("ACL", "LOAD"), "OK");
  // n2 restarts with an unchanged file, and n3 gets one for the first time.
  for (const id of ["n2", "n3"]) {
    await cluster.stop(id);
    start(id, "--aclfile", outdated);
    await cluster.logs(id, /users in this node's configuration are not in effect/);
    assert.deepEqual(await loginsAt(id), ["app new"]);
  }
});

test("a node whose users are not loaded is still protected by its line for default", async () => {
  using folder = new TemporaryFolder();
  const path = join(folder.path, "users.acl");
  writeFileSync(path, "user app on >x\n");
  await using cluster = new Cluster(["n1"]);
  cluster.start("n1", "--aclfile", path);
  await cluster.logs("n1", /loaded 1 configured user/);
  writeFileSync(path, "user default on >own ~* &* +@all\n");
  cluster.start("n2", "--aclfile", path, "--replica-of", cluster.clientsOf("n1"));
  await cluster.logs("n2", /are not in effect/);
  await using client = await cluster.client("n2");
  assert.match(String(await client.call("GET", "a")), /^-NOAUTH/);
  assert.equal(await client.call("AUTH", "own"), "OK");
  assert.match(String(await client.call("ACL", "SETUSER", "default", "-get")), /^-ERR .* not stored/);
});

test("a stored rule that is not enforced survives ACL SAVE and a restart, but is rejected in the file", async () => {
  using folder = new TemporaryFolder();
  const path = join(folder.path, "users.acl");
  writeFileSync(path, "");
  {
    await using node = await LiveServer.start({ aclFile: path });
    await call(node.server.replica, ["KVORUM", "USER", "app", "on", "nopass", "~*", "+@all", "-json.get|k"]);
    using client = await RawClient.connect(node.port);
    assert.equal(await client.call("ACL", "SETUSER", "app", "-set"), "OK");
    assert.equal(await client.call("ACL", "SAVE"), "OK");
  }
  await using node = await SpawnedNode.start("--aclfile", path);
  using client = await RawClient.connect(node.port);
  assert.match(String(await client.call("ACL", "LIST")), /user app on nopass .* \+@all -set,/);
  writeFileSync(path, "user app on +@all -json.get|k\n");
  assert.match(String(await client.call("ACL", "LOAD")), /rule 3 \(-json.get\|k\): Denying a first argument/);
});
