import type { User } from "../../engine/state/users/user.ts";
import type { UserRules } from "../../engine/state/users/user-rules.ts";
import { defaultUser, roleMark } from "../../engine/state/users/users.ts";
import { changeUser, removeUsers } from "../../server/access/user-changes.ts";
import type { ServerContext } from "../../server/context.ts";
import type { Method } from "../calls/call.ts";
import { KeyPermissions } from "../calls/permissions.ts";
import { codes, EtcdError } from "../calls/status.ts";
import type { Message } from "../messages/schema.ts";
import { rangeOf } from "../watch/key-watch.ts";
import { type Answering, unary, userChange } from "./unary.ts";

/**
 * The role of unrestricted users. As in etcd, it works without RoleAdd, which only makes it appear in
 * RoleList.
 */
export const root = "root";

/**
 * Implements etcd's roles, which grant users access to key ranges. They are stored with the ACL users, so
 * they are replicated and backed up.
 */
export class Roles {
  readonly methods: Readonly<Record<string, Method>>;
  readonly #server: ServerContext;

  /** `isAuthOn` returns whether clients must authenticate. */
  constructor(host: Answering, server: ServerContext, isAuthOn: () => boolean) {
    this.#server = server;
    this.methods = {
      RoleList: unary(host, "Nothing", "AuthRoleListResponse", async () => ({
        revision: host.revision,
        response: { roles: this.#names.sort() },
      })),
      RoleGet: unary(host, "AuthRoleGetRequest", "AuthRoleGetResponse", async ({ role }) => {
        const rules = this.#requireRole(role);
        const perm = role === root ? [everything] : permissionsOf(rules);
        return { revision: host.revision, response: { perm } };
      }),
      RoleAdd: userChange(host, server, "AuthRoleAddRequest", async ({ name }) => {
        if (name === "") throw noName;
        if (this.#find(name) !== undefined) throw roleExists;
        await changeUser(server, roleEntryName(name), []);
      }),
      RoleDelete: userChange(host, server, "AuthRoleDeleteRequest", async ({ role }) => {
        if (role === root && isAuthOn()) throw rootIsNeeded;
        this.#requireRole(role);
        // The user "default" keeps the role "root". Revoking it would enable authentication, with no user
        // left who could disable it.
        for (const user of server.access.users.values())
          if (has(user, role) && !(role === root && user.name === defaultUser)) await this.revoke(user, role);
        await removeUsers(server, [roleEntryName(role)]);
      }),
      RoleGrantPermission: userChange(
        host,
        server,
        "AuthRoleGrantPermissionRequest",
        async ({ name, perm }) => {
          if (perm === undefined || perm.permType > readWrite) throw noPermission;
          this.#requireRole(name);
          await changeUser(server, roleEntryName(name), [`${rangeRuleOf(perm)}=${accessOf(perm)}`]);
        },
      ),
      RoleRevokePermission: userChange(
        host,
        server,
        "AuthRoleRevokePermissionRequest",
        async ({ role, ...range }) => {
          const rangeRule = rangeRuleOf(range);
          if (!this.#requireRole(role).grants.has(rangeRule)) throw notPermitted;
          await changeUser(server, roleEntryName(role), [`-${rangeRule}`]);
        },
      ),
    };
  }

  /** Returns a user's roles, sorted by name. */
  of(user: User): string[] {
    return [...new Set([root, ...this.#names])].filter((name) => has(user, name)).sort();
  }

  /**
   * Returns the key permissions of a user without the role "root". A selector that is restricted only to databases
   * grants all keys in them. Roles apply within the databases of the root selector.
   */
  permissionsOf(user: User): KeyPermissions {
    const roles = this.of(user);
    const etcdDatabase = (): number => this.#etcdDatabase;
    const owner = user.permissions.find((one) => one.isRootInDatabases && one.databases!.has(etcdDatabase()));
    const { databases } = owner ?? user.permissions[0]!;
    const permissions = owner
      ? [everything]
      : roles.flatMap((name) => permissionsOf(this.#requireRole(name)));
    return new KeyPermissions(
      Buffer.from(user.name, "latin1").toString(),
      roles,
      permissions.flatMap((permission) => {
        const range = rangeOf(permission);
        return range === undefined ? [] : [{ range, access: accessOf(permission) }];
      }),
      databases && { databases, etcdDatabase },
    );
  }

  async grant(user: User, role: string): Promise<void> {
    if (role !== root) this.#requireRole(role);
    const toRoot = user.rules.hasDatabaseRules ? [...rootRules, "alldbs"] : rootRules;
    await changeUser(this.#server, user.name, role === root ? toRoot : [grantOf(role)]);
  }

  async revoke(user: User, role: string): Promise<void> {
    if (!has(user, role)) throw notGranted;
    await changeUser(this.#server, user.name, role === root ? revokeRootRules : [`-${grantOf(role)}`]);
  }

  /** The database in which a request that arrives now will be executed. */
  get #etcdDatabase(): number {
    const { etcdDatabase, settings, replica } = this.#server;
    return etcdDatabase.isPending ? settings.etcdDatabase : replica.store.etcdDatabase;
  }

  get #names(): string[] {
    return [...this.#server.access.roles.keys()].map((name) => Buffer.from(name, "latin1").toString());
  }

  #find(name: string): UserRules | undefined {
    return this.#server.access.roles.get(latin1(name));
  }

  #requireRole(name: string): UserRules {
    const role = this.#find(name);
    if (role === undefined) throw noRole;
    return role;
  }
}

type Permission = Message<"Permission">;

/** Converts etcd's permission types READ, WRITE and READWRITE (0, 1, 2) into the bit masks 1, 2 and 3. */
export const accessOf = ({ permType }: Pick<Permission, "permType">): number => permType + 1;
const readWrite = 2;
const everything: Permission = { permType: readWrite, key: Buffer.alloc(0), range_end: Buffer.from([0]) };

/** The ACL rules that grant the role "root". `revokeRootRules` revokes it. */
export const rootRules: readonly string[] = ["allkeys", "allchannels", "allcommands"];
const revokeRootRules = ["resetkeys", "resetchannels", "nocommands", "clearselectors"];

function has({ isRoot, rules }: User, role: string): boolean {
  return role === root ? isRoot : rules.grants.has(grantOf(role));
}

/** Returns the ACL rule that gives a user a role: "role:NAME", with NAME percent-encoded. */
export function grantOf(role: string): string {
  return `role:${encodeURIComponent(role)}`;
}

/** Returns the ACL rule for a role's key range, without its access mask: "range:KEY:END" in hexadecimal. */
export function rangeRuleOf({ key, range_end }: Pick<Permission, "key" | "range_end">): string {
  return `range:${key.toString("hex")}:${range_end.toString("hex")}`;
}

function permissionsOf({ grants }: UserRules): Permission[] {
  const permissions = [...grants].map(([place, access]) => {
    const [, key = "", end = ""] = place.split(":");
    return {
      permType: Number(access) - 1,
      key: Buffer.from(key, "hex"),
      range_end: Buffer.from(end, "hex"),
    };
  });
  return permissions.sort((a, b) => a.key.compare(b.key));
}

function roleEntryName(role: string): string {
  return roleMark + latin1(role);
}

/** Converts a name to one character per UTF-8 byte, which is how ACL stores names. */
export function latin1(text: string): string {
  return Buffer.from(text).toString("latin1");
}

const { invalidArgument, failedPrecondition } = codes;
const noName = new EtcdError(invalidArgument, "etcdserver: role name is empty");
const noPermission = new EtcdError(invalidArgument, "etcdserver: permission not given");
export const rootIsNeeded: EtcdError = new EtcdError(invalidArgument, "etcdserver: invalid auth management");
const roleExists = new EtcdError(failedPrecondition, "etcdserver: role name already exists");
const noRole = new EtcdError(failedPrecondition, "etcdserver: role name not found");
const notGranted = new EtcdError(failedPrecondition, "etcdserver: role is not granted to the user");
const notPermitted = new EtcdError(failedPrecondition, "etcdserver: permission is not granted to the role");
