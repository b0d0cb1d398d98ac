import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { Front } from "../support/etcd/front.ts";
import { etcd, startEtcd } from "../support/etcd/real-etcd.ts";
import { EtcdKeys } from "./etcd-source.ts";
import { connect, importFrom } from "./source-keys.ts";

/** Resolves with the first response of a watch that has events or is canceled. */
async function watchFrom(port: number, revision: bigint): Promise<string> {
  const create_request = { key: btoa("\0"), range_end: btoa("\0"), start_revision: String(revision) };
  const body = JSON.stringify({ create_request });
  const response = await fetch(`http://127.0.0.1:${port}/v3/watch`, { method: "POST", body });
  let text = "";
  for await (const bytes of response.body!) {
    text += Buffer.from(bytes);
    if (/events|canceled/.test(text)) break;
  }
  return text;
}

test("revisions continue above etcd's, also in a cluster that had the keys already", etcd, async () => {
  await using source = await startEtcd();
  await using target = await Front.start();
  await using theirs = await EtcdKeys.connect(source.port);
  await using ours = await EtcdKeys.connect(target.port);
  const url = `etcd://127.0.0.1:${source.port}`;
  const { port } = target.redis;
  await theirs.fill(Array<string>(50).fill("a"), "1");
  await theirs.put("b", "2");
  await theirs.grant(77n, 1_000n);
  // An import by an earlier release has left the keys with low revisions.
  for (const [key, value] of Object.entries({ a: "1", b: "2" })) await ours.put(key, value);
  const before = await importFrom(url, port, "--verify");
  match(
    before.stderr,
    /^a lower revision in the cluster, 2 keys.*\nleases missing.*: 4d\nnot copied: the revision 52/,
  );
  equal(before.code, 1);
  const waiting = watchFrom(target.port, 53n);
  for (let round = 0; round < 2; round++) {
    equal((await importFrom(url, port)).code, 0);
    // etcd accepts writes until its clients have switched over.
    await theirs.fill(Array<string>(50).fill("b"), "2");
    const last = (await theirs.all()).at(-1)!.mod_revision;
    for (const { create_revision } of await ours.all()) ok(create_revision > last);
    match(await watchFrom(target.port, last + 1n), /compact_revision/);
  }
  match(await waiting, /compact_revision/);
  const after = await importFrom(url, port, "--verify");
  deepEqual([after.code, after.stderr], [0, ""]);
});

test("etcd roles and users are created, and are reported until they have passwords", etcd, async () => {
  await using source = await startEtcd();
  await using target = await Front.start({ requirepass: "ours" });
  await using theirs = await EtcdKeys.connect(source.port);
  const { client } = theirs;
  for (const name of ["root", "app"])
    await client.call("Auth/UserAdd", ["AuthUserAddRequest", { name, password: "x" }], "HeaderOnly");
  await client.call("Auth/RoleAdd", ["AuthRoleAddRequest", { name: "app reader" }], "HeaderOnly");
  const perm = { permType: 0, key: Buffer.from("/app/"), range_end: Buffer.from("/app0") };
  const permission = { name: "app reader", perm };
  await client.call("Auth/RoleGrantPermission", ["AuthRoleGrantPermissionRequest", permission], "HeaderOnly");
  const grant = { user: "app", role: "app reader" };
  await client.call("Auth/UserGrantRole", ["AuthUserGrantRoleRequest", grant], "HeaderOnly");
  const words = [`etcd://127.0.0.1:${source.port}`, target.redis.port, "--password", "ours"] as const;
  const copied = await importFrom(...words);
  match(copied.stdout, /\nroles created: app reader\nusers created: app\nuser root: logs in/);
  match(copied.stderr, /^users that need a password.*, 1 user: app\n$/);
  equal(copied.code, 1);
  await using redis = connect(target.redis.port, 0, "ours");
  await redis.call("ACL", "SETUSER", "app", ">new");
  equal((await importFrom(...words, "--verify")).code, 0);

  await using ours = await EtcdKeys.connect(target.port);
  const post = async (method: string, body: object, token = ""): Promise<Response> =>
    fetch(`http://127.0.0.1:${target.port}/v3/${method}`, {
      ...{ method: "POST", body: JSON.stringify(body), headers: { authorization: token } },
    });
  const logIn = (name: string, password: string) =>
    ours.client.call(
      "Auth/Authenticate",
      ["AuthenticateRequest", { name, password }],
      "AuthenticateResponse",
    );
  await logIn("root", "ours");
  const { token } = await logIn("app", "new");
  const allowed = async (method: string, key: string) => (await post(method, { key: btoa(key) }, token)).ok;
  deepEqual(
    [await allowed("kv/range", "/app/a"), await allowed("kv/put", "/app/a"), await allowed("kv/range", "/b")],
    [true, false, false],
  );
});

test("keys that come from etcd are not evicted", etcd, async () => {
  await using source = await startEtcd();
  await using target = await Front.start({ maxmemoryBytes: 8_000_000, maxmemoryPolicy: "allkeys-random" });
  await using theirs = await EtcdKeys.connect(source.port);
  await using cache = connect(target.redis.port);
  const names = Array.from({ length: 50 }, (_, i) => `/registry/${i}`);
  await theirs.fill(names, "object");
  equal((await importFrom(`etcd://127.0.0.1:${source.port}`, target.redis.port)).code, 0);
  for (let i = 0; i < 600; i++) await cache.set(`cached ${i}`, Buffer.alloc(50_000));
  ok((await cache.dbsize()) < 300);
  equal(await cache.exists(names), names.length);
});
