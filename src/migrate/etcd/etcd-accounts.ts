import { accessOf, grantOf, latin1, rangeRuleOf, root, rootRules } from "../../etcd/services/roles.ts";
import type { Accounts } from "../users/accounts.ts";
import type { EtcdAccounts } from "./etcd-source.ts";

/** Converts etcd's users and roles to ACL rules. */
export function accountsOfEtcd(source: EtcdAccounts): Accounts {
  const users = new Map<string, string[]>();
  for (const [name, granted] of source.users)
    users.set(latin1(name), [
      "on",
      ...granted.flatMap((role) => (role === root ? rootRules : [grantOf(role)])),
    ]);
  const roles = new Map<string, string[]>();
  for (const [name, permissions] of source.roles) {
    const rules = permissions.map((permission) => `${rangeRuleOf(permission)}=${accessOf(permission)}`);
    // The role "root" is built in.
    if (name !== root) roles.set(latin1(name), rules);
  }
  return { users, roles, hasPasswords: false };
}
