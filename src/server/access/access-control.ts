import { parseInt64 } from "../../base/int64.ts";
import { oneShardSuffix, runsScript } from "../../engine/scripts/route.ts";
import type { IndexLookup } from "../../engine/state/users/reached-keys.ts";
import {
  clientDenialOf,
  denialMessage,
  deniedObject,
  noDatabase,
  noUser,
  type User,
  userOf,
} from "../../engine/state/users/user.ts";
import { UserRules } from "../../engine/state/users/user-rules.ts";
import { defaultRules, defaultUser, roleMark } from "../../engine/state/users/users.ts";
import { Arguments } from "../../protocol/arguments.ts";
import { BulkList } from "../../protocol/bulk-list.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { needsUser } from "../../protocol/commands/prefixes.ts";
import { commandNamed, commandOf, findCommand } from "../../protocol/commands/table.ts";
import { KeptReplyWriter } from "../../protocol/kept-reply.ts";
import { readWholeCommand } from "../../protocol/whole-command.ts";
import type { ConfiguredUser } from "../../settings/acl-file.ts";
import { describeClient } from "../commands/client/describe.ts";
import type { ClientState } from "../connection/client-state.ts";
import type { ClientContext, ServerContext } from "../context.ts";
import { AccessLog, type DeniedRequest } from "./access-log.ts";
import { ConfiguredUsers } from "./configured-users.ts";
import { EarlyClients } from "./early-clients.ts";
import { type Caller, Logins } from "./logins.ts";
import { Passwords } from "./passwords.ts";
import { StoredPassword } from "./stored-password.ts";
import { UserStore } from "./user-store.ts";

/**
 * Authorizes this node's clients against the cluster's ACL users. Initially the only user is "default", which
 * is unrestricted and uses `requirepass`; a permission check then costs one comparison.
 */
export class AccessControl {
  readonly log: AccessLog = new AccessLog();
  readonly passwords: Passwords = new Passwords();
  readonly logins: Logins;
  readonly configured: ConfiguredUsers;
  readonly store: UserStore;
  readonly early: EarlyClients;
  readonly requirepass: StoredPassword;
  readonly #server: ServerContext;
  #users: Map<string, User> = new Map();
  #roles: Map<string, UserRules> = new Map();
  /** The value of the store's ACL change counter when the users were last loaded. */
  #loadedChangeCount = -1;
  /** The value of `configured.provisional` when the users were last loaded. */
  #unstored: readonly ConfiguredUser[] | undefined;
  /** Whether the user "default" has stored ACL rules. If so, they hold its password instead of `requirepass`. */
  #isDefaultChanged = false;
  /** Whether every user has unrestricted permissions. */
  #isOpen = true;
  #hasConfinedUsers = false;
  /** Whether the users were reloaded since the last `enforce`, so clients may have lost permissions. */
  #mustEnforce = false;
  /** Whether the users have ever been read from a completely loaded store. */
  #hasServed = false;
  /** Restricted users whose permissions have changed since the last `enforce`. */
  readonly #restricted: Set<string> = new Set();
  /** The name in each client's TLS certificate. */
  readonly #certifiedNames = new WeakMap<ClientState, string>();
  /**
   * Clients that are treated as "default" for now, because their certificate matched no user. They are assigned a
   * user again once authentication is required.
   */
  readonly #provisional = new WeakSet<ClientState>();

  constructor(server: ServerContext) {
    this.#server = server;
    this.logins = new Logins(server);
    this.store = new UserStore(
      server.replica,
      () => server.shards?.sharedState,
      () => this.enforce(),
    );
    this.early = new EarlyClients(server);
    this.requirepass = new StoredPassword(server);
    this.configured = new ConfiguredUsers(server);
    server.replica.store.users.onDenied = ({ reason, context, object, user, out }) => {
      const caller = out instanceof KeptReplyWriter ? out.caller : out;
      for (const client of server.clients.values())
        if (client.out === caller) this.logDenial(client, reason, object, user, context);
    };
  }

  get isDefaultChanged(): boolean {
    return this.users.size > 0 && this.#isDefaultChanged;
  }

  /**
   * Whether every user is known to be unrestricted. Also false if the users have changed since they were last
   * loaded.
   */
  get isOpen(): boolean {
    return this.#isOpen && this.#isCurrent();
  }

  #isCurrent(): boolean {
    const { changes } = this.#server.replica.store.users;
    return changes === this.#loadedChangeCount && this.configured.provisional === this.#unstored;
  }

  /** Whether the leader's snapshot is being loaded. The store has no users then, so the previous ones stay in effect. */
  get #isReplacingState(): boolean {
    return this.#hasServed && !this.#server.replica.availability.hasData;
  }

  /** All users by name. */
  get users(): ReadonlyMap<string, User> {
    if (!this.#isCurrent() && !this.#isReplacingState) {
      this.requirepass.adopt(!this.early.isCaughtUp || this.store.isCopy);
      const { users } = this.#server.replica.store;
      this.#loadedChangeCount = users.changes;
      this.#unstored = this.configured.provisional;
      const rows = [
        ...users.all(),
        ...(this.#unstored ?? []).map(({ name, rules }) => [name, rules] as const),
      ];
      const isRole = ([name]: (typeof rows)[number]): boolean => name.startsWith(roleMark);
      this.#roles = new Map(
        rows.filter(isRole).map(([name, rules]) => [name.slice(roleMark.length), UserRules.from(rules)]),
      );
      const compiled = (name: string, rules: string): User => {
        const before = this.#users.get(name);
        return before?.text === rules ? before : userOf(name, rules, users);
      };
      const all = new Map(
        rows.filter((row) => !isRole(row)).map(([name, rules]) => [name, compiled(name, rules)]),
      );
      this.#isDefaultChanged = all.has(defaultUser);
      if (!all.has(defaultUser)) all.set(defaultUser, compiled(defaultUser, defaultRules));
      for (const [name, before] of this.#users) {
        const user = all.get(name);
        if (user !== before && user?.isAll === false && selectorsOf(user) !== selectorsOf(before))
          this.#restricted.add(name);
      }
      this.#users = new Map([...all].sort(([a], [b]) => (a < b ? -1 : 1)));
      this.#isOpen = [...all.values()].every(({ isAll }) => isAll);
      this.#hasConfinedUsers = all.values().some(({ databases }) => databases !== undefined);
      this.#mustEnforce = true;
      for (const { state } of this.#server.clients.values())
        if (this.#provisional.has(state) && this.needsLogin(this.#certifiedNames.get(state)))
          this.assignInitialUser(state);
    }
    return this.#users;
  }

  /** Whether any user is confined to databases. */
  get hasConfinedUsers(): boolean {
    void this.users;
    return this.#hasConfinedUsers;
  }

  /** Whether a client may learn which keys change in a database. See `User.databases`. */
  seesDatabase({ user: name }: ClientState, db: number): boolean {
    if (!this.hasConfinedUsers) return true;
    const user = this.#users.get(name);
    return user !== undefined && (user.databases?.has(db) ?? true);
  }

  /** The etcd roles by name. */
  get roles(): ReadonlyMap<string, UserRules> {
    void this.users;
    return this.#roles;
  }

  /** Whether a new client must authenticate before any other command. */
  get needsPassword(): boolean {
    const { rules } = this.users.get(defaultUser)!;
    if (!this.#isDefaultChanged) return this.requirepass.isRequired;
    return !rules.isOn || !rules.needsNoPassword;
  }

  /** Whether logging in as this user requires a secret. False if any password is accepted. */
  isSecured(name: string): boolean {
    if (name === defaultUser) return this.needsPassword;
    return this.users.get(name)?.rules.needsNoPassword !== true;
  }

  /** Checks a password other than that of AUTH and HELLO. A wrong one is added to ACL LOG with `object`, such as the port. */
  async checkLogin(object: string, caller: Caller, name: string, password: Buffer): Promise<boolean> {
    if (await this.logins.check(caller, name, password)) return true;
    const client = `addr=${caller.remoteAddress} laddr=${caller.localAddress}`;
    this.#recordDenial({ reason: "auth", context: "toplevel", object, user: name, client });
    return false;
  }

  /** Returns the user that matches a certificate's name, even if that user is disabled. */
  userNamedBy(certifiedName: string | undefined): User | undefined {
    // User names are stored as latin1 strings of their UTF-8 bytes.
    return certifiedName === undefined || this.#server.settings.tlsAuthClientsUser === "off"
      ? undefined
      : this.users.get(Buffer.from(certifiedName).toString("latin1"));
  }

  /**
   * Returns the user of a connection that has sent no password, or undefined if it is unauthenticated. A
   * certificate that matches a disabled user does not fall back to "default".
   */
  userWithoutLogin(certifiedName: string | undefined): string | undefined {
    const named = this.userNamedBy(certifiedName);
    if (named !== undefined) return named.rules.isOn ? named.name : undefined;
    return this.needsPassword ? undefined : defaultUser;
  }

  /** Whether a connection with this certificate, or without one, has to authenticate as a user. */
  needsLogin(certifiedName: string | undefined): boolean {
    return this.needsPassword || this.userNamedBy(certifiedName) !== undefined;
  }

  /** Sets the user that a client has before it sends AUTH. Called on connect and after RESET. */
  assignInitialUser(
    state: ClientState,
    certifiedName: string | undefined = this.#certifiedNames.get(state),
  ): void {
    const user = this.userWithoutLogin(certifiedName);
    state.user = user ?? defaultUser;
    state.isAuthenticated = user !== undefined;
    if (certifiedName !== undefined) this.#certifiedNames.set(state, certifiedName);
    const isUnnamed = certifiedName !== undefined && this.userNamedBy(certifiedName) === undefined;
    if (isUnnamed) this.#provisional.add(state);
    else this.#provisional.delete(state);
    this.early.authenticated(state);
  }

  /** Revokes a client's login. `enforce` then disconnects it if it receives data that it may no longer see. */
  logOut(state: ClientState): void {
    this.assignInitialUser(state);
    this.#mustEnforce = true;
  }

  /** Records that a client has authenticated as `user`. */
  logIn(state: ClientState, user: string, password?: Buffer): void {
    this.early.authenticated(state, password);
    state.user = user;
    state.isAuthenticated = true;
    if (user !== defaultUser || this.needsPassword) this.#provisional.delete(state);
  }

  callerOf(state: ClientState): Caller {
    const { remoteAddress, localAddress } = state;
    return { remoteAddress, localAddress, certifiedName: this.#certifiedNames.get(state) };
  }

  isUnauthenticated(state: ClientState): boolean {
    return !state.isAuthenticated && this.needsLogin(this.#certifiedNames.get(state));
  }

  /** Returns the NOPERM error if the client may not execute a command in database `db`, or "" if it may. For `indexes`, see `denialOf`. */
  refusalOf(
    client: ClientContext,
    command: Command,
    args: Arguments,
    db: number = client.state.transaction?.db ?? client.state.db,
    indexes?: IndexLookup,
  ): string {
    const { users } = this;
    // Check a link even if this shard has no users: it may act as a restricted user that has not been copied yet.
    if (this.#isOpen && !client.state.port.isPreauthenticated) return "";
    const user = users.get(client.state.user);
    const denial = user === undefined ? noUser : clientDenialOf(user, command, args, db, indexes);
    // Members check these commands against the stored users.
    if (denial === undefined)
      return this.#unstored && !user!.isAll && needsUser(command, user!.rules.hasDatabaseRules)
        ? usersNotStored
        : "";
    const object = deniedObject(denial, command, args);
    client.state.lastCommand = command.fullName;
    this.logDenial(client, denial.reason, object, client.state.user);
    return `NOPERM ${denialMessage(denial, client.state.user, command)}`;
  }

  /**
   * Prefixes a script call with `KVORUM AS user`, so that every member checks the script's commands against
   * that user's ACL. If memory is full, the prefix is `KVORUM FULL user`, which also rejects those that need
   * memory; `KVORUM NOLEASE user` rejects only lease grants. Other commands are returned unchanged, as are the
   * scripts of unrestricted users while no limit is reached. A script without keys from the port for cluster clients
   * always gets a prefix, with `oneShardSuffix`. The other writes of `needsUser` get `KVORUM FOR user`.
   */
  named(
    { user, port }: ClientState,
    command: Command,
    args: Arguments,
    isMemoryFull: boolean = false,
  ): Arguments {
    const { budget, replica, settings } = this.#server;
    const refusesLeases = command.isLogged && budget.hasTooManyLeases && replica.store.settings.hasBudgets;
    const isOneShard =
      port.isForClusterClients === true &&
      runsScript(command) &&
      args.is(2, "0") &&
      replica.store.shard.isSharded;
    const isUnrestricted = this.#isOpen || this.users.get(user)?.isAll === true;
    if (isUnrestricted && !isMemoryFull && !refusesLeases && !isOneShard) return args;
    const { inner, innerAt: at } = command;
    const isConfined = this.#users.get(user)?.rules.hasDatabaseRules === true;
    if (!(isUnrestricted ? runsScript(inner) : needsUser(inner, isConfined))) return args;
    const prefixed = new BulkList();
    prefixed.addArguments(args, 0, at);
    const mayBeExhausted = isMemoryFull && replica.store.settings.hasBudgets && settings.hasDefaultLimit;
    const isExhausted = mayBeExhausted && budget.reclaim().level === "exhausted";
    let mode = refusesLeases ? "NOLEASE" : "AS";
    if (isMemoryFull) mode = isExhausted ? "EXHAUSTED" : "FULL";
    if (!runsScript(inner)) mode = "FOR";
    for (const word of ["KVORUM", mode, isOneShard ? user + oneShardSuffix : user]) prefixed.addText(word);
    prefixed.addArguments(args, at, args.count);
    return prefixed.toCommand();
  }

  /**
   * Returns a transaction's commands as they are written to the log, with script calls prefixed by `named()`.
   * Returns an error instead if the user has lost the permission for one of them since it was queued.
   */
  admit(client: ClientContext, queued: BulkList): BulkList | string {
    const mayBeFull = this.#server.settings.maxmemoryBytes > 0 || this.#server.replica.store.isFull;
    const { port, transaction } = client.state;
    const mayCoverOneShard = port.isForClusterClients && transaction?.slot === -1;
    if (this.users.size > 0 && this.#isOpen && !mayBeFull && !mayCoverOneShard) return queued;
    const args = new Arguments();
    let refusal = "";
    let db = 0;
    /** A copy of the commands so far. It is only made once a command has to be changed. */
    let admitted: BulkList | undefined;
    queued.scan((bytes, from, to, index) => {
      // Databases and commands alternate.
      if (index % 2 === 0) {
        db = Number(parseInt64(bytes, from, to));
        admitted?.add(bytes, from, to);
        return true;
      }
      readWholeCommand(bytes, from, args);
      const command = commandOf(args);
      refusal = this.refusalOf(client, command, args, db);
      if (refusal !== "") return false;
      const isFull =
        runsScript(command) &&
        command.isWrite &&
        this.#server.admission.isOverMemory(command, args) &&
        !transaction?.hasMemory;
      const named = this.named(client.state, command, args, isFull);
      if (named !== args) admitted ??= queued.copyOfFirst(index);
      admitted?.add(named.bytes, named.from, named.to);
      return true;
    });
    return refusal || (admitted ?? queued);
  }

  /** Adds a denial to ACL LOG. */
  logDenial(
    client: ClientContext,
    reason: DeniedRequest["reason"],
    object: string,
    user: string,
    context: DeniedRequest["context"] = client.state.transaction === undefined ? "toplevel" : "multi",
  ): void {
    this.#recordDenial({ reason, context, object, user, client: describeClient(client).trimEnd() });
  }

  #recordDenial(denial: Omit<DeniedRequest, "atMs" | "wallMs">): void {
    const { clock, settings, stats } = this.#server;
    stats.denials[denial.reason]++;
    this.log.add({ ...denial, atMs: clock.monotonicMs(), wallMs: clock.wallMs() }, settings.acllogMaxLen);
  }

  /**
   * Applies ACL changes to connected clients. Disconnects those whose user was removed, those that receive
   * pushes but must now authenticate, subscribers that have lost access to a channel, monitors that are now confined, and key watchers whose
   * permissions have changed. Watchers are checked again when they reconnect.
   */
  enforce(): void {
    const { users } = this;
    this.#hasServed ||= this.#server.replica.availability.hasData;
    if (this.early.isCaughtUp && !this.store.isCopy) this.requirepass.history.follow(users.get(defaultUser)!);
    if (!this.#mustEnforce) return;
    this.#mustEnforce = false;
    for (const client of this.#server.clients.values()) {
      const user = users.get(client.state.user);
      // A client that has deleted its own user still gets the reply to ACL DELUSER.
      if (user === undefined && client.state.lastCommand === "acl|deluser") client.close("whenSent");
      else if (user === undefined || !mayKeepSubscriptions(user, client)) client.close("now");
      else if (this.isUnauthenticated(client.state) && receivesPushes(client)) client.close("now");
      else if (
        this.#restricted.has(user.name) &&
        (watchesKeys(client) || (client.state.isMonitor && user.databases !== undefined))
      )
        client.close("now");
      else if (this.#restricted.has(user.name)) this.#checkBlockedCommand(client);
    }
    this.#restricted.clear();
  }

  /** Ends a blocked command with NOPERM if the client may no longer execute it. */
  #checkBlockedCommand(client: ClientContext): void {
    const { waiting } = this.#server.replica;
    const { origin } = client.request;
    const args = waiting.argumentsOf(origin);
    const refusal = args === undefined ? "" : this.refusalOf(client, findCommand(args)!, args);
    if (refusal !== "") waiting.dismiss(origin, refusal);
    const { state, late, out } = client;
    // LOCK ACQUIRE waits in the connection, which does not keep its arguments.
    if (state.lastCommand === "lock|acquire" && !this.seesDatabase(state, state.db))
      late.unblock(() =>
        out.error(`NOPERM ${denialMessage(noDatabase, state.user, commandNamed(state.lastCommand)!)}`),
      );
  }
}

const usersNotStored =
  "LOADING the configured users are not stored in the cluster yet, so scripts, FT.DROPINDEX and LEASE REVOKE cannot run";

function selectorsOf({ rules }: User): string {
  return rules.selectors.map(({ text }) => text).join("\n");
}

/** Whether the client receives data without sending further commands. */
function receivesPushes(client: ClientContext): boolean {
  const { isMonitor, isSubscribed, tracker } = client.state;
  return isMonitor || isSubscribed || tracker?.isOn === true || watchesKeys(client);
}

function watchesKeys({ state, late }: ClientContext): boolean {
  return (state.keyWatches?.size ?? 0) > 0 || (late.isBlocked && state.lastCommand === "changes");
}

function mayKeepSubscriptions(
  { permissions, isAll }: User,
  { state: { subscriptions } }: ClientContext,
): boolean {
  if (isAll || subscriptions === undefined) return true;
  return (["channel", "pattern", "shard"] as const).every((kind) =>
    subscriptions
      .names(kind)
      .every((name) => permissions.some((each) => each.allowsChannel(name, kind === "pattern"))),
  );
}
