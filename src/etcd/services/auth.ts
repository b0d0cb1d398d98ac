import { limits } from "../../base/limits.ts";
import type { User } from "../../engine/state/users/user.ts";
import { defaultRules, defaultUser } from "../../engine/state/users/users.ts";
import type { Random } from "../../platform/random.ts";
import { changeUser, removeUsers } from "../../server/access/user-changes.ts";
import type { ServerContext } from "../../server/context.ts";
import type { Call, Method } from "../calls/call.ts";
import type { Client } from "../calls/client.ts";
import type { CallCredentials } from "../calls/credentials.ts";
import { type KeyPermissions, noPermissions } from "../calls/permissions.ts";
import { codes, EtcdError, tooManyRequests } from "../calls/status.ts";
import { latin1, Roles, root, rootIsNeeded } from "./roles.ts";
import { Tokens } from "./tokens.ts";
import { type Answering, forAllUsers, unary, userChange } from "./unary.ts";

const authenticate = "/etcdserverpb.Auth/Authenticate";
const memberList = "/etcdserverpb.Cluster/MemberList";

/**
 * Authenticates etcd clients against the Redis ACL users. Unrestricted users have the role "root"; other
 * users get key ranges from their roles. Tokens are signed rather than stored, so every member accepts them.
 * They become invalid when the password changes.
 */
export class Auth {
  readonly methods: Readonly<Record<string, Method>>;
  readonly #server: ServerContext;
  readonly #roles: Roles;
  readonly #tokens: Tokens;

  /** `secret` is the cluster secret, which clients do not know; "" if there is none. */
  constructor(host: Answering, server: ServerContext, random: Random, secret: string) {
    this.#server = server;
    this.#tokens = new Tokens(server, random, secret);
    this.#roles = new Roles(host, server, () => this.#isEnabled);
    this.methods = {
      ...this.#roles.methods,
      Authenticate: forAllUsers(
        host,
        "AuthenticateRequest",
        "AuthenticateResponse",
        async (request, call) => ({
          response: { token: await this.#logInSerially(call, request.name, request.password) },
          revision: host.revision,
        }),
      ),
      AuthStatus: unary(host, "Nothing", "AuthStatusResponse", async () => ({
        revision: host.revision,
        response: { enabled: this.#isEnabled, authRevision: 1n },
      })),
      AuthEnable: userChange(host, server, "Nothing", () => this.#enable()),
      AuthDisable: userChange(host, server, "Nothing", () =>
        changeUser(server, defaultUser, ["reset", ...defaultRules.split(" ")]),
      ),
      UserList: unary(host, "Nothing", "AuthUserListResponse", async () => ({
        revision: host.revision,
        response: { users: this.#names },
      })),
      UserGet: unary(host, "AuthUserGetRequest", "AuthUserGetResponse", async ({ name }) => {
        const user = this.#requireUser(name);
        return { revision: host.revision, response: { roles: this.#roles.of(user) } };
      }),
      UserAdd: userChange(host, server, "AuthUserAddRequest", async (request) => {
        const { name, options } = request;
        if (name === "") throw noName;
        if (this.#userNamed(name) !== undefined) throw userExists;
        const login = options?.no_password === true ? [] : [passwordRule(request)];
        await changeUser(server, latin1(name), ["on", ...login]);
      }),
      UserDelete: userChange(host, server, "AuthUserDeleteRequest", async ({ name }) => {
        const user = this.#requireUser(name);
        if (name === root && this.#isEnabled) throw rootIsNeeded;
        await removeUsers(server, [user.name]);
      }),
      UserChangePassword: userChange(host, server, "AuthUserChangePasswordRequest", async (request) => {
        const user = this.#requireUser(request.name);
        // As in etcd 3.5, an empty password disables password login for the user.
        const login = request.password === "" && request.hashedPassword === "" ? [] : [passwordRule(request)];
        await changeUser(server, user.name, ["resetpass", ...login]);
      }),
      UserGrantRole: userChange(host, server, "AuthUserGrantRoleRequest", async ({ user, role }) => {
        await this.#roles.grant(this.#requireUser(user), role);
      }),
      UserRevokeRole: userChange(host, server, "AuthUserRevokeRoleRequest", async ({ name, role }) => {
        const user = this.#requireUser(name);
        if (name === root && role === root && this.#isEnabled) throw rootIsNeeded;
        await this.#roles.revoke(user, role);
      }),
    };
  }

  /**
   * Returns the permissions of the call's user; undefined means unrestricted. Throws EtcdError if the client
   * must authenticate first.
   */
  check(client: Client, pass: CallCredentials): KeyPermissions | undefined {
    const { path, token } = pass;
    if (!this.#needsUser(client)) {
      pass.user = defaultUser;
      client.isUnauthenticated = false;
      return undefined;
    }
    if (path === authenticate || path.startsWith("/grpc.health.v1.Health/")) return noPermissions;
    const { access, settings } = this.#server;
    const { users } = access;
    // The cached token is valid only for the same `requirepass` and user table, so it is verified again after
    // either changes.
    const cacheKey = `${token} ${settings.requirepass}`;
    if (client.verifiedToken === cacheKey && client.verifiedUsers === users) {
      pass.user = client.verifiedUser;
      return undefined;
    }
    const user =
      token === "" || !this.#isEnabled
        ? this.#certified(client)
        : this.#tokens.ownerOf(token, (name) => this.#userNamed(name));
    if (user === undefined) {
      // Patroni (a PostgreSQL failover manager) asks the gateway for the members' addresses before it logs
      // in.
      if (path === memberList && client.usesGateway) return noPermissions;
      throw token === "" ? noName : wrongToken;
    }
    client.isUnauthenticated = false;
    pass.user = user.name;
    if (!user.isRoot) return this.#roles.permissionsOf(user);
    client.verifiedUser = user.name;
    client.verifiedToken = cacheKey;
    client.verifiedUsers = users;
    return undefined;
  }

  /** Whether a connection still has to authenticate. */
  isAwaited(client: Client): boolean {
    return client.isUnauthenticated && this.#needsUser(client) && this.#certified(client) === undefined;
  }

  /**
   * Whether calls must identify a user. A client certificate that maps to a user restricts its holder to that
   * user's permissions, even if authentication is off.
   */
  #needsUser({ stream }: Client): boolean {
    return this.#isEnabled || this.#server.access.userNamedBy(stream?.certifiedName) !== undefined;
  }

  /** Returns the enabled user that the client certificate identifies, if any. */
  #certified({ stream }: Client): User | undefined {
    if (this.#server.settings.tlsAuthClientsUser === "off") return undefined;
    const user = stream?.certifiedName === undefined ? undefined : this.#userNamed(stream.certifiedName);
    return user?.rules.isOn ? user : undefined;
  }

  /** Whether clients must authenticate. Otherwise they get the permissions of the user "default". */
  get #isEnabled(): boolean {
    const { access } = this.#server;
    return access.needsPassword || !access.users.get(defaultUser)!.isRoot;
  }

  get #names(): string[] {
    const names = [...this.#server.access.users.keys()].filter((name) => name !== defaultUser);
    return names.includes(root) || !this.#isEnabled ? names : [root, ...names];
  }

  /** Looks up a user. "root" refers to the user "default" until a user named root exists. */
  #userNamed(name: string): User | undefined {
    const { users } = this.#server.access;
    return users.get(latin1(name)) ?? (name === root && this.#isEnabled ? users.get(defaultUser) : undefined);
  }

  #requireUser(name: string): User {
    const user = this.#userNamed(name);
    if (user === undefined) throw noUser;
    return user;
  }

  /** Requires all clients to authenticate, including Redis clients, by disabling the user "default". */
  async #enable(): Promise<void> {
    if (this.#isEnabled) return;
    const user = this.#userNamed(root);
    if (user === undefined) throw noRoot;
    if (!user.isRoot) throw noRootRole;
    await changeUser(this.#server, defaultUser, ["off"]);
  }

  /**
   * Serializes the logins of a connection. Otherwise the delay after a failure would not slow down concurrent
   * guesses.
   */
  async #logInSerially(call: Call, name: string, password: string): Promise<string> {
    const { client } = call;
    if (!this.#isEnabled) throw notOn;
    if (name.length + password.length > limits.unauthenticatedRequestBytesMax) throw wrongPassword;
    if (
      client.loginsWaiting >=
      (client.isUnauthenticated ? limits.unauthenticatedCallsMax : limits.loginsWaitingMax)
    )
      throw tooManyRequests;
    client.loginsWaiting++;
    const token = client.lastLogin.then(() => (call.isOver ? "" : this.#logIn(client, name, password)));
    client.lastLogin = token.catch(() => {}).then(() => client.loginsWaiting--);
    return token;
  }

  async #logIn(client: Client, name: string, password: string): Promise<string> {
    const { access } = this.#server;
    const user = this.#userNamed(name);
    const isValid = await access.checkLogin(
      "etcd",
      client.stream!,
      user?.name ?? latin1(name),
      Buffer.from(password),
    );
    if (user === undefined || !isValid) throw wrongPassword;
    client.isUnauthenticated = false;
    return this.#tokens.make(name, user);
  }
}

/**
 * Returns the ACL rule that adds a request's password. As in etcd, `password` takes precedence. Throws
 * EtcdError if there is only `hashedPassword`: that is a bcrypt hash, and ACL users store SHA-256 hashes.
 */
function passwordRule(request: { readonly password: string; readonly hashedPassword: string }): string {
  if (request.password === "" && request.hashedPassword !== "") throw onlyHashed;
  return `>${latin1(request.password)}`;
}

const { invalidArgument, failedPrecondition, unauthenticated } = codes;
const noName = new EtcdError(invalidArgument, "etcdserver: user name is empty");
const wrongToken = new EtcdError(unauthenticated, "etcdserver: invalid auth token");
const wrongPassword = new EtcdError(
  invalidArgument,
  "etcdserver: authentication failed, invalid user ID or password",
);
const onlyHashed = new EtcdError(
  invalidArgument,
  "kvorum: hashedPassword is not supported: send password instead",
);
const notOn = new EtcdError(failedPrecondition, "etcdserver: authentication is not enabled");
const noRoot = new EtcdError(failedPrecondition, "etcdserver: root user does not exist");
const noRootRole = new EtcdError(failedPrecondition, "etcdserver: root user does not have root role");
const userExists = new EtcdError(failedPrecondition, "etcdserver: user name already exists");
const noUser = new EtcdError(failedPrecondition, "etcdserver: user name not found");
