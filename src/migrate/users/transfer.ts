import { UserRules } from "../../engine/state/users/user-rules.ts";
import { defaultRules, defaultUser } from "../../engine/state/users/users.ts";
import { grantOf, root } from "../../etcd/services/roles.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { isUnsupported } from "../cluster-keys.ts";
import type { SourceParts } from "../source.ts";
import {
  type Accounts,
  hasRequirepass,
  type RulesByName,
  requirepass,
  rolesIn,
  shown,
  usersIn,
} from "./accounts.ts";
import {
  passwordsOf,
  permissionsInRedis70,
  permissionsOf,
  type Translation,
  translate,
} from "./translate.ts";

const allPermissions: string = permissionsOf(UserRules.from(defaultRules));

/**
 * Creates the users and roles that the cluster lacks (or only compares them), and reports each one that still
 * differs. Existing users and roles are never changed, so an import cannot lock anyone out or extend their
 * permissions.
 */
export async function transferAccounts(
  accounts: Accounts,
  parts: SourceParts,
  mode: "copy" | "compare",
): Promise<void> {
  const { cluster, report } = parts;
  const users = [...accounts.users]
    .map(([name, rules]) => [name, translate(rules)] as const)
    .filter(([name, { user }]) => name !== defaultUser || !isOpen(user));
  const roles = await transferRoles(accounts.roles, parts, mode);
  if (users.length === 0) return;
  const list = await cluster.call(0, ["ACL", "LIST"]);
  if (list instanceof ReplyError) {
    const reason = `users not transferred: the cluster refuses ACL LIST (${list.message}); see --no-users`;
    for (const [name, { user }] of users)
      if (name === defaultUser && permissionsOf(user) === allPermissions) report.notes.push(keepsPassword);
      else report.addNamed("user", reason, shown(name));
    return;
  }
  const existing = new Map([...usersIn(list)].map(([name, rules]) => [name, translate(rules).user]));
  const isProtected =
    !isOpen(existing.get(defaultUser)!) ||
    (cluster.isKvorum && hasRequirepass(await cluster.call(0, requirepass)));
  const transfer = new UserTransfer(parts, existing, roles, accounts.hasPasswords, isProtected);
  for (const [name, wanted] of users) {
    const problem = await transfer.run(name, wanted, mode);
    if (problem !== "") report.addNamed("user", problem, shown(name));
  }
}

/**
 * Deletes the users that this import has created and that the source has changed or deleted since `earlier`.
 * A deleted user that the cluster had before the import is only reported.
 */
export async function removeOutdatedUsers(
  earlier: RulesByName,
  current: RulesByName,
  { cluster, report }: SourceParts,
): Promise<void> {
  for (const [name, rules] of earlier) {
    if (current.get(name)?.join(" ") === rules.join(" ")) continue;
    const user = Buffer.from(name, "latin1");
    const created = report.users.indexOf(shown(name));
    if (created >= 0 && (await cluster.call(0, ["ACL", "DELUSER", user])) === 1)
      report.users.splice(created, 1);
    else if (!current.has(name) && (await cluster.call(0, ["ACL", "GETUSER", user])) !== null)
      report.addNamed(
        "user",
        "users that the source no longer has (remove them with ACL DELUSER)",
        shown(name),
      );
  }
}

/** Creates or compares the roles. Resolves with the "role:" rule of each role that now matches the source. */
async function transferRoles(
  roles: RulesByName,
  { cluster, report }: SourceParts,
  mode: "copy" | "compare",
): Promise<ReadonlySet<string>> {
  const same = new Set<string>();
  if (roles.size === 0) return same;
  const list = await cluster.call(0, ["ETCD", "ROLES"]);
  const existing = rolesIn(list instanceof ReplyError ? [] : list);
  for (const [name, ranges] of roles) {
    const found = existing.get(name);
    let problem = "";
    if (!cluster.isKvorum) problem = "roles of the etcd API, which Redis and Valkey lack (see --no-users)";
    else if (list instanceof ReplyError)
      problem = `roles not transferred: ${isUnsupported(list) ? "upgrade all members" : list.message}`;
    else if (found !== undefined && found.toSorted().join() !== ranges.toSorted().join())
      problem = "roles with other permissions in the cluster (delete them there, then repeat the import)";
    else if (found === undefined && mode === "compare") problem = "roles missing in the cluster";
    else if (found === undefined) {
      const reply = await cluster.call(0, ["ETCD", "ROLEADD", Buffer.from(name, "latin1"), ranges.join(" ")]);
      if (reply instanceof ReplyError) problem = `roles that the cluster refuses (${reply.message})`;
      else report.roles.push(shown(name));
    }
    if (problem === "") same.add(grantOf(shown(name)));
    else report.addNamed("role", problem, shown(name));
  }
  return same;
}

class UserTransfer {
  readonly #parts: SourceParts;
  readonly #existing: ReadonlyMap<string, UserRules>;
  readonly #roles: ReadonlySet<string>;
  readonly #hasPasswords: boolean;
  /** Whether the cluster restricts clients that have not authenticated. */
  readonly #isProtected: boolean;

  constructor(
    parts: SourceParts,
    existing: ReadonlyMap<string, UserRules>,
    roles: ReadonlySet<string>,
    hasPasswords: boolean,
    isProtected: boolean,
  ) {
    this.#parts = parts;
    this.#existing = existing;
    this.#roles = roles;
    this.#hasPasswords = hasPasswords;
    this.#isProtected = isProtected;
  }

  /**
   * Creates or compares one user. Resolves with a description of the problem, or with "" if there is none.
   */
  async run(name: string, wanted: Translation, mode: "copy" | "compare"): Promise<string> {
    const { cluster, report } = this.#parts;
    if (wanted.unsupported !== "")
      return `users with a rule that kvorum cannot enforce (${wanted.unsupported})`;
    const found = this.#existing.get(name);
    if (name === defaultUser) return this.#compareDefault(wanted.user, found!);
    if (found !== undefined) return this.#compare(name, wanted.user, found);
    if (name === root && !this.#hasPasswords) {
      if (!this.#isProtected) return rootIsMissing;
      report.notes.push("user root: logs in with the password of the cluster's default user");
      return "";
    }
    const refusal = this.#refusalOf(name, wanted.user);
    if (refusal !== "") return refusal;
    if (mode === "compare") return "users missing in the cluster";
    if (!cluster.isKvorum && [...wanted.user.passwords].some(isSalted))
      return "users with a salted password hash, which Redis and Valkey cannot use (create them there with ACL SETUSER)";
    const words = [name, ...wanted.rules].map((word) => Buffer.from(word, "latin1"));
    const reply = await cluster.call(0, ["ACL", "SETUSER", ...words]);
    if (reply instanceof ReplyError) return `users that the cluster refuses (${reply.message})`;
    // Redis does not replicate users, so they are created again after a failover.
    if (!report.users.includes(shown(name))) report.users.push(shown(name));
    if (wanted.dropped.length > 0)
      report.notes.push(
        `user ${shown(name)}: dropped rules that have no effect in kvorum: ${wanted.dropped.join(" ")}`,
      );
    return this.#hasPasswords ? "" : needsPassword;
  }

  /**
   * Returns the reason why creating this user would weaken the cluster's security or lock out its operator,
   * or "" if it is safe.
   */
  #refusalOf(name: string, user: UserRules): string {
    if (this.#isProtected && user.isOn && user.needsNoPassword)
      return "users without a password, which would open the cluster to everybody (create them with ACL SETUSER)";
    if (this.#isProtected && name === root && this.#parts.cluster.isKvorum)
      return "users that would replace the default user as root in etcd's API (create them with ACL SETUSER)";
    if (shown(name) === this.#parts.cluster.certifiedName)
      return "users that would restrict the certificate of this import (create them with ACL SETUSER)";
    if ([...user.grants.keys()].some((role) => !this.#roles.has(role)))
      return "users with a role that was not transferred";
    return "";
  }

  #compare(name: string, wanted: UserRules, found: UserRules): string {
    const describe = this.#parts.cluster.rdbVersion === 10 ? permissionsInRedis70 : permissionsOf;
    if (describe(wanted) !== describe(found)) return `users with other permissions ${toReplace}`;
    if (!this.#hasPasswords) return passwordsOf(found) === "" ? needsPassword : "";
    if (passwordsOf(wanted) === passwordsOf(found)) return "";
    const hashes = [wanted, found].map(({ passwords }) => [...passwords]);
    if (!hashes.flat().some(isSalted) || hashes[0]!.length !== hashes[1]!.length)
      return `users with other passwords ${toReplace}`;
    this.#parts.report.notes.push(
      `user ${shown(name)}: keeps its password in the cluster, which cannot be compared with the source's`,
    );
    return "";
  }

  #compareDefault(wanted: UserRules, found: UserRules): string {
    const permissions = permissionsOf(wanted);
    const isSame = permissions === permissionsOf(found) || (!wanted.isOn && !found.isOn);
    if (permissions !== allPermissions && !isSame)
      return `the default user is restricted in the source (to apply that, execute as another user: ACL SETUSER default resetkeys -@all ${permissions})`;
    if (wanted.isOn && !wanted.needsNoPassword && passwordsOf(wanted) !== passwordsOf(found))
      this.#parts.report.notes.push(this.#isProtected ? keepsPassword : hasNoPassword);
    return "";
  }
}

function isSalted(hash: string): boolean {
  return hash.startsWith("scrypt-");
}

/** Whether a user has all permissions and needs no password. */
function isOpen(user: UserRules): boolean {
  return user.needsNoPassword && permissionsOf(user) === allPermissions;
}

const toReplace = "in the cluster (to replace them: ACL DELUSER, then repeat the import)";
const needsPassword =
  "users that need a password, since etcd does not reveal it (set it with etcdctl user passwd, or use --no-users)";
const rootIsMissing =
  "the cluster does not require authentication (set requirepass, or add root with etcdctl and enable authentication)";
const keepsPassword = "user default: keeps the cluster's own password";
const hasNoPassword = "user default: has a password in the source, but none in the cluster; set requirepass";
