import type { Command } from "../../protocol/commands/definition.ts";
import { type CallOptions, catchUp } from "../../replica/caller.ts";
import type { ClientState } from "../connection/client-state.ts";
import type { ClientContext, ServerContext } from "../context.ts";
import type { Waiter } from "../pause.ts";

/** How a client was authenticated while the member's users may have been outdated. */
export interface EarlyLogin {
  /** The users against which it was last checked. */
  users: unknown;
  /** Absent if the client has sent none. */
  readonly password?: Buffer;
  /** Settles when the running check of the password has ended. */
  check?: Promise<void> | undefined;
}

/** After a failed wait, a client's commands fail for this long, so that a pipeline waits only once. */
const failureMs = 50;
const usersChanged = "CLUSTERDOWN the users have changed: this was not applied, try again";
/** Commands that the server executes itself, and that need the leader. */
const localWithLeader = /^(?:acl\|(?:setuser|deluser|load|save)|lock\|acquire)$/;
/** Commands that a loading member could execute, and that exchange data with other clients. */
const reachesOthers = /^(?:[ps]?subscribe|s?publish|pubsub\|.*|monitor)$/;

/**
 * A member that has just started may not know the current users: it is new, or they changed while it was down.
 * Until it has caught up with the leader once, logins are therefore provisional, and commands that need the
 * leader anyway wait before they are authorized.
 */
export class EarlyClients {
  readonly #server: ServerContext;
  #isCaughtUp: boolean;
  /** Whether any client may still have an `EarlyLogin`. */
  #hasLogins = true;
  readonly #waiting = new Set<Waiter>();
  /** The error with which a client's wait has ended, and until when it applies, in monotonic ms. */
  readonly #failures = new WeakMap<Waiter, { readonly error: string; untilMs?: number }>();
  #isReleasing = false;
  /** The clients that wait until the users are loaded, and since when, in monotonic ms. */
  readonly #awaitingLoad = new Map<Waiter & { readonly isGone?: boolean }, number>();

  constructor(server: ServerContext) {
    this.#server = server;
    this.#isCaughtUp = server.replica.persistence === undefined;
  }

  /** Whether this member has had the cluster's current users at some time since it started. */
  get isCaughtUp(): boolean {
    return this.#isCaughtUp;
  }

  /** Whether this member is loading its data at its start, and so cannot know who may read it. */
  get lacksUsers(): boolean {
    return !this.#isCaughtUp && this.#isLoading;
  }

  /** Records that a client was given a user. */
  authenticated(state: ClientState, password?: Buffer): void {
    this.#checkSoleVoter();
    state.earlyLogin = this.#isCaughtUp
      ? undefined
      : { users: this.#server.access.users, ...(password && { password }) };
  }

  /**
   * Repeats a client's early login if the users have changed. Returns a promise if that takes time. The client must
   * then wait for it.
   */
  review(state: ClientState): Promise<void> | undefined {
    const login = state.earlyLogin;
    if (login === undefined || this.#isLoading) return undefined;
    if (login.check !== undefined) return login.check;
    const { access } = this.#server;
    const { users } = access;
    if (login.users === users || state.port.isPreauthenticated) {
      if (this.#isCaughtUp || state.port.isPreauthenticated) state.earlyLogin = undefined;
    } else if (login.password === undefined) access.logOut(state);
    else {
      const finish = (isRight: boolean): void => {
        login.users = users;
        login.check = undefined;
        if (!isRight && state.earlyLogin === login) access.logOut(state);
      };
      const result = access.logins.check(access.callerOf(state), state.user, login.password);
      login.check = Promise.resolve(result).then(finish, () => finish(false));
    }
    return login.check;
  }

  /**
   * Returns "" if a command may be executed, an error, or undefined if it must wait for `waiter.drain`. `client`
   * is absent for an etcd request.
   */
  decide(
    waiter: Waiter & { readonly request?: CallOptions },
    command: Command,
    client: ClientContext | undefined,
  ): string | undefined {
    if (this.#isCaughtUp && !this.#isReleasing) return "";
    this.#checkSoleVoter();
    if (this.lacksUsers && !client?.state.port.isPreauthenticated && reachesOthers.test(command.fullName))
      return this.#awaitLoad(waiter, command);
    const options = waiter.request ?? {};
    if (this.#isLoading || !this.#needsCurrentUsers(command, options, client?.state)) return "";
    const failure = this.#failures.get(waiter);
    if (failure !== undefined) {
      const nowMs = this.#server.clock.monotonicMs();
      failure.untilMs ??= nowMs + failureMs;
      if (this.#isReleasing || nowMs < failure.untilMs) return failure.error;
    }
    if (this.#isCaughtUp) return "";
    if (!this.#waiting.has(waiter)) void this.#hold(waiter, options, client === undefined);
    return undefined;
  }

  /** Like `decide`, for a command of another shard, which stays available while this member's shard has no leader. */
  decideForwarded(client: ClientContext & Waiter, command: Command): string | undefined {
    const { replica, parts } = this.#server;
    if (this.#isCaughtUp || (replica.status?.leaderId === undefined && !parts.isJoining?.())) return "";
    return this.decide(client, command, client);
  }

  /** A subscription has no timeout, because client libraries do not repeat one that has failed. */
  #awaitLoad(waiter: Waiter, { name }: Command): string | undefined {
    const { clock, settings, replica } = this.#server;
    const sinceMs = this.#awaitingLoad.get(waiter) ?? clock.monotonicMs();
    this.#awaitingLoad.set(waiter, sinceMs);
    const isLate = clock.monotonicMs() - sinceMs >= settings.writeTimeoutMs;
    return isLate && !name.endsWith("subscribe") ? replica.unavailability!.everything : undefined;
  }

  /** Retries the commands that wait for the load, and reviews the logins of idle clients. Call it periodically. */
  tick(): void {
    for (const waiter of this.#awaitingLoad.keys()) {
      if (waiter.isGone || !this.#isLoading) this.#awaitingLoad.delete(waiter);
      if (!waiter.isGone) waiter.drain();
    }
    this.#reviewAll();
  }

  #reviewAll(): void {
    if (!this.#hasLogins || this.#isLoading) return;
    const { clients } = this.#server;
    this.#hasLogins = !this.#isCaughtUp;
    for (const { state } of clients.values()) {
      void this.review(state);
      this.#hasLogins ||= state.earlyLogin !== undefined;
    }
  }

  #needsCurrentUsers(command: Command, { readMode }: CallOptions, state: ClientState | undefined): boolean {
    const { access, parts } = this.#server;
    if (state?.port.isPreauthenticated) return false;
    const transaction = state?.transaction;
    if (transaction !== undefined && command.name !== "exec" && command.wrappedCommandAt === undefined)
      return false;
    if (command.isWrite || transaction?.mayWrite || localWithLeader.test(command.fullName)) return true;
    const isRead = command.route === "read" || /^(?:exec|changes|watchkeys)$/.test(command.name);
    // A member that is joining has no users of its own yet. Others serve their old data to their old users.
    if (parts.isJoining?.() !== true) return isRead && readMode !== "stale";
    if (isRead || /publish|subscribe|monitor|backup|config\|set/.test(command.fullName)) return true;
    return command.flags.includes("admin") && state?.isLocal === false && !access.needsPassword;
  }

  async #hold(waiter: Waiter, { readMode, readQuorum = 0 }: CallOptions, isEtcd: boolean): Promise<void> {
    const { access } = this.#server;
    const { users } = access;
    this.#waiting.add(waiter);
    this.#failures.delete(waiter);
    let error = await catchUp(this.#server.replica, readMode === "quorum" ? { readMode, readQuorum } : {});
    if (error === "") this.caughtUp();
    // An etcd request is authorized only once, when it arrives.
    if (error === "" && isEtcd && users !== access.users) error = usersChanged;
    if (error !== "") this.#failures.set(waiter, { error });
    this.#waiting.delete(waiter);
    this.#isReleasing = true;
    waiter.drain();
    this.#isReleasing = false;
  }

  /** The only voter has applied its whole log when it stops loading. */
  #checkSoleVoter(): void {
    const { replica, parts } = this.#server;
    if (this.#isCaughtUp || this.#isLoading || parts.isJoining?.()) return;
    const voters = replica.status?.configuration.members.filter(({ isVoter }) => isVoter);
    if (voters === undefined || (voters.length === 1 && voters[0]!.id === parts.nodeId)) this.caughtUp();
  }

  /** Must be called when a consistent read has succeeded. */
  caughtUp(): void {
    if (this.#isCaughtUp) return;
    // Reading the users adopts the stored password, which a member does only until it has caught up.
    void this.#server.access.users;
    this.#isCaughtUp = true;
    this.#reviewAll();
  }

  get #isLoading(): boolean {
    return this.#server.replica.unavailability?.everything !== undefined;
  }
}
