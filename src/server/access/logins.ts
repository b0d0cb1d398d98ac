import { limits } from "../../base/limits.ts";
import { defaultUser } from "../../engine/state/users/users.ts";
import { sleep } from "../../platform/clock.ts";
import { isSameSecret } from "../../platform/hmac.ts";
import type { Stream } from "../../platform/net/net.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { catchUp } from "../../replica/caller.ts";
import type { ServerContext } from "../context.ts";
import { FailedLogins } from "./failed-logins.ts";
import { hostOf } from "./host.ts";
import { LoginReport } from "./login-report.ts";
import { errorOfReply } from "./user-store.ts";

/** The connection on which a password was received. */
export type Caller = Pick<Stream, "remoteAddress" | "localAddress" | "certifiedName">;

/** Checks passwords for all ports, and delays, counts and logs failed attempts. */
export class Logins {
  readonly #server: ServerContext;
  readonly #failures = new FailedLogins();
  readonly #report: LoginReport;

  constructor(server: ServerContext) {
    this.#server = server;
    this.#report = new LoginReport(server.parts.logger, server.clock);
  }

  /** Whether `check` would return synchronously. */
  isPrompt(caller: Caller, name: string): boolean {
    return (
      this.#server.access.early.isCaughtUp && this.#delayMs(caller, name) === 0 && !this.#needsHash(name)
    );
  }

  /**
   * Whether the password is valid for the user. Rejects with BUSY if too many checks are queued, and with another
   * transient error if the member would need newer users to tell.
   */
  check(caller: Caller, name: string, password: Buffer): boolean | Promise<boolean> {
    const { early } = this.#server.access;
    if (early.lacksUsers || !early.isCaughtUp) return this.#checkEarly(caller, name, password);
    const reported = (isRight: boolean): boolean => {
      if (!isRight) this.#reportFailure(caller, name);
      return isRight;
    };
    const result = this.#checkAfterDelay(caller, name, password);
    return typeof result === "boolean" ? reported(result) : result.then(reported);
  }

  /** Only the current users can reject a password: it may have been set while this member was down. */
  async #checkEarly(caller: Caller, name: string, password: Buffer): Promise<boolean> {
    const { access, replica } = this.#server;
    const { early } = access;
    if (early.lacksUsers && early.acceptsLogin(name, password)) return true;
    await early.untilUsersKnown();
    if (!early.isCaughtUp) {
      if (await this.#checkAfterDelay(caller, name, password)) return true;
      const error = await catchUp(replica);
      if (error !== "") throw errorOfReply(new ReplyError(error));
    }
    return this.check(caller, name, password);
  }

  #checkAfterDelay(caller: Caller, name: string, password: Buffer): boolean | Promise<boolean> {
    const delayMs = this.#delayMs(caller, name);
    if (delayMs === 0) return this.#checkNow(caller, name, password);
    return sleep(this.#server.clock, delayMs).then(() => this.#checkNow(caller, name, password));
  }

  #delayMs({ remoteAddress }: Caller, name: string): number {
    return this.#failures.delayMs(remoteAddress, name, this.#server.clock.monotonicMs());
  }

  /**
   * Whether the check needs a slow hash. If users other than "default" exist, an unknown name is hashed too,
   * so that timing does not reveal which names exist.
   */
  #needsHash(name: string): boolean {
    const { users, isDefaultChanged, requirepass } = this.#server.access;
    const rules = users.get(name)?.rules;
    if (rules === undefined) return users.size > 1;
    if (name === defaultUser && !isDefaultChanged) return requirepass.hash !== undefined;
    return !rules.isOn || !rules.needsNoPassword;
  }

  #checkNow(caller: Caller, name: string, password: Buffer): boolean | Promise<boolean> {
    const { access, stats } = this.#server;
    const record = (isRight: boolean): boolean => this.#recordResult(caller, name, password, isRight);
    if (password.length > limits.passwordBytesMax) return record(false);
    if (!this.#needsHash(name)) return record(this.#checkUnhashed(caller, name, password));
    // Otherwise a client that repeats an outdated password would keep a thread busy with hashing.
    if (this.#failures.hasFailed(this.#fingerprintOf(caller, name, password))) return record(false);
    const hashes = this.#hashesOf(name);
    return access.passwords.isRight(name, password, hashes, hostOf(caller.remoteAddress)).then(
      (isRight) => {
        // The password may have been changed during the check.
        if (hashes.join() !== this.#hashesOf(name).join()) return this.#checkNow(caller, name, password);
        if (isRight && name === defaultUser && !access.isDefaultChanged) access.requirepass.reveal(password);
        return record(isRight);
      },
      (error: unknown) => {
        stats.busyLogins++;
        throw error;
      },
    );
  }

  #fingerprintOf({ remoteAddress }: Caller, name: string, password: Buffer): string {
    const expected = this.#needsHash(name) ? this.#hashesOf(name) : this.#server.settings.requirepass;
    return this.#failures.fingerprintOf(remoteAddress, name, password, JSON.stringify(expected));
  }

  #hashesOf(name: string): string[] {
    const { users, isDefaultChanged, requirepass } = this.#server.access;
    if (name === defaultUser && !isDefaultChanged && requirepass.hash !== undefined)
      return [requirepass.hash];
    const rules = users.get(name)?.rules;
    return rules?.isOn ? [...rules.passwords] : [];
  }

  /**
   * Checks the password of a user that has no stored hash. A client whose certificate matches a user cannot
   * switch to a different user that has no password.
   */
  #checkUnhashed({ certifiedName }: Caller, name: string, password: Buffer): boolean {
    const { access, settings } = this.#server;
    if (!access.users.has(name)) return false;
    if (!access.isSecured(name)) return (access.userNamedBy(certifiedName)?.name ?? name) === name;
    return isSameSecret(settings.requirepass, password);
  }

  #recordResult(caller: Caller, name: string, password: Buffer, isRight: boolean): boolean {
    const { remoteAddress } = caller;
    const nowMs = this.#server.clock.monotonicMs();
    if (isRight) this.#failures.succeeded(remoteAddress, name);
    else this.#failures.failed(remoteAddress, name, this.#fingerprintOf(caller, name, password), nowMs);
    return isRight;
  }

  #reportFailure({ remoteAddress, localAddress }: Caller, name: string): void {
    const { access, stats } = this.#server;
    stats.wrongLogins++;
    // Unknown names are not logged, because they may be passwords typed in the wrong field.
    const user = access.users.has(name) ? `the user ${JSON.stringify(name)}` : "an unknown user";
    this.#report.failed(`${user} from ${remoteAddress} at ${localAddress}`);
  }
}
