import { requirepassRow } from "../../engine/state/stored-settings.ts";
import type { ServerContext } from "../context.ts";
import { InheritedPassword } from "./inherited-password.ts";
import { PasswordHistory } from "./password-history.ts";
import { hashWithSaltOf } from "./passwords.ts";

/** The number of replaced passwords in the row, and the digits of each hash. A row may have 256 bytes. */
const replacedMax = 8;
const replacedDigits = 16;

/**
 * Makes CONFIG SET requirepass persist across restarts. The cluster stores the hash of the new password, followed by
 * those of the passwords that it replaced. A member that starts with one of the latter, or with none, requires
 * the new password instead. Members that are already running keep theirs, so that an operator can change one
 * after another.
 */
export class StoredPassword {
  /** The hash that is in effect instead of `requirepass`, until a login reveals its password. */
  hash: string | undefined;
  readonly inherited: InheritedPassword;
  readonly history: PasswordHistory;
  /** The value of `inherited.hash` when it was last read. */
  #inheritedHash: string | undefined;
  readonly #server: ServerContext;
  /** The row as it was last read or written. */
  #row = "";
  #isSetHere = false;

  constructor(server: ServerContext) {
    this.#server = server;
    this.inherited = new InheritedPassword(server);
    this.history = new PasswordHistory(server);
  }

  /** Whether the user "default" has a password, unless ACL rules override it. */
  get isRequired(): boolean {
    return this.hash !== undefined || this.#server.settings.requirepass !== "";
  }

  /** Whether the password in effect is the one that this member was started with. */
  get isConfiguredOne(): boolean {
    const { settings } = this.#server;
    return this.hash === undefined && settings.requirepass === settings.initial.requirepass;
  }

  /**
   * Adopts the stored password, unless this member has been configured with a new one since. An inherited password
   * follows the configuration of the other members. That of CONFIG SET is adopted only if `followsConfigSet`.
   */
  adopt(followsConfigSet: boolean): void {
    const { settings, parts } = this.#server;
    const row = this.#storedRow;
    const inherited = this.inherited.hash;
    const hasChanged = inherited !== this.#inheritedHash || (followsConfigSet && row !== this.#row);
    if (this.#isSetHere || !hasChanged) return;
    this.#inheritedHash = inherited;
    this.#row = row;
    const [hash = "", ...replaced] = row.split(" ");
    const { requirepass } = settings.initial;
    const isReplaced =
      hash !== "" && (requirepass === "" || replaced.includes(markOf(hashWithSaltOf(hash, requirepass))));
    this.hash = inherited ?? (isReplaced ? hash : undefined);
    settings.update({ requirepass });
    if (inherited !== undefined)
      parts.logger.info(
        "requirepass is not set, so this node requires the password of the members that its data came from; to replace it, configure one or use --reset-default-user",
      );
    else if (isReplaced)
      parts.logger.info(
        "requirepass is the password that CONFIG SET stored for the cluster; to replace it, configure a new one or use --reset-default-user",
      );
  }

  /** Called after a login that matched `hash`. Members need the password itself to accept each other's etcd tokens. */
  reveal(password: Buffer): void {
    // scrypt ignores trailing NUL bytes, so this may not be the password that other clients send.
    if (password.at(-1) === 0) return;
    this.#server.settings.update({ requirepass: password.toString() });
    this.hash = undefined;
  }

  /** Stores the password of a CONFIG SET. If a write has started, returns the result of `ReplicatedSettings.store`. */
  store(password: string): Promise<void> | undefined {
    const { replica, settings, replicatedSettings } = this.#server;
    // While the users are loading, it is unknown whether the client may change the password.
    if (replica.persistence === undefined || !replica.availability.hasData) return undefined;
    this.#isSetHere = true;
    this.hash = undefined;
    const [previous = "", ...replaced] = (this.#storedRow || this.#row).split(" ");
    if (password === "") this.#row = "";
    else {
      const hash = hashWithSaltOf(previous, password);
      const { requirepass: configured } = settings.initial;
      const marks = new Set(
        [configured && hashWithSaltOf(hash, configured), previous, ...replaced].map(markOf),
      );
      const others = [...marks].filter((mark) => mark !== "" && mark !== markOf(hash));
      this.#row = [hash, ...others.slice(0, replacedMax)].join(" ");
    }
    return previous === "" && password === "" && this.inherited.storedHash === undefined
      ? undefined
      : replicatedSettings.store({ [requirepassRow]: this.#row });
  }

  get #storedRow(): string {
    return this.#server.replica.store.settings.get(requirepassRow)?.value ?? "";
  }
}

function markOf(hash: string): string {
  return hash.slice(-replacedDigits);
}
