import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

async function login(port: number, password: string): Promise<string> {
  await using client = await RawClient.connect(port);
  return String(await client.call("AUTH", password)).split(" ")[0]!;
}

test("--reset-default-user at one member restores access at all members", async () => {
  await using cluster = await Cluster.start("n1", "n2", "n3");
  await cluster.call("n1", "SET", "key", "value");
  await cluster.call("n1", "ACL", "SETUSER", "shop", "on", ">own", "+get", "~*");
  assert.equal(await cluster.call("n1", "ACL", "SETUSER", "default", "off", "-@all", ">old", "(+get)"), "OK");
  const restarted = "n2";
  await cluster.stop(restarted);
  cluster.start(restarted, "--reset-default-user", "--requirepass", "new");
  await cluster.logs(restarted, /the user default was reset/);
  for (const id of ["n1", "n2", "n3"]) {
    await using client = await cluster.client(id);
    // A linearizable read as another user waits until this member has applied the reset.
    await client.call("AUTH", "shop", "own");
    assert.equal(await client.call("GET", "key"), "value");
    assert.match(String(await client.call("AUTH", "old")), /^-WRONGPASS/);
    assert.equal(await client.call("AUTH", "new"), "OK");
    assert.match(
      String(await client.call("ACL", "LIST")),
      /^user default on \S+ #\S+ ~\* &\* \+@all,user shop/,
    );
  }
});

test("--reset-default-user at a single node restores the initial rules, and requirepass takes effect again", async () => {
  using folder = new TemporaryFolder();
  {
    await using node = await SpawnedNode.startIn(folder.path);
    await using client = await RawClient.connect(node.port);
    assert.equal(await client.call("ACL", "SETUSER", "default", "off", "-@all"), "OK");
  }
  await using node = await SpawnedNode.startIn(folder.path, "--reset-default-user");
  await using client = await RawClient.connect(node.port);
  assert.deepEqual(await client.call("ACL", "LIST"), ["user default on nopass ~* &* +@all"]);
  assert.match(String(await client.call("KVORUM", "DROPUSER", "default")), /^-ERR unknown/);
  assert.equal(await client.call("ACL", "SETUSER", "default", "off"), "OK");
  await node.kill();
  {
    await using reset = await SpawnedNode.startIn(
      folder.path,
      "--reset-default-user",
      "--requirepass",
      "first",
    );
    await using admin = await RawClient.connect(reset.port);
    await admin.call("AUTH", "first");
    // Rules that change nothing do not replace requirepass.
    assert.equal(await admin.call("ACL", "SETUSER", "default", "on", "+@all"), "OK");
  }
  await using later = await SpawnedNode.startIn(folder.path, "--requirepass", "second");
  assert.deepEqual(
    [await login(later.port, "first"), await login(later.port, "second")],
    ["-WRONGPASS", "OK"],
  );
});

test("a login with a trailing NUL byte does not replace the stored password", async () => {
  using folder = new TemporaryFolder();
  {
    await using node = await SpawnedNode.startIn(folder.path);
    await using client = await RawClient.connect(node.port);
    assert.equal(await client.call("CONFIG", "SET", "requirepass", "secret"), "OK");
  }
  await using node = await SpawnedNode.startIn(folder.path);
  await login(node.port, "secret\0");
  assert.equal(await login(node.port, "secret"), "OK");
});
