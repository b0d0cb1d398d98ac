import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { execFile } from "node:child_process";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { limits } from "../../src/base/limits.ts";
import { hmac } from "../../src/platform/hmac.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { requireProgram } from "../support/programs.ts";
import { RawClient } from "../support/server/raw-client.ts";

/** What unauthenticated clients and users with limited permissions can do on the etcd port. */
const password = "secret";
const front = await Front.start({ requirepass: password });
const url = `http://127.0.0.1:${front.port}`;
const client = await GrpcClient.connect(front.port);
const admin = await RawClient.connect(front.redis.port);
await admin.call("AUTH", password);
const root = await logIn(client, "root", password);
after(async () => {
  admin[Symbol.dispose]();
  await client[Symbol.asyncDispose]();
  await front[Symbol.asyncDispose]();
});

const run = promisify(execFile);
const key = Buffer.from("a");

async function logIn(at: GrpcClient, name: string, word: string): Promise<{ token: string }> {
  const { token } = await at.call(
    "Auth/Authenticate",
    ["AuthenticateRequest", { name, password: word }],
    "AuthenticateResponse",
  );
  return { token };
}

/** Logs in a new user whose role, of the same name, grants the keys that begin with "a". */
async function newUser(name: string): Promise<{ token: string }> {
  const perm = { permType: 2, key, range_end: Buffer.from("b") };
  await admin.call("ACL", "SETUSER", name, "on", "nopass");
  await client.call("Auth/RoleAdd", ["AuthRoleAddRequest", { name }], "HeaderOnly", root);
  await client.call(
    "Auth/RoleGrantPermission",
    ["AuthRoleGrantPermissionRequest", { name, perm }],
    "HeaderOnly",
    root,
  );
  await client.call(
    "Auth/UserGrantRole",
    ["AuthUserGrantRoleRequest", { user: name, role: name }],
    "HeaderOnly",
    root,
  );
  return logIn(client, name, "");
}

test("members, status and metrics require authentication", async () => {
  const user = await newUser("viewer");
  for (const method of ["Cluster/MemberList", "Maintenance/Status"]) {
    await rejects(client.call(method, ["Nothing", {}], "HeaderOnly"), { code: 3 });
    await client.call(method, ["Nothing", {}], "HeaderOnly", user);
  }
  const list = await fetch(`${url}/v3/cluster/member/list`, { method: "POST", body: "{}" });
  deepEqual(((await list.json()) as { members: unknown }).members, [{ clientURLs: [url] }]);
  equal((await fetch(`${url}/metrics`)).status, 401);
  for (const [login, status] of [
    ["viewer:", 403],
    [`default:${password}`, 200],
  ] as const)
    equal(
      (await fetch(`${url}/metrics`, { headers: { authorization: `Basic ${btoa(login)}` } })).status,
      status,
    );
});

const etcdctl = requireProgram("etcdctl");

test("etcdctl logs in before it asks for members and status", etcdctl, async () => {
  const { stdout } = await run(etcdctl.path, [
    "--endpoints",
    url,
    "--user",
    `root:${password}`,
    "member",
    "list",
  ]);
  ok(stdout.includes(url));
  const status = await run(etcdctl.path, [
    "--endpoints",
    url,
    "--user",
    `root:${password}`,
    "endpoint",
    "status",
  ]);
  ok(status.stdout.includes(url));
});

test("Patroni finds the members, and then logs in", requireProgram("patroni"), async () => {
  const settings = {
    hosts: `127.0.0.1:${front.port}`,
    username: "root",
    password,
    scope: "shop",
    name: "p1",
    ttl: 30,
    retry_timeout: 30,
  };
  const program = `import os; from patroni.dcs.etcd3 import Etcd3; Etcd3(${JSON.stringify(settings)}).take_leader(); os._exit(0)`;
  await run("/usr/bin/python3", ["-c", program], { timeout: 60_000 });
  equal(await admin.call("GET", "/service/shop/leader"), "p1");
});

test("wrong passwords are logged, and delay subsequent logins", async () => {
  const answered: string[] = [];
  await Promise.allSettled([..."123456"].map((word) => logIn(client, "root", word)));
  match(
    String(await admin.call("ACL", "LOG", "1")),
    /^count,6,reason,auth,.*object,etcd,username,default,.*addr=127/,
  );
  const caller = { remoteAddress: "127.0.0.1:1", localAddress: "" };
  ok(!front.redis.server.access.logins.isPrompt(caller, "default"));
  await Promise.allSettled(
    ["7", password].map((word) => logIn(client, "root", word).finally(() => answered.push(word))),
  );
  deepEqual(answered, ["7", password]);
});

test("a token cannot be derived from the password alone", async () => {
  const ask = (at: GrpcClient, token: string) =>
    at.call("KV/Range", ["RangeRequest", { key }], "HeaderOnly", { token });
  await rejects(ask(client, `${root.token.split(".")[0]}.1.${hmac(password, "1")}`), { code: 16 });
  await using other = await Front.start({ requirepass: password }, "a secret of members");
  await using there = await GrpcClient.connect(other.port);
  await rejects(ask(there, root.token), { code: 16 });
});

test("a watch ends when its user or role is removed, and other watches continue", async () => {
  const watches = [];
  for (const name of ["removed", "narrowed", "kept"]) {
    const watch = client.open("Watch/Watch", "WatchRequest", "WatchResponse", await newUser(name));
    watch.send({ create_request: { key } });
    equal((await watch.next()).value!.canceled, false);
    watches.push(watch);
  }
  await admin.call("ACL", "DELUSER", "removed");
  await client.call("Auth/RoleDelete", ["AuthRoleDeleteRequest", { role: "narrowed" }], "HeaderOnly", root);
  await admin.call("SET", "a", "1");
  equal((await watches.pop()!.next()).value!.events.length, 1);
  for (const watch of watches)
    await rejects(watch.next(), { code: 14, message: /permissions of the user have changed/ });
});

test("a request that was begun before its user was removed is refused", async () => {
  const put = client.open("KV/Put", "PutRequest", "PutResponse", await newUser("late"));
  await client.call("Auth/UserDelete", ["AuthUserDeleteRequest", { name: "late" }], "HeaderOnly", root);
  put.send({ key });
  put.endRequests();
  await rejects(put.next(), { code: 14 });
});

test("a lease that holds other users' keys is refused in transactions and for locks", async () => {
  const user = await newUser("tenant");
  const lease = BigInt(String(await admin.call("LEASE", "GRANT", "600000")));
  const request = { success: [{ request_txn: { failure: [{ request_put: { key, lease } }] } }] };
  await client.call("KV/Txn", ["TxnRequest", request], "HeaderOnly", user);
  await admin.call("LEASE", "SET", String(lease), "other", "1");
  await rejects(client.call("KV/Txn", ["TxnRequest", request], "HeaderOnly", user), { code: 7 });
  await rejects(
    client.call("v3lockpb.Lock/Lock", ["LockRequest", { name: key, lease }], "HeaderOnly", user),
    { code: 7 },
  );
});

test("if an operation has two puts, the one that was checked is executed", async () => {
  const put = (name: string): Buffer => Buffer.from([0x12, 3, 0x0a, 1, name.charCodeAt(0)]);
  // The value of a PutRequest has the field number of a transaction's operations.
  await client.call(
    "KV/Txn",
    ["PutRequest", { value: Buffer.concat([put("z"), put("a")]) }],
    "HeaderOnly",
    await newUser("twice"),
  );
  deepEqual(await admin.call("MGET", "a", "z"), ["", null]);
});

test("an unauthenticated client's requests are limited in size and number", async () => {
  await using guarded = await Front.start({ requirepass: password });
  await using unauthenticated = await GrpcClient.connect(guarded.port);
  const long = "x".repeat(2 * limits.unauthenticatedRequestBytesMax);
  await rejects(logIn(unauthenticated, "root", long), { code: 8 });
  const body = JSON.stringify({ name: "root", password: long });
  equal(
    (await fetch(`http://127.0.0.1:${guarded.port}/v3/auth/authenticate`, { method: "POST", body })).status,
    413,
  );
  for (let i = 0; i < limits.unauthenticatedCallsMax; i++)
    unauthenticated.open("Auth/Authenticate", "Nothing", "Nothing");
  await rejects(logIn(unauthenticated, "root", password), /REFUSED_STREAM/);
});
