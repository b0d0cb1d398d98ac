import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { LiveServer } from "../../../test/support/server/live-server.ts";
import { RawClient } from "../../../test/support/server/raw-client.ts";
import { splitRules } from "../../engine/state/users/user-rules.ts";
import { DestinationKeys } from "../destination-keys.ts";
import { accountsOfEtcd } from "../etcd/etcd-accounts.ts";
import { openSource } from "../open-source.ts";
import type { RedisSource } from "../redis/redis-source.ts";
import { ImportReport } from "../report.ts";
import { type Accounts, noAccounts, type RulesByName } from "./accounts.ts";
import { accountsOfRedis } from "./redis-accounts.ts";
import { removeOutdatedUsers, transferAccounts } from "./transfer.ts";

/** A password hash, because the hashing of a plain password is slow by design. It is the SHA-256 of "secret". */
const secret = "#2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b";

function rulesOf(byName: Record<string, string>): RulesByName {
  return new Map(Object.entries(byName).map(([name, rules]) => [name, splitRules(rules)]));
}

function accountsOf(users: Record<string, string>, roles: Record<string, string> = {}): Accounts {
  return { ...noAccounts, users: rulesOf(users), roles: rulesOf(roles) };
}

/** Returns the problems of a report without their advice. */
function problemsOf({ lines }: ImportReport): string[] {
  return lines.map((line) => line.replace(/ \(.*\)/, ""));
}

/** Starts the destination of an import. */
async function start(t: TestContext, password?: string) {
  const node = await LiveServer.start({ requirepass: password ?? "" });
  const addresses = [{ host: "127.0.0.1", port: node.port }];
  const cluster = new DestinationKeys({ addresses, username: undefined, password, db: 0 });
  t.after(() => cluster.close().then(() => node[Symbol.asyncDispose]()));
  const bars = { async begin() {}, update() {}, stop() {} };
  const report = new ImportReport();
  const parts = { name: "", options: {}, isMirror: false, cluster, report, bars };
  const call = async (line: string): Promise<string> => String(await cluster.call(0, line.split(" ")));
  return { parts, report, call };
}

test("an import copies users with their passwords and permissions, unless it skips or only compares them", async (t) => {
  const { parts, report, call } = await start(t);
  await using source = await LiveServer.start();
  using theirs = await RawClient.connect(source.port);
  const rules = ["on", secret, "~cart:*", "&orders", "+@all", "-set", "(%R~price:* +get)"];
  assert.equal(await theirs.call("ACL", "SETUSER", "shop", ...rules), "OK");
  const run = async (mode: "copy" | "compare", skipsUsers: boolean): Promise<void> => {
    const opened = await openSource({ ...parts, name: `redis://127.0.0.1:${source.port}`, skipsUsers });
    await opened[mode]().finally(() => opened.close("done"));
  };
  await run("copy", true);
  await run("compare", false);
  assert.deepEqual(problemsOf(report), ["users missing in the cluster, 1 user: shop"]);
  assert.equal(await call("ACL USERS"), "default");
  await run("copy", false);
  assert.equal(await call("ACL LIST"), String(await theirs.call("ACL", "LIST")));
});

test("imported users neither replace existing ones nor open a protected cluster", async (t) => {
  const all = "~* &* +@all";
  for (const password of ["ours", undefined]) {
    const { parts, report, call } = await start(t, password);
    await call(`ACL SETUSER app on ${secret} ~app:* +get`);
    await call(`ACL SETUSER job on ${secret} ${all}`);
    if (password === undefined) await call(`ACL SETUSER default ${secret}`);
    const before = await call("ACL LIST");
    const users = {
      app: `on ${secret} ${all}`,
      job: `on #${"0".repeat(64)} ${all}`,
      default: "off",
      guest: `on nopass ${all}`,
      root: `on ${secret} ${all}`,
    };
    await transferAccounts(accountsOf(users), parts, "copy");
    assert.deepEqual(problemsOf(report), [
      "users with other permissions in the cluster, 1 user: app",
      "users with other passwords in the cluster, 1 user: job",
      "the default user is restricted in the source, 1 user: default",
      "users without a password, which would open the cluster to everybody, 1 user: guest",
      "users that would replace the default user as root in etcd's API, 1 user: root",
    ]);
    assert.equal(await call("ACL LIST"), before);
  }
});

test("a user is not created without a restriction or role of the source, or for the import's certificate", async (t) => {
  const { parts, report, call } = await start(t);
  t.mock.getter(parts.cluster, "certifiedName", () => "operator");
  await call("ETCD ROLEADD team range:61:62=3");
  const before = [await call("ACL LIST"), await call("ETCD ROLES")];
  const users = { tenant: "on ~* +@all unknown-rule", member: "on role:team", operator: "on +get" };
  await transferAccounts(accountsOf(users, { team: "range:61:62=1" }), parts, "copy");
  assert.deepEqual(problemsOf(report), [
    "roles with other permissions in the cluster, 1 role: team",
    "users with a rule that kvorum cannot enforce, 1 user: tenant",
    "users with a role that was not transferred, 1 user: member",
    "users that would restrict the certificate of this import, 1 user: operator",
  ]);
  assert.deepEqual([await call("ACL LIST"), await call("ETCD ROLES")], before);
});

test("a deny rule is dropped only if it has no effect", async (t) => {
  const { parts, call } = await start(t);
  const users = {
    app: "on +@all -absent -json.get|k -set (-absent -ft.info|a +get)",
    debugger: "on +@all -debug|unlisted",
  };
  await transferAccounts(accountsOf(users), parts, "copy");
  assert.equal(await call("ACL USERS"), "app,default");
  assert.match(await call("ACL LIST"), /user app on .*\+@all -set \(.*-@all \+get\)/);
});

test("users of etcd keep their roles, and cannot log in until they have a password", async (t) => {
  const { parts, report, call } = await start(t);
  const users = new Map(Object.entries({ app: ["team"], root: ["root"] }));
  const roles = new Map([["team", [{ permType: 0, key: Buffer.from("a"), range_end: Buffer.from("b") }]]]);
  await transferAccounts(accountsOfEtcd({ users, roles }), parts, "copy");
  assert.deepEqual(problemsOf(report), [
    "users that need a password, since etcd does not reveal it, 1 user: app",
    "the cluster does not require authentication, 1 user: root",
  ]);
  assert.match(await call("ACL LIST"), /^user app on resetchannels -@all role:team,user default [^,]*$/);
  assert.equal(await call("ETCD ROLES"), "team,range:61:62=1");
});

test("a user that differs between the nodes of the source is left out", async () => {
  const lists = ["+@all", "+get"].map((rule) => ["user same on", `user app on ${rule}`]);
  const callNodes = async () => lists.map((lines) => lines.map((line) => Buffer.from(line)));
  const source = { info: "redis_version:7.2.0", callNodes } as unknown as RedisSource;
  const { users } = await accountsOfRedis(source, new ImportReport());
  assert.deepEqual([...users.keys()], ["same"]);
});

test("a user that the source has changed or deleted is removed only if this import has created it", async (t) => {
  const { parts, report, call } = await start(t);
  await call("ACL SETUSER existing on");
  const earlier = accountsOf({ changed: "on +get", deleted: "on", existing: "on", same: "on" });
  await transferAccounts(earlier, parts, "copy");
  await removeOutdatedUsers(earlier.users, rulesOf({ changed: "on", same: "on" }), parts);
  assert.equal(await call("ACL USERS"), "default,existing,same");
  assert.deepEqual(problemsOf(report), ["users that the source no longer has, 1 user: existing"]);
});
