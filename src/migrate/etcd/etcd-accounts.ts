import { accessOf, grantOf, latin1, rangeRuleOf, root, rootRules } from "../../etcd/services/roles.ts";
import type { ImportReport } from "../report.ts";
import { type Accounts, noAccounts } from "../users/accounts.ts";
import { type GrpcClient, GrpcError } from "./grpc-client.ts";

/** Reads etcd's users and roles as ACL rules. If etcd denies access, records that in the report. */
export async function accountsOfEtcd(client: GrpcClient, report: ImportReport): Promise<Accounts> {
  try {
    return { users: await usersOf(client), roles: await rolesOf(client), hasPasswords: false };
  } catch (error) {
    if (!(error instanceof GrpcError)) throw error;
    report.skip(`the users and roles: log in to etcd as root, or use --no-users (${error.message})`);
    return noAccounts;
  }
}

async function usersOf(client: GrpcClient): Promise<Accounts["users"]> {
  const rules = new Map<string, string[]>();
  const { users } = await client.call("Auth/UserList", ["Nothing", {}], "AuthUserListResponse");
  for (const name of users) {
    const { roles } = await client.call(
      "Auth/UserGet",
      ["AuthUserGetRequest", { name }],
      "AuthUserGetResponse",
    );
    rules.set(latin1(name), [
      "on",
      ...roles.flatMap((role) => (role === root ? rootRules : [grantOf(role)])),
    ]);
  }
  return rules;
}

async function rolesOf(client: GrpcClient): Promise<Accounts["roles"]> {
  const rules = new Map<string, string[]>();
  const { roles } = await client.call("Auth/RoleList", ["Nothing", {}], "AuthRoleListResponse");
  // The role "root" is built in.
  for (const role of roles.filter((name) => name !== root)) {
    const { perm } = await client.call(
      "Auth/RoleGet",
      ["AuthRoleGetRequest", { role }],
      "AuthRoleGetResponse",
    );
    rules.set(
      latin1(role),
      perm.map((permission) => `${rangeRuleOf(permission)}=${accessOf(permission)}`),
    );
  }
  return rules;
}
