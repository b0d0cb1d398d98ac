import { aclFileRows } from "../engine/state/stored-settings.ts";
import { defaultUser } from "../engine/state/users/users.ts";
import { poll } from "../platform/retry.ts";
import type { StartupCheck } from "../server/access/early-clients.ts";
import { changeUser } from "../server/access/user-changes.ts";
import type { ServerContext } from "../server/context.ts";
import type { NodeConfig } from "./node-config.ts";

/**
 *     current    the user "default" has this password
 *     changed    it replaces that user's passwords
 *     outdated   it has been replaced, and the member requires the cluster's password
 *     unclear    it may be changed or outdated, so the operator has to decide
 *     elsewhere  it has changed, and only the machine's member of shard 0 can judge it
 */
type Verdict = "current" | "changed" | "outdated" | "unclear" | "elsewhere";

const retryMs = 500;
const copyPollMs = 100;
const remedy =
  "set it to the current password, or give that user this password with ACL SETUSER at a running member or with --reset-default-user, which also resets its rules";

/**
 * Applies a starting member's `requirepass` once the user "default" has ACL rules, which then hold the password of all
 * members. A password replaces the stored one only if the cluster has never had it, or requires none.
 */
export class ConfiguredPassword implements StartupCheck {
  readonly #server: ServerContext;
  readonly #sources: NodeConfig["sources"];
  readonly #isFirstStart: boolean;
  readonly #refuse: (reason: string) => void;
  #state: "unchecked" | "checking" | "applying" | "settled" = "unchecked";

  /** `refuse` stops the node with an error. */
  constructor(
    server: ServerContext,
    { sources }: NodeConfig,
    isFirstStart: boolean,
    refuse: (reason: string) => void,
  ) {
    this.#server = server;
    this.#sources = sources;
    this.#isFirstStart = isFirstStart;
    this.#refuse = refuse;
  }

  /** Whether a node has a password to apply. A copy for a split follows the other members of its machine. */
  static isNeeded({ server, memory, resetsDefaultUser, place }: NodeConfig): boolean {
    return server.requirepass !== "" && !memory && !resetsDefaultUser && place.split === undefined;
  }

  get isPending(): boolean {
    return this.#state === "applying" || (this.#state !== "settled" && this.#server.access.isDefaultChanged);
  }

  checkStoredUsers(): void {
    if (this.#state !== "unchecked" || !this.#server.access.isDefaultChanged) return;
    this.#state = "checking";
    const settle = (verdict: Verdict): void => {
      if (this.#state !== "checking") return;
      if (verdict === "current" || verdict === "outdated") this.#state = "settled";
      else
        this.#server.parts.logger.info(
          "requirepass has changed: clients wait until this member reaches a leader",
        );
    };
    this.#judge().then(settle, () => {
      if (this.#state === "checking") this.#state = "unchecked";
    });
  }

  apply(done: () => void): void {
    const { access, clock, parts, shutdown } = this.#server;
    const attempt = async (): Promise<boolean | undefined> => {
      // The users of the configuration are stored first, because they may include "default".
      if (access.configured.isStarting) return undefined;
      if (access.isDefaultChanged && !(await this.#reconcile())) return false;
      // No client can replace the password before it is recorded, so the next start recognizes it.
      await access.requirepass.inherited.record();
      this.#state = "settled";
      done();
      return true;
    };
    this.#state = "applying";
    const options = { backoff: { minMs: 10, maxMs: retryMs }, isWanted: () => !shutdown.hasBegun };
    let loggedError = "";
    const log = ({ message }: Error): undefined => {
      if (message !== loggedError && !shutdown.hasBegun)
        parts.logger.error(
          `requirepass cannot be applied yet, so the clients of this member wait; retrying: ${message}`,
        );
      loggedError = message;
    };
    void poll(clock, options, () => attempt().catch(log));
  }

  /** Acts on the verdict, and resolves with whether the member may serve clients. */
  async #reconcile(): Promise<boolean> {
    const { access, clock, parts, settings } = this.#server;
    const name = `requirepass (${this.#sources.requirepass})`;
    let verdict = await this.#judge();
    if (verdict === "elsewhere") {
      const options = { timeoutMs: settings.writeTimeoutMs, backoff: { minMs: copyPollMs } };
      const isCopied = await poll(
        clock,
        options,
        async () => (await this.#judge()) === "current" || undefined,
      );
      verdict = isCopied ? "current" : "outdated";
    }
    if (verdict === "unclear") {
      this.#refuse(`${name} is not the password of the user default, and may be outdated; ${remedy}`);
      return false;
    }
    if (verdict === "changed") {
      const rule = `>${Buffer.from(settings.initial.requirepass).toString("latin1")}`;
      await access.store.update(() => changeUser(this.#server, defaultUser, ["resetpass", rule]));
      parts.logger.info(`${name} is now the password of the user default on all members`);
    }
    if (!access.users.get(defaultUser)!.rules.isOn)
      parts.logger.error(`${name} has no effect: the user default is disabled; enable it with ACL SETUSER`);
    else if (verdict === "outdated")
      parts.logger.error(`${name} has no effect: the user default has another password; ${remedy}`);
    return true;
  }

  async #judge(): Promise<Verdict> {
    const { access, parts, replica, settings } = this.#server;
    const { history, inherited, isConfiguredOne } = access.requirepass;
    const find = (hashes: Iterable<string>): Promise<string | undefined> =>
      access.passwords.find(Buffer.from(settings.initial.requirepass), hashes);
    // The settings of a read replica never change its primary.
    const changed = this.#sources["replica-of"] === "default" ? "changed" : "unclear";
    const { needsNoPassword, passwords } = access.users.get(defaultUser)!.rules;
    const earlier = history.recent();
    if (needsNoPassword) {
      const hashes = [...earlier.keys()];
      const wasReplaced = !(await find(hashes.slice(-1))) && (await find(hashes));
      return wasReplaced ? "unclear" : changed;
    }
    if (await find(passwords)) return "current";
    const previous = inherited.previousStart;
    if (!isConfiguredOne || (previous?.hash !== undefined && (await find([previous.hash]))))
      return "outdated";
    if (access.store.isCopy) return "elsewhere";
    const replaced = await find(earlier.keys());
    if (replaced !== undefined) {
      const hasGoneBack = previous?.hash !== undefined && previous.sinceMs > earlier.get(replaced)!;
      return hasGoneBack ? "unclear" : "outdated";
    }
    // A line for "default" in an ACL file takes precedence over a password that was configured together with it.
    const fileUsers = replica.store.settings.get(aclFileRows.names)?.value.split(" ");
    if (this.#isFirstStart && fileUsers?.includes(defaultUser)) return "outdated";
    // A node that joins has no earlier configuration in this cluster. A founder without a record had no password.
    const isEdited = previous === undefined ? parts.joinedAt?.() === undefined : previous.hash !== undefined;
    return isEdited || replica.status?.configuration.members.length === 1 ? changed : "unclear";
  }
}
