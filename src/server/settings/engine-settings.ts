import { limits } from "../../base/limits.ts";
import { databaseOutOfRange } from "../../engine/commands/shared/errors.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Logger } from "../../platform/logger.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import type { Replica } from "../../replica/contract.ts";
import { type HeldClient, HOLD, WaitList } from "../../replica/hold.ts";
import type { Settings } from "../../settings/settings.ts";
import { isQueued } from "../admission.ts";
import { databaseAt } from "../commands/parsing.ts";
import type { ClientState } from "../connection/client-state.ts";
import { isMember, SettingReconciler } from "./setting-reconciler.ts";

interface Parts {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly nodeId: string;
}

/**
 * Stores this member's `databases` and `rename-command` in the log, because they decide the results of log entries.
 * Commands that depend on them wait until they are stored.
 */
export class EngineSettings {
  readonly #parts: Parts;
  readonly #configuredDatabases: number;
  readonly #renames: string;
  readonly #held: WaitList;
  /** Its keys are member IDs. */
  readonly #reconciler: SettingReconciler<string>;

  constructor(parts: Parts, { databases, etcdDatabase, renamedCommands, writeTimeoutMs }: Settings) {
    this.#parts = parts;
    this.#held = new WaitList(parts.clock, "engineSettings", (sinceMs) => {
      if (parts.clock.monotonicMs() - sinceMs < writeTimeoutMs) return undefined;
      const error = this.#reconciler.errors.get(parts.nodeId);
      return error === undefined ? notStored : `${notStored}: ${error}`;
    });
    this.#configuredDatabases = Math.max(databases, etcdDatabase + 1);
    this.#renames = renamedCommands;
    this.#reconciler = new SettingReconciler(parts.replica, {
      command: (id) => [
        "KVORUM",
        "CONFIGURE",
        id,
        this.#databases(),
        id === parts.nodeId ? renamedCommands : "",
      ],
      onReply: () => this.#written(),
    });
  }

  /**
   * The number of databases that SELECT accepts. It includes those that are not stored yet, because some client
   * libraries continue in database 0 if SELECT fails. A number below 16 applies only once it is stored, because the
   * other databases may have keys.
   */
  get databases(): number {
    return Math.max(this.#databases(), this.#parts.replica.store.settings.databases);
  }

  /** Whether `decide` admits every command in this database. */
  isSettled(db: number): boolean {
    return db < this.#parts.replica.store.settings.databases && !this.#isPending();
  }

  /** Returns "" to admit a command, an error to refuse it, or HOLD. */
  decide(client: HeldClient, state: ClientState, command: Command, args: Arguments): typeof HOLD | string {
    const selected = command.insideMulti === "select" && databaseAt(args, 1, this.databases);
    const db = typeof selected === "number" ? selected : state.db;
    if (this.isSettled(db)) return "";
    // The write decides whether a database above the configured number remains.
    if (db === selected && db >= this.#databases() && this.#hold(client) === HOLD) return HOLD;
    const usesNoData =
      command.group === "connection" || command.fullName === "info" || setsOnlyState(command);
    if (usesNoData && (state.transaction === undefined || !isQueued(command))) return "";
    const { replica } = this.#parts;
    if (db < replica.store.settings.databases && !readsSettings(command)) return "";
    if (db >= this.databases) return databaseOutOfRange;
    return this.#hold(client);
  }

  /** Writes this member's settings unless they are stored. The leader also clears those of members that have left. */
  tick(): void {
    const { replica, nodeId } = this.#parts;
    if (this.#isPending() && isMember(replica, nodeId)) this.#reconciler.reconcile(nodeId);
    if (!replica.leads) return;
    for (const id of replica.store.settings.memberRenames.keys())
      if (!isMember(replica, nodeId, id)) this.#reconciler.reconcile(id);
  }

  /** The number that this member stores. With shards, locks and leases need a database other than 0. */
  #databases(): number {
    const { isSharded } = this.#parts.replica.store.shard;
    return Math.max(this.#configuredDatabases, isSharded ? limits.databases : 1);
  }

  #hold(client: HeldClient): typeof HOLD | string {
    this.#reconciler.reconcile(this.#parts.nodeId);
    return this.#held.hold(client);
  }

  #isPending(): boolean {
    const { store } = this.#parts.replica;
    const { storedDatabases, memberRenames } = store.settings;
    const hasDatabases =
      storedDatabases === undefined
        ? this.#databases() === limits.databases
        : storedDatabases >= this.#databases();
    const hasRenames = (memberRenames.get(this.#parts.nodeId) ?? "") === this.#renames;
    return !(hasDatabases && hasRenames);
  }

  #written(): void {
    this.#parts.clock.nextTurn(() => {
      if (!this.#isPending()) this.#held.release();
    });
  }
}

const notStored = "CLUSTERDOWN this member has not stored its configuration yet, try again";

/** Whether a command only changes its connection, as MULTI does. If it were refused, later commands would do something else. */
function setsOnlyState({ changesConnection, flags, sharding, insideMulti }: Command): boolean {
  const usesKeys = sharding.scope === "keys" || insideMulti === "commit";
  return changesConnection === true && flags.includes("loading") && !usesKeys;
}

/** Whether a command can name another database, or call commands by name. */
function readsSettings({ inner }: Command): boolean {
  return inner.script !== undefined || inner.namesDatabase === true;
}
