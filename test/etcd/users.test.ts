import { deepEqual, match, rejects } from "node:assert/strict";
import { test } from "node:test";
import type { Draft, MessageName } from "../../src/etcd/messages/schema.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient, GrpcError } from "../support/etcd/grpc.ts";
import { etcd, startEtcd } from "../support/etcd/real-etcd.ts";
import { converse } from "../support/server-harness.ts";

const bytes = (text: string): Buffer => Buffer.from(text);

test("users are created and changed as in etcd, and Redis clients see the same users", async () => {
  await using front = await Front.start();
  await using client = await GrpcClient.connect(front.port);
  let token = "";
  const call = async <Name extends MessageName>(method: string, name: Name, draft: Draft<Name>) => {
    await client.call(`Auth/${method}`, [name, draft], "HeaderOnly", token === "" ? {} : { token });
  };
  const logIn = async (name: string, password: string): Promise<void> => {
    const request = ["AuthenticateRequest", { name, password }] as const;
    ({ token } = await client.call("Auth/Authenticate", request, "AuthenticateResponse"));
  };
  const read = () =>
    client.call("KV/Range", ["RangeRequest", { key: bytes("a") }], "RangeResponse", { token });

  await rejects(call("AuthEnable", "Nothing", {}), {
    code: 9,
    message: "etcdserver: root user does not exist",
  });
  await call("UserAdd", "AuthUserAddRequest", { name: "root", password: "first" });
  await rejects(call("UserAdd", "AuthUserAddRequest", { name: "root", password: "2" }), {
    code: 9,
    message: /already exists/,
  });
  await rejects(call("AuthEnable", "Nothing", {}), { code: 9, message: /does not have root role/ });
  await rejects(call("UserGrantRole", "AuthUserGrantRoleRequest", { user: "root", role: "other" }), {
    code: 9,
    message: /role name not found/,
  });
  await call("UserGrantRole", "AuthUserGrantRoleRequest", { user: "root", role: "root" });
  await call("AuthEnable", "Nothing", {});
  await rejects(call("UserAdd", "AuthUserAddRequest", { name: "ann", password: "1" }), {
    code: 3,
    message: "etcdserver: user name is empty",
  });

  await logIn("root", "first");
  await call("UserAdd", "AuthUserAddRequest", { name: "ann", password: "secret" });
  await call("UserChangePassword", "AuthUserChangePasswordRequest", { name: "root", password: "second" });
  await rejects(read(), { code: 16 });
  await logIn("ann", "secret");
  await rejects(read(), { code: 7 });
  const alarm = (action: number) =>
    client.call("Maintenance/Alarm", ["AlarmRequest", { action }], "AlarmResponse", { token });
  deepEqual((await alarm(0)).alarms, []);
  await rejects(alarm(2), { code: 7 });
  await logIn("root", "second");
  await call("UserGrantRole", "AuthUserGrantRoleRequest", { user: "ann", role: "root" });
  const { users } = await client.call("Auth/UserList", ["Nothing", {}], "AuthUserListResponse", { token });
  deepEqual(users, ["ann", "root"]);
  const replies = await converse(front.redis.port, ["get a", "auth ann secret", "get a"]);
  match(String(replies), /NOAUTH.*OK/s);
  await rejects(call("UserDelete", "AuthUserDeleteRequest", { name: "root" }), { code: 3 });
  await call("UserRevokeRole", "AuthUserRevokeRoleRequest", { name: "ann", role: "root" });
  await call("UserDelete", "AuthUserDeleteRequest", { name: "ann" });
  await rejects(logIn("ann", "secret"), { code: 3 });
  await call("AuthDisable", "Nothing", {});
  token = "";
  await read();
});

test("deleting the root role does not affect the default user or users with limited permissions", async () => {
  await using front = await Front.start();
  await using client = await GrpcClient.connect(front.port);
  await converse(front.redis.port, ["acl setuser ann on ~* &* +@all", "acl setuser bob on ~* +get"]);
  const { access } = front.redis.server;
  const rulesOfOthers = () => ["default", "bob"].map((name) => access.users.get(name)!.rules.text);
  const before = rulesOfOthers();
  await client.call("Auth/RoleAdd", ["AuthRoleAddRequest", { name: "root" }], "HeaderOnly");
  await client.call("Auth/RoleDelete", ["AuthRoleDeleteRequest", { role: "root" }], "HeaderOnly");
  const ann = await client.call(
    "Auth/UserGet",
    ["AuthUserGetRequest", { name: "ann" }],
    "AuthUserGetResponse",
  );
  deepEqual(ann.roles, []);
  deepEqual(rulesOfOthers(), before);
});

test("a token is valid on the members that share a cluster secret with its issuer", async () => {
  const start = (secret: string, previousClusterSecret = ""): Promise<Front> =>
    Front.start({ requirepass: "secret", previousClusterSecret }, secret);
  await using before = await start("old");
  await using during = await start("new", "old");
  await using after = await start("new");
  const accepts = async (issuer: Front, member: Front): Promise<boolean> => {
    await using one = await GrpcClient.connect(issuer.port);
    await using other = await GrpcClient.connect(member.port);
    const request = ["AuthenticateRequest", { name: "default", password: "secret" }] as const;
    const { token } = await one.call("Auth/Authenticate", request, "AuthenticateResponse");
    return await other
      .call("KV/Range", ["RangeRequest", { key: bytes("a") }], "RangeResponse", { token })
      .then(
        () => true,
        () => false,
      );
  };
  const members = [before, during, after];
  const results: boolean[][] = [];
  for (const issuer of members) results.push(await Promise.all(members.map((one) => accepts(issuer, one))));
  deepEqual(results, [
    [true, true, false],
    [true, true, true],
    [false, true, true],
  ]);
});

test("a copy of the store is not enough to forge a token", async () => {
  const rules = "on >secret ~* &* +@all";
  const start = async (secret: string): Promise<Front> => {
    const front = await Front.start({}, secret);
    await converse(front.redis.port, [`acl setuser ann ${rules}`, "acl setuser default off"]);
    return front;
  };
  await using member = await start("of the cluster");
  await using other = await start("of the cluster");
  await using unauthenticated = await start("");
  // All have the same hashes, as a copy would.
  const passwordsOf = ({ redis }: Front) => redis.server.access.users.get("ann")!.rules.passwords;
  for (const copy of [other, unauthenticated].map(passwordsOf)) {
    copy.clear();
    for (const hash of passwordsOf(member)) copy.add(hash);
  }
  const tokenOf = async (front: Front): Promise<string> => {
    await using client = await GrpcClient.connect(front.port);
    const request = ["AuthenticateRequest", { name: "ann", password: "secret" }] as const;
    return (await client.call("Auth/Authenticate", request, "AuthenticateResponse")).token;
  };
  await using client = await GrpcClient.connect(member.port);
  const read = (token: string) =>
    client.call("KV/Range", ["RangeRequest", { key: bytes("a") }], "RangeResponse", { token });
  await read(await tokenOf(other));
  await rejects(read(await tokenOf(unauthenticated)), {
    code: 16,
    message: "etcdserver: invalid auth token",
  });
});

const isOfServer = (name: string): boolean => name === "header" || name.endsWith("_revision");

function inText(value: unknown): unknown {
  if (typeof value === "bigint") return String(value);
  const { type, data } = (value ?? {}) as { readonly type?: unknown; readonly data?: readonly number[] };
  return type === "Buffer" ? Buffer.from(data!).toString() : value;
}

/**
 * Creates roles and users, then sends requests as each user. Returns all responses, with errors as code and
 * message.
 */
async function useRoles(port: number): Promise<readonly (readonly unknown[])[]> {
  await using client = await GrpcClient.connect(port);
  const answers: unknown[][] = [];
  let token = "";
  const ask = async <Request extends MessageName>(
    method: string,
    request: Request,
    draft: Draft<Request>,
    response: MessageName = "HeaderOnly",
  ): Promise<void> => {
    const shown = `${method} ${JSON.stringify(draft, (_, value) => inText(value))}`;
    try {
      const answer = await client.call(method, [request, draft], response, token === "" ? {} : { token });
      // Revisions differ, because in kvorum a change to users also takes a revision.
      const text = JSON.stringify(answer, (name, value) => (isOfServer(name) ? undefined : inText(value)));
      answers.push([shown, text]);
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      answers.push([shown, error.code, error.message]);
    }
  };
  const logIn = async (name: string): Promise<void> => {
    const request = ["AuthenticateRequest", { name, password: name }] as const;
    ({ token } = await client.call("Auth/Authenticate", request, "AuthenticateResponse"));
  };
  const [read, write, both] = [0, 1, 2];
  const grant = (name: string, permType: number, key: string, end: string): Promise<void> =>
    ask("Auth/RoleGrantPermission", "AuthRoleGrantPermissionRequest", {
      name,
      perm: { permType, key: bytes(key), range_end: bytes(end) },
    });
  const revoke = (role: string, key: string, end: string): Promise<void> =>
    ask("Auth/RoleRevokePermission", "AuthRoleRevokePermissionRequest", {
      ...{ role, key: bytes(key), range_end: bytes(end) },
    });
  const range = (key: string, end: string = ""): Promise<void> =>
    ask("KV/Range", "RangeRequest", { key: bytes(key), range_end: bytes(end) }, "RangeResponse");
  const put = (key: string, more: Draft<"PutRequest"> = {}): Promise<void> =>
    ask("KV/Put", "PutRequest", { key: bytes(key), value: bytes("v"), ...more }, "PutResponse");
  const remove = (key: string, end: string = ""): Promise<void> => {
    const draft = { key: bytes(key), range_end: bytes(end) };
    return ask("KV/DeleteRange", "DeleteRangeRequest", draft, "DeleteRangeResponse");
  };
  const showRole = (role: string): Promise<void> =>
    ask("Auth/RoleGet", "AuthRoleGetRequest", { role }, "AuthRoleGetResponse");
  const showUser = (name: string): Promise<void> =>
    ask("Auth/UserGet", "AuthUserGetRequest", { name }, "AuthUserGetResponse");

  for (const name of ["", "app", "app", "logs (old) = 1", "tail"])
    await ask("Auth/RoleAdd", "AuthRoleAddRequest", { name });
  await grant("none", read, "a", "");
  await grant("app", both, "app/", "app0");
  await grant("app", read, "app/", "app0");
  await grant("app", both, "app/", "app0");
  await grant("app", read, "app0", "app2");
  await grant("app", write, "one", "");
  await grant("logs (old) = 1", read, "logs", "");
  await grant("tail", read, "x", "\0");
  await revoke("app", "other", "");
  for (const role of ["app", "logs (old) = 1", "tail", "none"]) await showRole(role);
  for (const name of ["root", "ann", "bob"])
    await ask("Auth/UserAdd", "AuthUserAddRequest", { name, password: name });
  const give = (user: string, role: string): Promise<void> =>
    ask("Auth/UserGrantRole", "AuthUserGrantRoleRequest", { user, role });
  // The role "root" can be granted before it is added, and is revoked from its users when it is deleted.
  const listRoles = (): Promise<void> => ask("Auth/RoleList", "Nothing", {}, "AuthRoleListResponse");
  const addRoot = (): Promise<void> => ask("Auth/RoleAdd", "AuthRoleAddRequest", { name: "root" });
  const deleteRoot = (): Promise<void> => ask("Auth/RoleDelete", "AuthRoleDeleteRequest", { role: "root" });
  await give("bob", "root");
  await showRole("root");
  await grant("root", read, "a", "");
  for (const step of [deleteRoot, addRoot, addRoot, deleteRoot]) {
    await step();
    await listRoles();
    await showUser("bob");
  }
  await give("root", "root");
  for (const role of ["tail", "app", "none"]) await give("ann", role);
  await give("bob", "logs (old) = 1");
  await showUser("ann");
  await ask("Lease/LeaseGrant", "LeaseGrantRequest", { TTL: 1000n, ID: 7n });
  await ask("Lease/LeaseGrant", "LeaseGrantRequest", { TTL: 1000n, ID: 8n });
  await put("logs", { lease: 7n });
  await put("app/b", { lease: 8n });
  await ask("Auth/AuthEnable", "Nothing", {});

  await logIn("ann");
  await put("app/a");
  await put("app1");
  await put("one");
  await put("one", { prev_kv: true });
  await put("app/a", { lease: 7n });
  await put("app/a", { lease: 8n });
  await ask("Lease/LeaseRevoke", "LeaseRevokeRequest", { ID: 7n });
  await ask("Lease/LeaseRevoke", "LeaseRevokeRequest", { ID: 8n });
  for (const [key, end] of [["app/"], ["app/", "app0"], ["app/", "app2"], ["app/", "app3"], ["app", "app0"]])
    await range(key!, end);
  for (const [key, end] of [["one"], ["y"], ["y", "\0"], ["w", "\0"], ["x", "z"], ["logs"]])
    await range(key!, end);
  await remove("app/", "app0");
  await remove("app/", "app1");
  await remove("x");
  const put1 = { request_put: { key: bytes("app/t"), value: bytes("t") } };
  const get1 = (key: string) => ({ request_range: { key: bytes(key) } });
  for (const draft of [
    { success: [put1, get1("x")] },
    { success: [put1], failure: [get1("logs")] },
    { success: [{ request_txn: { success: [get1("logs")] } }] },
    { compare: [{ key: bytes("one"), result: 1 }], success: [put1] },
  ])
    await ask("KV/Txn", "TxnRequest", draft, "TxnResponse");
  for (const name of ["ann", "bob"]) await showUser(name);
  for (const role of ["app", "logs (old) = 1"]) await showRole(role);
  await grant("app", both, "", "\0");
  await ask("Auth/UserList", "Nothing", {}, "AuthUserListResponse");

  await logIn("root");
  await revoke("app", "app/", "app0");
  await ask("Auth/UserRevokeRole", "AuthUserRevokeRoleRequest", { name: "ann", role: "logs (old) = 1" });
  await ask("Auth/RoleDelete", "AuthRoleDeleteRequest", { role: "tail" });
  await listRoles();
  for (const step of [deleteRoot, addRoot, deleteRoot, listRoles]) await step();
  await grant("root", read, "a", "");
  await put("b");
  await revoke("root", "a", "");
  await showUser("ann");
  await logIn("ann");
  await put("app/a");
  await range("app1");
  await range("y");
  return answers;
}

test("roles grant the same key ranges as in etcd", etcd, async () => {
  await using real = await startEtcd([], "--bcrypt-cost", "4");
  await using front = await Front.start();
  const isNested = ([request]: readonly unknown[]): boolean => String(request).includes("request_txn");
  const [answers, expected] = [await useRoles(front.port), await useRoles(real.port)];
  deepEqual(
    answers.filter((answer) => !isNested(answer)),
    expected.filter((answer) => !isNested(answer)),
  );
  // Etcd 3.4 forgets to check transactions within transactions.
  deepEqual(answers.find(isNested)!.slice(1), [7, "etcdserver: permission denied"]);
});

test("a password hash is rejected, and changing to an empty password disables login", async () => {
  await using front = await Front.start();
  await using client = await GrpcClient.connect(front.port);
  const add = (draft: Draft<"AuthUserAddRequest">) =>
    client.call("Auth/UserAdd", ["AuthUserAddRequest", draft], "HeaderOnly");
  const change = (draft: Draft<"AuthUserChangePasswordRequest">) =>
    client.call("Auth/UserChangePassword", ["AuthUserChangePasswordRequest", draft], "HeaderOnly");
  const logIn = async (password: string) =>
    String(await converse(front.redis.port, [`auth ann "${password}"`]));
  const hashed = { name: "ann", hashedPassword: "JDJhJDEwJA==" };
  const unsupported = { code: 3, message: /hashedPassword is not supported/ };

  await rejects(add(hashed), unsupported);
  await add({ ...hashed, password: "secret" });
  await rejects(change(hashed), unsupported);
  match(await logIn("secret"), /OK/);
  await change({ name: "ann" });
  match(await logIn(""), /WRONGPASS/);
});
