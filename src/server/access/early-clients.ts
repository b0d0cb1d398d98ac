import type { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { defaultUser } from "../../engine/state/users/users.ts";
import { isSameSecret } from "../../platform/hmac.ts";
import { poll } from "../../platform/retry.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { type CallOptions, catchUp } from "../../replica/caller.ts";
import { type HeldClient, type HOLD, WaitList, waitStartOf } from "../../replica/hold.ts";
import type { ClientState } from "../connection/client-state.ts";
import type { ClientContext, ServerContext } from "../context.ts";
import { errorOfReply } from "./user-store.ts";

/** How a client was authenticated while the member's users may have been outdated. */
export interface EarlyLogin {
  /** The users against which it was last checked; undefined if the member had none. */
  users: unknown;
  /** Absent if the client has sent none. */
  readonly password?: Buffer;
  /** Settles when the running check of the password has ended. */
  check?: Promise<void> | undefined;
  /** The transient error of the last check, which the client's commands get until it is repeated. */
  error?: string | undefined;
}

/** A change of the users that the member's configuration may require before it serves clients. */
export interface StartupCheck {
  /** Whether the stored users may be about to change, so that they must not admit anyone. */
  readonly isPending: boolean;
  /** Ends `isPending` if the stored users need no change, for a member that finds no leader. It is called repeatedly. */
  checkStoredUsers(): void;
  /** Called once the member has the current users. Calls `done` when it may serve them. */
  apply(done: () => void): void;
}

const usersChanged = "CLUSTERDOWN the users have changed: this was not applied, try again";
const usersUnknown =
  "LOADING this member does not know the current users yet: try again, or use another member";
const pollMs = 10;

/** The commands that report the progress of a start, and those that clients send before them. */
export const startupCommands: ReadonlySet<string> = new Set([
  "client|setinfo",
  "client|setname",
  "command|docs",
  "consistency|read",
  "consistency|write",
  "hello",
  "info",
  "kvorum|status",
  "ping",
  "quit",
  "readonly",
  "readwrite",
  "reset",
]);

/**
 * A member that has just started may not know the current users: it is new, or they changed while it was down.
 * It passes through these states:
 *
 *     lacks users    It is loading, joining or catching up with the leader. It executes only `startupCommands`, and
 *                    neither accepts nor rejects any login but that with its own `requirepass`
 *     stored users   It has found no leader or made no progress, and serves the users that it had when it stopped.
 *                    Commands that need the leader anyway, and failed logins, wait for the current users
 *     caught up      It has had the current users. The earlier logins are checked again
 */
export class EarlyClients {
  /** Set before the member loads its data. */
  check: StartupCheck = { isPending: false, checkStoredUsers() {}, apply: (done) => done() };
  readonly #server: ServerContext;
  #isCaughtUp: boolean;
  /** Whether the member has reached the leader. It is caught up once `check` is done too. */
  #hasReachedLeader: boolean;
  #isReading = false;
  /** The monotonic time since which the member has had complete data, but has come no closer to the leader's. */
  #idleSinceMs: number | undefined;
  /** The smallest distance that `#hasAdvanced` has measured between the applied index and its target. */
  #distance = Number.POSITIVE_INFINITY;
  /** The largest part of a snapshot that the member has received. A transfer that keeps failing is no progress. */
  #snapshotBytes = 0;
  /** Whether the member has stopped waiting for the leader. Progress then no longer extends the timeout. */
  #servesStoredUsers = false;
  /** Whether any client may still have an `EarlyLogin`. */
  #hasLogins = true;
  /** The clients that wait until the member has users. */
  readonly #awaitingUsers: WaitList;
  /** Like `#awaitingUsers`, but without a timeout, because client libraries do not repeat a login or a subscription. */
  readonly #connecting: WaitList;

  constructor(server: ServerContext) {
    const { clock, settings, replica } = server;
    this.#server = server;
    this.#connecting = new WaitList(clock, "connecting");
    this.#awaitingUsers = new WaitList(clock, "loading", (sinceMs) =>
      clock.monotonicMs() - sinceMs < settings.writeTimeoutMs ? undefined : this.error,
    );
    this.#isCaughtUp = this.#hasReachedLeader = replica.persistence === undefined;
    replica.availability.onCaughtUp(() => this.#reachedLeader());
  }

  /** Whether this member has had the cluster's current users at some time since it started. */
  get isCaughtUp(): boolean {
    return this.#isCaughtUp;
  }

  /** Whether this member cannot tell yet who may use it. */
  get lacksUsers(): boolean {
    const { access, coarseMs, parts, replica, settings } = this.#server;
    this.#checkSoleVoter();
    if (access.configured.isStarting) return true;
    if (this.#isCaughtUp) return false;
    if (this.#isLoading || (!this.#servesStoredUsers && this.#hasAdvanced())) this.#idleSinceMs = undefined;
    else this.#idleSinceMs ??= coarseMs;
    const waitMs = replica.availability.hasLeader ? settings.writeTimeoutMs : limits.startUsersWaitMs;
    const isWaiting = coarseMs - (this.#idleSinceMs ?? coarseMs) < waitMs;
    this.#servesStoredUsers = !(isWaiting || parts.isJoining?.() || this.check.isPending);
    return !this.#servesStoredUsers;
  }

  /** The transient error for a request that cannot wait until the member has users. */
  get error(): string {
    return this.#server.replica.availability.readError ?? usersUnknown;
  }

  /** Whether a member that lacks users accepts a login for now, so that the operator can follow its start. */
  acceptsLogin(name: string, password: Buffer): boolean {
    const { access, settings } = this.#server;
    const isConfigured = !access.isDefaultChanged && access.requirepass.isConfiguredOne;
    const mayApply = isConfigured || this.#isLoading || this.check.isPending;
    const { requirepass } = settings.initial;
    return name === defaultUser && mayApply && requirepass !== "" && isSameSecret(requirepass, password);
  }

  /** Resolves once the member has users. Rejects with KvorumError if it is loading, or after the write timeout. */
  async untilUsersKnown(): Promise<void> {
    const { clock, settings } = this.#server;
    if (this.lacksUsers)
      await poll(clock, { timeoutMs: settings.writeTimeoutMs, backoff: { minMs: pollMs } }, async () => {
        this.#requestUsers();
        return this.#isLoading || !this.lacksUsers || undefined;
      });
    if (this.lacksUsers) throw errorOfReply(new ReplyError(this.error));
  }

  /** Records that a client was given a user. */
  authenticated(state: ClientState, password?: Buffer): void {
    const users = this.lacksUsers ? undefined : this.#server.access.users;
    state.earlyLogin = this.#isCaughtUp ? undefined : { users, ...(password && { password }) };
  }

  /**
   * Repeats a client's early login if the users have changed. Returns a promise if that takes time. The client must
   * then wait for it.
   */
  review(state: ClientState): Promise<void> | undefined {
    const login = state.earlyLogin;
    if (login === undefined || this.#isLoading || this.lacksUsers) return undefined;
    if (login.check !== undefined) return login.check;
    const { access } = this.#server;
    const { users } = access;
    const isChecked = login.users === users && !(login.error && this.#isCaughtUp);
    if (isChecked || state.port.isPreauthenticated) {
      if (this.#isCaughtUp || state.port.isPreauthenticated) state.earlyLogin = undefined;
    } else if (login.password === undefined) access.logOut(state);
    else {
      const finish = (result: boolean | KvorumError): void => {
        login.users = users;
        login.check = undefined;
        login.error = typeof result === "boolean" ? undefined : `${result.code} ${result.message}`;
        if (result === false && state.earlyLogin === login) access.logOut(state);
      };
      const result = access.logins.check(access.callerOf(state), state.user, login.password);
      login.check = Promise.resolve(result).then(finish, finish);
    }
    return login.check;
  }

  /**
   * Holds or refuses a command while the member lacks users. Returns "" if it does not, or may execute it anyway. The setup
   * of a connection also waits for the search indexes, because a client library would send commands next.
   */
  awaitUsers(
    client: HeldClient,
    state: ClientState,
    command: Command,
    args: Arguments,
  ): typeof HOLD | string {
    if (state.port.isPreauthenticated) return "";
    const { flags, group, route, whileSubscribed } = command;
    const setsUpConnection =
      (group === "connection" || route === "transaction" || whileSubscribed) && !flags.includes("admin");
    if (!this.lacksUsers && !(setsUpConnection && this.#server.replica.availability.isIndexing))
      return this.#keepsWaiting(client, state, command) ? this.#holdIn(this.#awaitingUsers, client) : "";
    if (this.#precedesUsers(state, command, args)) return "";
    if (this.#isLoading && !flags.includes("loading")) return this.error;
    return setsUpConnection ? this.hold(client) : this.#holdIn(this.#awaitingUsers, client);
  }

  /** Holds a client's request until the member has users, without a timeout. */
  hold(client: HeldClient): typeof HOLD | string {
    return this.#holdIn(this.#connecting, client);
  }

  /** Returns "" if the stored users may authorize a command, an error, or HOLD. `client` is absent for an etcd request. */
  decide(
    origin: HeldClient & { readonly request?: CallOptions },
    command: Command,
    client: ClientContext | undefined,
  ): typeof HOLD | string {
    const error = origin.hold.errorOf("currentUsers");
    if (error === usersChanged) return error;
    this.#checkSoleVoter();
    const options = origin.request ?? {};
    if (this.#isCaughtUp || this.#isLoading || !needsCurrentUsers(command, options, client?.state)) return "";
    if (error !== undefined) return error;
    const held = new WaitList(this.#server.clock, "currentUsers");
    void this.#catchUp(held, options, client === undefined);
    return held.add(origin);
  }

  /** Like `decide`, for a command of another shard, which stays available while this member's shard has no leader. */
  decideForwarded(client: ClientContext & HeldClient, command: Command): typeof HOLD | string {
    return this.#server.replica.availability.hasLeader ? this.decide(client, command, client) : "";
  }

  /** Releases the clients that wait for the users, and reviews the logins of idle clients. Call it periodically. */
  tick(): void {
    if (!this.#isCaughtUp && !this.#isLoading) this.check.checkStoredUsers();
    if (this.lacksUsers) return;
    this.#awaitingUsers.release();
    this.#connecting.release();
    if (!this.#hasLogins || this.#isLoading) return;
    this.#hasLogins = !this.#isCaughtUp;
    for (const { state } of this.#server.clients.values()) {
      void this.review(state);
      this.#hasLogins ||= state.earlyLogin !== undefined;
    }
  }

  /** Whether a held command would wait for the leader next. It stays in its list, so that its timeout does not start again. */
  #keepsWaiting(
    client: HeldClient & { readonly request?: CallOptions },
    state: ClientState,
    command: Command,
  ): boolean {
    const { clock, replica } = this.#server;
    if (this.#isCaughtUp || !replica.availability.hasLeader) return false;
    return (
      waitStartOf(client, "loading", clock) !== undefined &&
      needsCurrentUsers(command, client.request ?? {}, state)
    );
  }

  /** Whether a member that lacks users executes a command. */
  #precedesUsers(state: ClientState, { fullName, flags }: Command, args: Arguments): boolean {
    const credentials = credentialsOf(fullName, args);
    if (credentials !== undefined) return this.acceptsLogin(...credentials);
    if (!startupCommands.has(fullName) || this.#server.access.isUnauthenticated(state)) return false;
    const showsMembers =
      flags.includes("admin") || (fullName === "hello" && args.count === 3 && args.is(2, "topology"));
    return !showsMembers || state.isLocal || state.earlyLogin?.password !== undefined;
  }

  #holdIn(list: WaitList, client: HeldClient): typeof HOLD | string {
    this.#requestUsers();
    return list.hold(client);
  }

  /** Starts to catch up, so that a waiting client need not wait for the next periodic attempt. */
  #requestUsers(): void {
    const { access, replica } = this.#server;
    access.configured.tick();
    if (this.#isReading || this.#hasReachedLeader || this.#isLoading) return;
    this.#isReading = true;
    void catchUp(replica).then(() => {
      this.#isReading = false;
    });
  }

  async #catchUp(held: WaitList, { readMode, readQuorum = 0 }: CallOptions, isEtcd: boolean): Promise<void> {
    const { access } = this.#server;
    const { users } = access;
    let error = await catchUp(this.#server.replica, readMode === "quorum" ? { readMode, readQuorum } : {});
    // An etcd request is authorized only when it arrives, so it must fail if the users have changed since, or are about to.
    if (error === "" && isEtcd && (users !== access.users || this.lacksUsers)) error = usersChanged;
    if (error === "") held.release();
    else held.fail(error);
  }

  /**
   * Whether the member has come closer to the leader's state than ever before. Every entry of the backlog that it had at
   * its start counts. After that, its lag must shrink, or a member that only keeps pace would never serve clients.
   */
  #hasAdvanced(): boolean {
    const { appliedIndex = 0, catchUpIndex, replication, status } = this.#server.replica;
    const hasBacklog = catchUpIndex === undefined || appliedIndex < catchUpIndex;
    const distance = (hasBacklog ? Number.MAX_SAFE_INTEGER : status!.commitIndex) - appliedIndex;
    const snapshotBytes = replication?.transfer?.receivedBytes ?? 0;
    const hasAdvanced = distance < this.#distance || snapshotBytes > this.#snapshotBytes;
    this.#distance = Math.min(this.#distance, distance);
    this.#snapshotBytes = Math.max(this.#snapshotBytes, snapshotBytes);
    return hasAdvanced;
  }

  /** The only voter has applied its whole log when it stops loading. */
  #checkSoleVoter(): void {
    const { replica, parts } = this.#server;
    if (this.#hasReachedLeader || this.#isLoading || parts.isJoining?.()) return;
    const voters = replica.status?.configuration.members.filter(({ isVoter }) => isVoter);
    if (voters === undefined || (voters.length === 1 && voters[0]!.id === parts.nodeId))
      this.#reachedLeader();
  }

  #reachedLeader(): void {
    if (this.#hasReachedLeader) return;
    this.#hasReachedLeader = true;
    const { access } = this.#server;
    // Reading the users adopts the stored password, which a member does only until it has caught up.
    void access.users;
    this.check.apply(() => {
      this.#isCaughtUp = true;
      this.tick();
    });
  }

  get #isLoading(): boolean {
    return !this.#server.replica.availability.hasData;
  }
}

function needsCurrentUsers(command: Command, { readMode }: CallOptions, state?: ClientState): boolean {
  if (state?.port.isPreauthenticated) return false;
  const transaction = state?.transaction;
  if (transaction !== undefined && command.insideMulti !== "commit" && command.prefix !== "session")
    return false;
  const { needsUsers } = command;
  return (
    needsUsers === "always" || transaction?.mayWrite || (needsUsers === "asRead" && readMode !== "stale")
  );
}

/** Returns the user and the password of AUTH or HELLO, or undefined if the command is no login. */
function credentialsOf(name: string, args: Arguments): [user: string, password: Buffer] | undefined {
  if (name === "auth") return [args.count === 2 ? defaultUser : args.text(1), args.copyOf(args.count - 1)];
  if (name !== "hello") return undefined;
  for (let i = args.count - 3; i >= 2; i--)
    if (args.is(i, "auth")) return [args.text(i + 1), args.copyOf(i + 2)];
  return undefined;
}
