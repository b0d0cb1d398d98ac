import type { User } from "../../engine/users/rights.ts";
import type { UserRules } from "../../engine/users/user-rules.ts";
import { roleMark } from "../../engine/users/users.ts";
import { changeUser, removeUser } from "../../server/commands/acl.ts";
import type { ServerContext } from "../../server/context.ts";
import type { Method } from "../calls/call.ts";
import { Rights } from "../calls/rights.ts";
import { codes, EtcdError } from "../calls/status.ts";
import type { Draft, Message } from "../messages/schema.ts";
import { rangeOf } from "../watch/key-watch.ts";
import { type Answering, change, unary } from "./unary.ts";

/** The role with all rights, which is always there. */
export const root = "root";

/**
 * Roles open ranges of keys to users of etcd's API. They are kept with the users (engine/users/users.ts), so all members and backups
 * have them.
 */
export class Roles {
  readonly methods: Readonly<Record<string, Method>>;
  readonly #server: ServerContext;

  constructor(host: Answering, server: ServerContext) {
    this.#server = server;
    this.methods = {
      RoleList: unary(host, "Nothing", "AuthRoleListResponse", async () => ({
        revision: host.revision,
        response: { roles: [...new Set([root, ...this.#names])].sort() },
      })),
      RoleGet: unary(host, "AuthRoleGetRequest", "AuthRoleGetResponse", async ({ role }) => ({
        revision: host.revision,
        response: { perm: role === root ? [everything] : permissionsOf(this.#known(role)) },
      })),
      RoleAdd: change(host, "AuthRoleAddRequest", async ({ name }) => {
        if (name === "") throw noName;
        if (name === root) return;
        if (this.#find(name) !== undefined) throw roleExists;
        await changeUser(server, rowOf(name));
      }),
      RoleDelete: change(host, "AuthRoleDeleteRequest", async ({ role }) => {
        if (role === root) throw rootIsNeeded;
        this.#known(role);
        for (const user of server.access.users.values())
          if (user.rules.grants.has(grantOf(role))) await changeUser(server, user.name, `-${grantOf(role)}`);
        await removeUser(server, rowOf(role));
      }),
      RoleGrantPermission: change(host, "AuthRoleGrantPermissionRequest", async ({ name, perm }) => {
        if (perm === undefined || perm.permType > readWrite) throw noPermission;
        if (name === root) return;
        this.#known(name);
        await changeUser(server, rowOf(name), `${placeOf(perm)}=${rightsOf(perm)}`);
      }),
      RoleRevokePermission: change(host, "AuthRoleRevokePermissionRequest", async ({ role, ...range }) => {
        const place = placeOf(range);
        if (!this.#known(role).grants.has(place)) throw notPermitted;
        await changeUser(server, rowOf(role), `-${place}`);
      }),
    };
  }

  /** The roles of a user, in the order of their names. */
  of({ isAll, rules }: User): string[] {
    const names = this.#names.filter((name) => rules.grants.has(grantOf(name)));
    return [...(isAll ? [root] : []), ...names].sort();
  }

  /** What a user without the role "root" may do. */
  rightsOf(user: User): Rights {
    const roles = this.of(user);
    const permissions = roles.flatMap((name) => permissionsOf(this.#known(name)));
    return new Rights(
      Buffer.from(user.name, "latin1").toString(),
      roles,
      permissions.flatMap((permission) => {
        const range = rangeOf(permission);
        return range === undefined ? [] : [{ range, rights: rightsOf(permission) }];
      }),
    );
  }

  async grant(user: User, role: string): Promise<void> {
    this.#known(role);
    await changeUser(this.#server, user.name, grantOf(role));
  }

  async revoke(user: User, role: string): Promise<void> {
    if (!user.rules.grants.has(grantOf(role))) throw notGranted;
    await changeUser(this.#server, user.name, `-${grantOf(role)}`);
  }

  get #names(): string[] {
    return [...this.#server.access.roles.keys()].map((name) => Buffer.from(name, "latin1").toString());
  }

  #find(name: string): UserRules | undefined {
    return this.#server.access.roles.get(latin1(name));
  }

  #known(name: string): UserRules {
    const role = this.#find(name);
    if (role === undefined) throw noRole;
    return role;
  }
}

type Permission = Message<"Permission">;

/** What rights.ts has for a type of permission: etcd's READ, WRITE and READWRITE are 0, 1 and 2, and here 1, 2 and 3. */
const rightsOf = ({ permType }: Pick<Permission, "permType">): number => permType + 1;
const readWrite = 2;
const everything: Draft<"Permission"> = { permType: readWrite, range_end: Buffer.from([0]) };

/** The rule by which a user has a role: "role:NAME", with everything escaped that means something in rules. */
function grantOf(role: string): string {
  return `role:${encodeURIComponent(role)}`;
}

/** The rule by which a role has a range of keys, without what may be done there: "range:KEY:END". */
function placeOf({ key, range_end }: Pick<Permission, "key" | "range_end">): string {
  return `range:${key.toString("hex")}:${range_end.toString("hex")}`;
}

function permissionsOf({ grants }: UserRules): Permission[] {
  const permissions = [...grants].map(([place, rights]) => {
    const [, key = "", end = ""] = place.split(":");
    return {
      permType: Number(rights) - 1,
      key: Buffer.from(key, "hex"),
      range_end: Buffer.from(end, "hex"),
    };
  });
  return permissions.sort((a, b) => a.key.compare(b.key));
}

function rowOf(role: string): string {
  return roleMark + latin1(role);
}

/** Names are kept as the bytes that clients send. */
export function latin1(text: string): string {
  return Buffer.from(text).toString("latin1");
}

const { invalidArgument, failedPrecondition } = codes;
const noName = new EtcdError(invalidArgument, "etcdserver: role name is empty");
const noPermission = new EtcdError(invalidArgument, "etcdserver: permission not given");
export const rootIsNeeded: EtcdError = new EtcdError(invalidArgument, "etcdserver: invalid auth management");
const roleExists = new EtcdError(failedPrecondition, "etcdserver: role name already exists");
const noRole = new EtcdError(failedPrecondition, "etcdserver: role name not found");
export const notGranted: EtcdError = new EtcdError(
  failedPrecondition,
  "etcdserver: role is not granted to the user",
);
const notPermitted = new EtcdError(failedPrecondition, "etcdserver: permission is not granted to the role");
