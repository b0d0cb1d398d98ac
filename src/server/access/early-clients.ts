import type { Command } from "../../protocol/commands/definition.ts";
import { type CallOptions, catchUp } from "../../replica/caller.ts";
import { type HeldClient, type HOLD, WaitList } from "../../replica/hold.ts";
import type { ClientState } from "../connection/client-state.ts";
import type { ClientContext, ServerContext } from "../context.ts";

/** How a client was authenticated while the member's users may have been outdated. */
export interface EarlyLogin {
  /** The users against which it was last checked. */
  users: unknown;
  /** Absent if the client has sent none. */
  readonly password?: Buffer;
  /** Settles when the running check of the password has ended. */
  check?: Promise<void> | undefined;
}

const usersChanged = "CLUSTERDOWN the users have changed: this was not applied, try again";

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
  /** The clients that wait until the users are loaded. */
  readonly #awaitingLoad: WaitList;
  /** Like `#awaitingLoad`, but without a timeout, because client libraries do not repeat a subscription that has failed. */
  readonly #subscribers: WaitList;

  constructor(server: ServerContext) {
    const { clock, settings, replica } = server;
    this.#server = server;
    this.#subscribers = new WaitList(clock, "subscription");
    this.#awaitingLoad = new WaitList(clock, "loading", (sinceMs) =>
      clock.monotonicMs() - sinceMs < settings.writeTimeoutMs ? undefined : replica.availability.readError,
    );
    this.#isCaughtUp = replica.persistence === undefined;
    replica.availability.onCaughtUp(() => this.#caughtUp());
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

  /** Returns "" if a command may be executed, an error, or HOLD. `client` is absent for an etcd request. */
  decide(
    origin: HeldClient & { readonly request?: CallOptions },
    command: Command,
    client: ClientContext | undefined,
  ): typeof HOLD | string {
    const error = origin.hold.errorOf("currentUsers");
    if (error === usersChanged) return error;
    if (this.#isCaughtUp) return "";
    this.#checkSoleVoter();
    if (this.lacksUsers && !client?.state.port.isPreauthenticated && command.reachesClients)
      return (command.subscribes ? this.#subscribers : this.#awaitingLoad).hold(origin);
    const options = origin.request ?? {};
    if (this.#isCaughtUp || this.#isLoading || !this.#needsCurrentUsers(command, options, client?.state))
      return "";
    if (error !== undefined) return command.whileSubscribed ? this.#subscribers.hold(origin) : error;
    const held = new WaitList(this.#server.clock, "currentUsers");
    void this.#catchUp(held, options, client === undefined);
    return held.add(origin);
  }

  /** Like `decide`, for a command of another shard, which stays available while this member's shard has no leader. */
  decideForwarded(client: ClientContext & HeldClient, command: Command): typeof HOLD | string {
    const { replica, parts } = this.#server;
    if (this.#isCaughtUp || (!replica.availability.hasLeader && !parts.isJoining?.())) return "";
    return this.decide(client, command, client);
  }

  /** Releases the commands that wait for the load, and reviews the logins of idle clients. Call it periodically. */
  tick(): void {
    if (!this.#isLoading) for (const list of [this.#awaitingLoad, this.#subscribers]) list.release();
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
    if (transaction !== undefined && command.insideMulti !== "commit" && command.prefix !== "session")
      return false;
    const { needsUsers } = command;
    if (needsUsers === "always" || transaction?.mayWrite) return true;
    // A member that is joining has no users of its own yet. Others serve their old data to their old users.
    if (parts.isJoining?.() !== true) return needsUsers === "asRead" && readMode !== "stale";
    if (needsUsers !== undefined) return true;
    return command.flags.includes("admin") && state?.isLocal === false && !access.needsPassword;
  }

  async #catchUp(held: WaitList, { readMode, readQuorum = 0 }: CallOptions, isEtcd: boolean): Promise<void> {
    const { access } = this.#server;
    const { users } = access;
    let error = await catchUp(this.#server.replica, readMode === "quorum" ? { readMode, readQuorum } : {});
    // An etcd request is authorized only when it arrives, so it must fail if the users have changed since.
    if (error === "" && isEtcd && users !== access.users) error = usersChanged;
    if (error === "") held.release();
    else held.fail(error);
  }

  /** The only voter has applied its whole log when it stops loading. */
  #checkSoleVoter(): void {
    const { replica, parts } = this.#server;
    if (this.#isCaughtUp || this.#isLoading || parts.isJoining?.()) return;
    const voters = replica.status?.configuration.members.filter(({ isVoter }) => isVoter);
    if (voters === undefined || (voters.length === 1 && voters[0]!.id === parts.nodeId)) this.#caughtUp();
  }

  #caughtUp(): void {
    if (this.#isCaughtUp) return;
    // Reading the users adopts the stored password, which a member does only until it has caught up.
    void this.#server.access.users;
    this.#isCaughtUp = true;
    this.#reviewAll();
  }

  get #isLoading(): boolean {
    return !this.#server.replica.availability.hasData;
  }
}
