import { configuredPasswordRow } from "../../engine/state/stored-settings.ts";
import type { User } from "../../engine/state/users/user.ts";
import type { Replica } from "../../replica/contract.ts";
import type { ReplicatedSettings } from "../settings/replicated-settings.ts";

interface HistoryParts {
  readonly replica: Replica;
  readonly replicatedSettings: ReplicatedSettings;
}

/** Followed by a hash, the name of a row that records when the cluster first had that password. */
const rowPrefix = "requirepass used ";
/** The number of hashes that a password is compared with. Each comparison costs a slow hash. */
const recentMax = 32;

/** The hashes of the passwords that the user "default" has had, by which a member recognizes an outdated `requirepass`. */
export class PasswordHistory {
  readonly #server: HistoryParts;
  /** The user whose passwords were last recorded. */
  #recorded: User | undefined;

  constructor(server: HistoryParts) {
    this.#server = server;
  }

  /** Returns the newest hashes, the oldest first, each with the wall time at which it was recorded. */
  recent(): Map<string, number> {
    const { settings } = this.#server.replica.store;
    const rows = [...settings.valuesAfter(rowPrefix).keys()]
      .map((hash) => [hash, settings.get(rowPrefix + hash)!.changedAtMs] as const)
      .sort(([, a], [, b]) => a - b);
    // The data of release 0.6.0 has only the password with which a member last started.
    const last = settings.get(configuredPasswordRow);
    const lastRow = last?.value ? [[last.value.split(" ")[0]!, last.changedAtMs] as const] : [];
    return new Map([...lastRow, ...rows.slice(-recentMax)]);
  }

  /** Returns the rows that add the hashes which are not recorded yet. */
  rowsFor(hashes: Iterable<string>): Record<string, string> {
    const { settings } = this.#server.replica.store;
    const names = [...hashes].slice(-recentMax).map((hash) => rowPrefix + hash);
    return Object.fromEntries(names.filter((name) => !settings.get(name)).map((name) => [name, "yes"]));
  }

  /** On the leader, records the passwords that ACL rules have given to "default". Call it after each change. */
  follow(user: User): void {
    const { replica, replicatedSettings } = this.#server;
    if (user === this.#recorded || replica.persistence === undefined || !replica.leads) return;
    this.#recorded = user;
    const rows = this.rowsFor(user.rules.passwords);
    // A failed write is retried in the background.
    if (Object.keys(rows).length > 0) replicatedSettings.store(rows).catch(() => {});
  }
}
