import { defaultUser } from "../engine/state/users/users.ts";
import { finishesWithin, poll } from "../platform/retry.ts";
import { ReplyError } from "../protocol/reply.ts";
import { call, catchUp } from "../replica/caller.ts";
import type { StartupCheck } from "../server/access/early-clients.ts";
import type { ServerContext } from "../server/context.ts";

const pollMs = 10;
const retryMs = 500;
/** How long a reset waits for the removal of the stored password, which then continues in the background. */
const removalMsMax = 1_000;

/**
 * Startup tasks for the user "default": resetting it, and storing `requirepass`. They need
 * a leader, so they are retried until they succeed or the node stops.
 */
export class DefaultUser implements StartupCheck {
  /** Serves the clients that wait for the reset; undefined until the member has reached the leader. */
  #release: (() => void) | undefined;
  #isReset = false;
  readonly #server: ServerContext;
  readonly #isStopping: () => boolean;

  constructor(server: ServerContext, isStopping: () => boolean) {
    this.#server = server;
    this.#isStopping = isStopping;
  }

  get isPending(): boolean {
    return this.#release !== undefined && !this.#isReset;
  }

  /** A reset needs a leader, so a member without one serves its stored users. */
  checkStoredUsers(): void {}

  apply(done: () => void): void {
    this.#release = done;
    if (this.#isReset) done();
  }

  /**
   * Implements --reset-default-user: gives the user all permissions, and this node's `requirepass` as its only password, on all
   * members. Resolves after the first attempt, so that a member without a quorum still finishes its start; retries continue.
   */
  async reset(): Promise<void> {
    const { access, settings, parts, replica, clock } = this.#server;
    settings.update({ requirepass: settings.initial.requirepass });
    const removal = access.requirepass.store("")?.catch(() => {});
    if (removal !== undefined) await finishesWithin(clock, removalMsMax, removal);
    const hasPassword = settings.requirepass !== "";
    const isAlone = replica.leads && (replica.status?.configuration.members.length ?? 1) === 1;
    // Without a password or other members, drop the stored ACL rules, so that each member uses its own
    // requirepass again. Otherwise store this node's password as an ACL rule, so that all members get it.
    const resetArgs =
      hasPassword && !isAlone
        ? [
            "user",
            defaultUser,
            "reset",
            "on",
            `#${await access.passwords.hash(Buffer.from(settings.requirepass))}`,
            "~*",
            "&*",
            "+@all",
          ]
        : ["dropuser", defaultUser];
    const outcome = hasPassword
      ? "this node's requirepass as its password"
      : "no password at members without requirepass, such as this one";
    await new Promise<void>((attempted) => {
      const done = this.#untilDone(["kvorum", ...resetArgs], (error) => {
        parts.logger.error(`--reset-default-user has not taken effect yet and will be retried: ${error}`);
        attempted();
      });
      void done.then((error) => {
        if (error === "")
          parts.logger.error(
            `the user default was reset: it has all permissions and ${outcome}; remove --reset-default-user before the next start`,
          );
        else if (error !== undefined) parts.logger.error(`--reset-default-user failed: ${error}`);
        this.#isReset = true;
        this.#release?.();
        attempted();
      });
    });
  }

  /** Stores a hash of `requirepass`, for nodes that start without that setting and for this member's next start. */
  async recordRequirepass(): Promise<void> {
    const { access, replica, clock } = this.#server;
    const isWanted = (): boolean => !this.#isStopping();
    await poll(clock, { backoff: { minMs: pollMs, maxMs: retryMs }, isWanted }, async () => {
      return ((await catchUp(replica)) === "" && access.early.isCaughtUp) || undefined;
    });
    if (isWanted()) await access.requirepass.inherited.record();
  }

  /**
   * Retries a command until it has a final outcome. Resolves with "" on success, the error text on a
   * permanent failure, or undefined if the node stops. Calls `delayed` with the first transient error.
   */
  #untilDone(args: readonly string[], delayed: (error: string) => void): Promise<string | undefined> {
    const { replica, clock } = this.#server;
    let failures = 0;
    return poll(clock, { backoff: { minMs: retryMs }, isWanted: () => !this.#isStopping() }, async () => {
      const reply = await call(replica, args);
      if (this.#isStopping()) return undefined;
      if (!(reply instanceof ReplyError)) return "";
      if (/^(?:ERR|TOO_LARGE) /.test(reply.message)) return reply.message;
      if (failures++ === 0) delayed(reply.message);
      return undefined;
    });
  }
}
