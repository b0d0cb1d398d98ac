import { configuredPasswordRow, requirepassRow } from "../../engine/state/stored-settings.ts";
import type { ServerContext } from "../context.ts";

/** The row with the cluster ID and the log index at which a configured password was first stored. */
const sinceRow = "requirepass since";

/**
 * Protects the data of members that are configured with `requirepass` on nodes that copy it without that setting.
 * A node inherits the password if it has joined, or was restored, after the password was first stored. It does not if it
 * has ever had a password of its own, so that an operator can still remove the setting.
 */
export class InheritedPassword {
  readonly #server: ServerContext;

  constructor(server: ServerContext) {
    this.#server = server;
  }

  /** The hash of the password that this node inherits, or undefined if there is none. */
  get hash(): string | undefined {
    const { settings, parts } = this.#server;
    const hash = this.storedHash;
    if (hash === undefined || settings.initial.requirepass !== "" || this.#hadPassword) return undefined;
    const [clusterId, index] = this.#row(sinceRow).split(" ");
    return clusterId !== parts.clusterId() || (parts.joinedAt?.() ?? 0) > Number(index) ? hash : undefined;
  }

  /** The hash of the password that a member last started with, unless CONFIG SET has replaced it since. */
  get storedHash(): string | undefined {
    const [hash, lastSet] = this.#row(configuredPasswordRow).split(" ");
    return lastSet === this.#lastSet ? hash : undefined;
  }

  /**
   * The password with which this member last started, and the wall time since which it has had it; undefined if it had
   * none. Release 0.6.0 has not stored the hash.
   */
  get previousStart(): { readonly hash: string | undefined; readonly sinceMs: number } | undefined {
    const { replica, parts } = this.#server;
    const row = replica.store.settings.get(memberRow(parts.nodeId));
    if (!this.#hadPassword || !row?.value.startsWith("yes ")) return undefined;
    return { hash: /scrypt-\S+/.exec(row.value)?.[0], sinceMs: row.changedAtMs };
  }

  /** Stores this member's configured password, or its removal. Call it once the member has caught up after its start. */
  async record(): Promise<void> {
    const { access, settings, replica, parts } = this.#server;
    const { requirepass } = settings.initial;
    if (requirepass === "") return this.#recordRemoval();
    const { history } = access.requirepass;
    const password = Buffer.from(requirepass);
    const [previous, lastSet] = [this.#row(configuredPasswordRow).split(" ")[0]!, this.#lastSet];
    const known = [this.previousStart?.hash ?? "", previous].filter((hash) => hash !== "");
    const hash = (await access.passwords.find(password, known)) ?? (await access.passwords.hash(password));
    const rows = history.rowsFor([...known, hash]);
    rows[memberRow(parts.nodeId)] = `yes ${hash} ${this.#membership}`;
    if (this.#row(sinceRow) === "") rows[sinceRow] = `${parts.clusterId()} ${replica.appliedIndex}`;
    if (access.requirepass.isConfiguredOne) rows[configuredPasswordRow] = `${hash} ${lastSet}`;
    const changed = Object.entries(rows).filter(([name, value]) => value !== this.#row(name));
    if (changed.length > 0) await this.#store(Object.fromEntries(changed));
  }

  /** The last member that gives up its password deletes the hash. */
  async #recordRemoval(): Promise<void> {
    const { replica, parts } = this.#server;
    if (!this.#hadPassword) return;
    const hasPassword = (id: string): boolean => this.#row(memberRow(id)).startsWith("yes ");
    if (hasPassword(parts.nodeId)) await this.#store({ [memberRow(parts.nodeId)]: `no ${this.#membership}` });
    const others = replica.status?.configuration.members.filter(({ id }) => id !== parts.nodeId);
    if (this.storedHash !== undefined && others?.every(({ id }) => !hasPassword(id)))
      await this.#store({ [configuredPasswordRow]: "" });
  }

  /** Ignores a failure, because the write is retried in the background. */
  #store(rows: Readonly<Record<string, string>>): Promise<void> {
    return this.#server.replicatedSettings.store(rows).catch(() => {});
  }

  get #hadPassword(): boolean {
    return this.#row(memberRow(this.#server.parts.nodeId)).endsWith(` ${this.#membership}`);
  }

  /** Distinguishes this member from earlier ones with the same ID. A restore creates a new cluster ID. */
  get #membership(): string {
    const { parts } = this.#server;
    return `${parts.clusterId()} ${parts.joinedAt?.() ?? 0}`;
  }

  /** Identifies the last CONFIG SET requirepass. */
  get #lastSet(): string {
    return String(this.#server.replica.store.settings.get(requirepassRow)?.changedAtMs ?? 0);
  }

  #row(name: string): string {
    return this.#server.replica.store.settings.get(name)?.value ?? "";
  }
}

function memberRow(id: string): string {
  return `requirepass of ${id}`;
}
