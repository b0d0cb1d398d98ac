import { isDeepStrictEqual } from "node:util";
import { KvorumError } from "../../base/errors.ts";
import { noEviction } from "../../engine/state/eviction/policy.ts";
import { hasLegacySplit } from "../../engine/state/shard/shard-state.ts";
import type { StoredSetting } from "../../engine/state/stored-settings.ts";
import { encodingSizeKeys } from "../../engine/structures/encoding-sizes.ts";
import type { Clock } from "../../platform/clock.ts";
import { catchUp } from "../../replica/caller.ts";
import { type DatabaseLimit, databaseLimits, mayEvict } from "../../settings/database-limits.ts";
import { Invalid } from "../../settings/definition.ts";
import type { SettingChanges } from "../../settings/settings.ts";
import {
  defaults,
  formatValue,
  type Setting,
  sections,
  settings,
  settingWithKey,
} from "../../settings/table.ts";
import type { MemoryLimits } from "../memory/limits.ts";
import { DefaultMaxmemory, type DefaultMaxmemoryParts } from "./default-maxmemory.ts";
import type { EtcdDatabase } from "./etcd-database.ts";
import { SettingsWriter, type SettingTexts } from "./settings-writer.ts";

export interface ReplicatedSettingsParts extends DefaultMaxmemoryParts {
  readonly memory: Pick<MemoryLimits, "leader" | "reconfigure">;
  readonly etcdDatabase: Pick<EtcdDatabase, "refresh">;
  readonly clock: Clock;
  /** See `SharedState.spreadSettings`. */
  readonly spread: (names: readonly string[]) => Promise<void> | undefined;
}

const encodingSizes = encodingSizeKeys.map(settingWithKey);
/** The settings that this file replicates. `etcd-database` has stricter rules: see `EtcdDatabase`. */
export const clusterSettings: readonly Setting[] = settings
  .filter(({ scope, key }) => scope === "cluster" && key !== "etcdDatabase")
  .concat(encodingSizes);
/**
 * The memory limit and eviction settings. They are replicated together, because a policy is useless without
 * its limit.
 */
const cacheSettings = sections.get("Memory")!.filter(({ scope }) => scope === "cluster");
const limit = settingWithKey("maxmemoryBytes");
const policy = settingWithKey("maxmemoryPolicy");
const databases = settingWithKey("maxmemoryDatabases");
/**
 * The settings that can delete keys, each with the row that holds the value last given to CONFIG SET. In a cluster
 * that 0.2.0 has split, any other value may be meant for one shard, and is not copied.
 */
export const confirmationRows: ReadonlyMap<Setting, string> = new Map(
  [limit, policy].map((setting) => [setting, `${setting.name} for all shards`]),
);
/**
 * The name of the stored record in which the leader reports whether it evicts keys. It is written when the
 * leader's own `maxmemory-policy` disagrees with the stored one.
 */
const leaderEvictsRow = "leader-evicts";
/** The row in which the leader reports its `maxmemory-databases`, if the stored value differs. */
const leaderDatabasesRow = "leader maxmemory-databases";

/**
 * Keeps the settings of scope `cluster` equal on all members by storing them in the log as name-value records
 * ("rows"). README.md in this folder describes the rows, and their precedence over a member's own
 * configuration.
 */
export class ReplicatedSettings {
  readonly #parts: ReplicatedSettingsParts;
  readonly #writer: SettingsWriter;
  readonly defaultLimit: DefaultMaxmemory;
  /**
   * For each setting that CONFIG SET changed on this node only, the timestamp of the cluster-wide value that
   * it overrides.
   */
  readonly #replacedAtMs = new Map<Setting, number>();
  /** The last line that was logged about each setting. */
  readonly #logged = new Map<Setting, string>();
  /** The `#storedLeaderPolicy` from which `MemoryLimits.leader` was derived. */
  #leaderPolicy: PolicyReport | undefined;
  #isReadInFlight = false;

  constructor(parts: ReplicatedSettingsParts) {
    const { replica, clock } = parts;
    this.#parts = parts;
    this.#writer = new SettingsWriter(replica, clock);
    this.defaultLimit = new DefaultMaxmemory(parts, this.#writer);
    replica.availability.onCaughtUp(() => this.#applyStored());
    replica.store.settings.onChange = () => {
      parts.etcdDatabase.refresh();
      if (this.#isShared) this.#applyStored();
    };
  }

  /**
   * Applies the values of a CONFIG SET to this node, and replicates those of scope `cluster`. If a write to the log has started,
   * returns a promise that resolves when all reachable members have the values, or rejects with KvorumError.
   * `isCurrent` is false if the stored settings may be outdated.
   */
  set(changes: SettingChanges, isCurrent: boolean): Promise<void> | undefined {
    const { settings: current, replica } = this.#parts;
    // While a change of the policy is uncommitted, the other members may still evict.
    const wasEvicting =
      mayEvict(current) || [policy, databases].some(({ name }) => this.#writer.isPending(name));
    current.update(changes);
    if (!this.#isShared) return undefined;
    const named = clusterSettings.filter(({ key }) => key in changes);
    const namedCache = named.filter((setting) => cacheSettings.includes(setting) && setting !== databases);
    const shared = named.filter((setting) => !namedCache.includes(setting));
    if ((namedCache.length > 0 || named.includes(databases)) && (wasEvicting || mayEvict(current))) {
      // A member without a limit must not remove one that was set on another member.
      const isUnset = (setting: Setting): boolean =>
        setting === limit
          ? this.#explicitLimit === 0
          : setting === databases && !current.maxmemoryDatabases.length;
      shared.push(
        ...cacheSettings.filter((one) => !shared.includes(one) && (named.includes(one) || !isUnset(one))),
      );
    } else if (replica.store.shard.isSharded) {
      // Other members execute most writes of this node's clients, so its own limit would not restrict them.
      shared.push(...namedCache);
    } else if (!isCurrent && named.includes(policy)) {
      // The other members may have enabled eviction meanwhile, so store the policy even if it is unchanged here.
      shared.push(policy);
    } else {
      // Without eviction, maxmemory only rejects the writes of this node's clients, so each node has its own.
      for (const setting of namedCache)
        this.#replacedAtMs.set(setting, this.#writer.changedAtMs(setting.name));
    }
    if (shared.length === 0) return undefined;
    const names = named.filter((setting) => shared.includes(setting)).map(({ name }) => name);
    return this.#replicate(shared, named).then(() => this.#parts.spread(names));
  }

  /** Writes rows to the log. Rejects with KvorumError unless they are committed, and then retries in the background. */
  async store(rows: SettingTexts, changedAtMs: number = this.#timeAfter(Object.keys(rows))): Promise<void> {
    const error = await this.#writer.write(rows, changedAtMs, this.#parts.settings.writeTimeoutMs);
    if (error === undefined) return;
    throw new KvorumError(
      "UNKNOWN_OUTCOME",
      `the change is in effect on this node, but its commit failed (${error.code}): the node retries until it stops; repeat the command to confirm it`,
    );
  }

  /**
   * Applies the stored settings, and writes pending or missing ones to the log. The server calls this
   * periodically.
   */
  tick(): void {
    const { replica } = this.#parts;
    if (replica.persistence === undefined || replica.availability.isCaughtUp) this.#storeEncodingSizes();
    if (replica.persistence === undefined) this.#writer.flush();
    if (replica.persistence === undefined && this.#isShared) this.#applyStored();
    if (replica.persistence === undefined || !replica.availability.hasData) return;
    if (!replica.availability.isCaughtUp && !this.#isReadInFlight) void this.#catchUp();
    if (!replica.store.settings.isSupported) return;
    this.#applyStored();
    this.defaultLimit.refresh();
    if (replica.availability.isCaughtUp) this.defaultLimit.record();
    for (const setting of clusterSettings) this.#recordPrecedence(setting);
    this.#offerLimit();
    if (replica.leads && replica.availability.isCaughtUp) this.#recordLeaderPolicy();
    this.#writer.flush();
  }

  /** `maxmemory`, or 0 while it has its default value, which must not become the value for the cluster. */
  get #explicitLimit(): number {
    const { isMaxmemoryDefault, maxmemoryBytes } = this.#parts.settings;
    return isMaxmemoryDefault ? 0 : maxmemoryBytes;
  }

  /** Whether there can be other members. A node with --memory has them only if it is a shard. */
  get #isShared(): boolean {
    const { persistence, store } = this.#parts.replica;
    return persistence !== undefined || store.shard.isSharded;
  }

  /** Makes one attempt to catch up with the leader through a linearizable read. `tick` retries on failure. */
  async #catchUp(): Promise<void> {
    this.#isReadInFlight = true;
    await catchUp(this.#parts.replica);
    this.#isReadInFlight = false;
  }

  /** Replicates this node's current values. The result is as for `store`. */
  #replicate(shared: readonly Setting[], named: readonly Setting[] = []): Promise<void> {
    const { settings: current, replica } = this.#parts;
    const changedAtMs = this.#timeAfter(shared.map(({ name }) => name));
    const rows: Record<string, string> = {};
    for (const setting of shared) {
      rows[setting.name] = textOf(setting, current[setting.key]);
      rows[this.#ownRow("configured", setting)] = this.#configuredText(setting);
    }
    if (hasLegacySplit(replica.store.shard))
      for (const [setting, row] of confirmationRows)
        if (named.includes(setting)) rows[row] = rows[setting.name]!;
    return this.store(rows, changedAtMs);
  }

  /**
   * Updates the current settings to the stored values. This runs while a log entry is being applied, so it
   * must not submit writes.
   */
  #applyStored(): void {
    const { settings: current, replica } = this.#parts;
    if (!replica.store.settings.isSupported) return;
    const changes: Record<string, unknown> = {};
    for (const setting of clusterSettings) {
      const stored = this.#settledRow(setting);
      if (stored === undefined || this.#isReplaced(setting, stored)) continue;
      const isOverridden = this.#isOverridden(setting, stored);
      if (setting === limit && isOverridden && current.startedWithDefaultMaxmemory) {
        this.defaultLimit.restore();
        continue;
      }
      const value = setting.type.parse(isOverridden ? this.#configuredText(setting) : stored.value, "config");
      const isSame =
        isDeepStrictEqual(value, current[setting.key]) && !(setting === limit && current.isMaxmemoryDefault);
      if (!(value instanceof Invalid) && !isSame) changes[setting.key] = value;
    }
    if (Object.keys(changes).length > 0) current.update(changes);
    if (replica.persistence === undefined) return;
    this.#followLeader(replica.availability.isCaughtUp ? this.#storedLeaderPolicy : undefined);
  }

  /**
   * Returns the stored value of a setting, or undefined if there is none or this node has a pending change to
   * it.
   */
  #settledRow({ name }: Setting): StoredSetting | undefined {
    return this.#writer.isPending(name) ? undefined : this.#parts.replica.store.settings.get(name);
  }

  /** Whether a CONFIG SET that applied only to this node overrides the stored value. */
  #isReplaced(setting: Setting, { changedAtMs }: StoredSetting): boolean {
    return changedAtMs <= (this.#replacedAtMs.get(setting) ?? -1);
  }

  /** Whether this node's own configuration has changed since the value was stored, and therefore takes precedence. */
  #isOverridden(setting: Setting, { changedAtMs }: StoredSetting): boolean {
    const rows = this.#parts.replica.store.settings;
    if (rows.get(this.#ownRow("overridden", setting))?.changedAtMs === changedAtMs) return true;
    const configured = rows.get(this.#ownRow("configured", setting));
    return configured?.changedAtMs === changedAtMs && configured.value !== this.#configuredText(setting);
  }

  /**
   * Records this node's configured value in the log, so that `#isOverridden` can detect a changed
   * configuration after a restart. If the stored and configured values differ, logs which is in effect.
   */
  #recordPrecedence(setting: Setting): void {
    const stored = this.#settledRow(setting);
    if (stored === undefined) return;
    const configured = this.#configuredText(setting);
    const isReplaced = this.#isReplaced(setting, stored);
    const isOverridden = this.#isOverridden(setting, stored);
    const row = this.#ownRow(isReplaced || isOverridden ? "overridden" : "configured", setting);
    if (this.#writer.changedAtMs(row) < stored.changedAtMs)
      this.#writer.defer({ [row]: configured }, stored.changedAtMs);
    const line = isOverridden
      ? `${setting.name} is "${configured}" on this node, whose configuration has changed since CONFIG SET stored "${stored.value}"`
      : `${setting.name} is "${stored.value}", which CONFIG SET stored for the cluster; it overrides the configured "${configured}"`;
    if (isReplaced || stored.value === configured || this.#logged.get(setting) === line) return;
    this.#logged.set(setting, line);
    this.#parts.logger.info(line);
  }

  /**
   * Stores a configured size if the cluster has none, or if this member's configuration has changed. The engine
   * reads these rows, so a member cannot have a value of its own.
   */
  #storeEncodingSizes(): void {
    for (const setting of encodingSizes) {
      const [stored, configured] = [this.#settledRow(setting), this.#configuredText(setting)];
      const isNew =
        stored === undefined ? configured !== setting.default : this.#isOverridden(setting, stored);
      if (!isNew || this.#writer.isPending(setting.name)) continue;
      // The earliest possible time, so that a later CONFIG SET on another member or shard takes precedence.
      this.#writer.defer(
        { [setting.name]: configured, [this.#ownRow("configured", setting)]: configured },
        this.#writer.changedAtMs(setting.name) + 1,
      );
    }
  }

  /**
   * Replicates this node's maxmemory if eviction was enabled on a member that had no limit. The first member
   * to do so wins.
   */
  #offerLimit(): void {
    const maxmemoryBytes = this.#explicitLimit;
    const stored = this.#settledRow(policy);
    if (stored === undefined || maxmemoryBytes === 0) return;
    const maxmemoryDatabases = parseDatabases(this.#settledRow(databases)?.value);
    if (!mayEvict({ maxmemoryPolicy: stored.value, maxmemoryDatabases })) return;
    if (this.#writer.changedAtMs(limit.name) < stored.changedAtMs)
      this.#writer.defer({ [limit.name]: textOf(limit, maxmemoryBytes) }, stored.changedAtMs);
  }

  /** The policies of the leader, each according to the stored setting or the leader's own report, whichever is newer. */
  get #storedLeaderPolicy(): PolicyReport {
    const rows = this.#parts.replica.store.settings;
    const newer = ({ name }: Setting, row: string): string | undefined => {
      const [stored, reported] = [rows.get(name), rows.get(row)];
      return ((reported?.changedAtMs ?? -1) > (stored?.changedAtMs ?? -1) ? reported : stored)?.value;
    };
    const word = newer(policy, leaderEvictsRow) ?? noEviction;
    return {
      evicts: word !== noEviction && word !== "no",
      databases: newer(databases, leaderDatabasesRow) ?? "",
    };
  }

  #recordLeaderPolicy(): void {
    const names = [policy.name, leaderEvictsRow, databases.name, leaderDatabasesRow];
    if (names.some((name) => this.#writer.isPending(name))) return;
    const { maxmemoryPolicy, maxmemoryDatabases } = this.#parts.settings;
    const [evicts, text] = [maxmemoryPolicy !== noEviction, textOf(databases, maxmemoryDatabases)];
    const stored = this.#storedLeaderPolicy;
    const rows = {
      ...(evicts !== stored.evicts && { [leaderEvictsRow]: evicts ? "yes" : "no" }),
      ...(text !== stored.databases && { [leaderDatabasesRow]: text }),
    };
    if (Object.keys(rows).length > 0) this.#writer.defer(rows, this.#timeAfter(names));
  }

  /** Tells the evictors from which databases the leader evicts. `report` is undefined while this member is catching up. */
  #followLeader(report: PolicyReport | undefined): void {
    const { memory } = this.#parts;
    const isCatchingUp = report === undefined;
    if (memory.leader.isCatchingUp === isCatchingUp && isDeepStrictEqual(report, this.#leaderPolicy)) return;
    this.#leaderPolicy = report;
    const listed = new Map(
      parseDatabases(report?.databases).map((one) => [one.db, one.policy !== noEviction]),
    );
    memory.leader.evicts = report && ((db) => listed.get(db) ?? report.evicts);
    memory.leader.isCatchingUp = isCatchingUp;
    memory.reconfigure();
  }

  /**
   * Returns a timestamp for a new change: the wall time, or later if needed to follow all known changes to
   * `names`.
   */
  #timeAfter(names: readonly string[]): number {
    return Math.max(
      Math.floor(this.#parts.clock.wallMs()),
      ...names.map((name) => this.#writer.changedAtMs(name) + 1),
    );
  }

  #configuredText(setting: Setting): string {
    return textOf(setting, this.#parts.settings.initial[setting.key] ?? defaults[setting.key]);
  }

  #ownRow(kind: "configured" | "overridden", { name }: Setting): string {
    return `${name} ${kind} ${this.#parts.nodeId}`;
  }
}

/** The eviction policies of a member: whether `maxmemory-policy` evicts, and the text of `maxmemory-databases`. */
interface PolicyReport {
  readonly evicts: boolean;
  readonly databases: string;
}

function parseDatabases(text: string = ""): readonly DatabaseLimit[] {
  const entries = databaseLimits.parse(text, "config");
  return entries instanceof Invalid ? [] : entries;
}

export function textOf(setting: Setting, value: unknown): string {
  return String(formatValue(setting, value, "start"));
}
