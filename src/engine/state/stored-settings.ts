import { usageStepShare } from "../../base/limits/budgets.ts";
import { limits } from "../../base/limits.ts";
import { decodeRenames, type Renames } from "../../protocol/commands/renames.ts";
import {
  fixedLimitsWithin,
  limitsOf,
  limitsWithin,
  type MemberMemory,
  type ReplicatedLimits,
} from "../replicated-limits.ts";
import { Span } from "../storage/trees/item.ts";
import { defaultEncodingSizes, type EncodingSizes, readEncodingSizes } from "../structures/encoding-sizes.ts";
import { type EngineRules, introducedIn } from "../version.ts";
import { RowKey } from "./tables/row-key.ts";
import { Rows, type Tables, tables } from "./tables/tables.ts";

export interface StoredSetting {
  readonly value: string;
  /** The wall time of the change in ms. It lets a newer change win over one that reaches the log late. */
  readonly changedAtMs: number;
}

/** The name of the row that holds `StoredSettings.etcdDatabase`. */
export const etcdDatabaseRow = "etcd-database";

/** The name of the row that holds `StoredSettings.advancedMs`. */
export const advancedTimeRow = "advanced time";

/** The name of the row with the number of databases. */
export const databasesRow = "databases";

/** Followed by a member's ID, the name of the row with its encoded `Renames`. */
export const renamesRowPrefix = "renames of ";

/** The parts of the state that the settings read or resize. */
interface Parts {
  readonly rules: EngineRules;
  readonly growthLimit: { readonly totalBytes: number };
  readonly databases: { grow(count: number): void };
}

/**
 * Followed by a member's ID, the name of the row with its `MemberMemory`: both numbers, separated by a space.
 * The row is absent or empty if the member has no limit, or has left the cluster.
 */
export const memoryRowPrefix = "memory of ";

export function encodeMemberMemory({ processBytes, heapBytes }: MemberMemory): string {
  return Number.isFinite(Math.min(processBytes, heapBytes)) ? `${processBytes} ${heapBytes}` : "";
}

/** Returns undefined for an empty or invalid value. */
export function decodeMemberMemory(text: string): MemberMemory | undefined {
  const [processBytes = 0, heapBytes = 0] = text.split(" ").map(Number);
  return processBytes > 0 && heapBytes > 0 ? { processBytes, heapBytes } : undefined;
}

/** The memory that a member used, and `GrowthLimit.totalBytes` at that time. */
export type MemoryUsage = readonly [usedBytes: number, grownBytes: number];

/** The name of the row with the last reported `MemoryUsage`: both numbers, separated by a space. */
export const usageRow = "memory usage";

/** The name of the row with the hashed password of the last CONFIG SET requirepass. */
export const requirepassRow = "requirepass";

/** The name of the row with the hashed `requirepass` that a member last started with. */
export const configuredPasswordRow = "requirepass configured";

/** The names of the rows in which KVORUM LOADUSERS records what was loaded from a member's configuration. */
export const aclFileRows = {
  /** A hash of the users that were loaded last. */
  fingerprint: "aclfile",
  /** Their names, separated by spaces. */
  names: "aclfile names",
  /** A hash of the users that this member had when it last started, loaded or saved. ACL SAVE appends the next one until it ends. */
  ofMember: (id: string): string => `aclfile configured ${id}`,
} as const;

/**
 * The cluster-wide settings, stored in a system table. Only those with a cached value affect how log entries are
 * applied; the engine does not interpret the others. A row's key is the setting's name; its value is `changedAtMs`, a space
 * and the setting's value. All are latin1 text.
 */
export class StoredSettings {
  /** Called when the settings or `isSupported` may have changed. It must not throw. Not replicated. */
  onChange: () => void = () => {};
  /** The number of snapshots that this member has begun to load. Not replicated. */
  snapshotLoads = 0;
  /** The database that the etcd API serves, cached from its row. ETCD DATABASE changes it. */
  etcdDatabase = 0;
  /** How far KVORUM ADVANCE has moved the cluster ahead of the system clocks, cached from its row. */
  advancedMs = 0;
  /** Called when `advancedMs` has changed. They must not throw. Not replicated. */
  readonly advanceListeners: Set<() => void> = new Set();
  /** The number of databases, cached from its row; undefined if no member has configured it. */
  storedDatabases: number | undefined = undefined;
  /** The encoded `Renames` of the members that have any, by ID, cached from their rows. */
  memberRenames: ReadonlyMap<string, string> = new Map();
  /** The union of `memberRenames`, which applies to scripts; undefined if it is empty. */
  renames: Renames | undefined = undefined;
  /** The members that have a memory limit, by ID, cached from their rows. */
  readonly memberMemory: Map<string, MemberMemory> = new Map();
  /** Cached from its row; undefined if no member has reported it. */
  usage: MemoryUsage | undefined = undefined;
  /** The memory in use from which `limits` follow, rounded up; Infinity if it is unknown. */
  usedBytes: number = Number.POSITIVE_INFINITY;
  /** The smallest values in `memberMemory`. */
  smallest: MemberMemory = { processBytes: Number.POSITIVE_INFINITY, heapBytes: Number.POSITIVE_INFINITY };
  /** The limits that follow from the smallest member and `usedBytes`. */
  limits: ReplicatedLimits = limitsOf(introducedIn.memoryBudgets);
  #encodingSizes: EncodingSizes = defaultEncodingSizes;
  readonly #state: Parts;
  readonly #tables: Tables;
  readonly #rows: Rows;

  constructor(engineTables: Tables, state: Parts) {
    this.#state = state;
    this.#tables = engineTables;
    this.#rows = new Rows(engineTables);
  }

  /** Whether the cluster's engine version supports stored settings. */
  get isSupported(): boolean {
    return this.#state.rules.storedSettings;
  }

  /** Whether the cluster's engine version enforces `limits`. */
  get hasBudgets(): boolean {
    return this.#state.rules.memoryBudgets;
  }

  /** The number of databases that commands may name. */
  get databases(): number {
    return this.storedDatabases ?? limits.databases;
  }

  /** The sizes that apply to new stream entries and to changes of HyperLogLogs. */
  get encodingSizes(): EncodingSizes {
    return this.#state.rules.storedEncodingSizes ? this.#encodingSizes : defaultEncodingSizes;
  }

  get(name: string): StoredSetting | undefined {
    if (!this.#rows.seek(tables.settings, bytesOf(name, key))) return undefined;
    const text = this.#rows.readValue(found).copy().toString("latin1");
    const space = text.indexOf(" ");
    return { value: text.slice(space + 1), changedAtMs: Number(text.slice(0, space)) };
  }

  /**
   * Stores values with one change time. With `onlyIfNewer`, rows that were changed at that time or later keep their values.
   * Otherwise all values are stored, and the time is raised above that of every row that they replace.
   */
  set(values: ReadonlyMap<string, string>, changedAtMs: number, onlyIfNewer: boolean): void {
    const earliestMs = (name: string): number => (this.get(name)?.changedAtMs ?? -1) + 1;
    const timeMs = onlyIfNewer ? changedAtMs : Math.max(changedAtMs, ...[...values.keys()].map(earliestMs));
    for (const [name, text] of values)
      if (timeMs >= earliestMs(name))
        this.#tables.set(tables.settings, bytesOf(name, key), bytesOf(`${timeMs} ${text}`, value));
    this.reload();
  }

  /** Updates the cached values and calls `onChange`, after rows were written, loaded or restored by an undo. */
  reload(): void {
    const db = Number(this.get(etcdDatabaseRow)?.value);
    this.etcdDatabase = Number.isInteger(db) && db > 0 && db < limits.databasesMax ? db : 0;
    const count = Number(this.get(databasesRow)?.value);
    this.storedDatabases = count >= 1 && count <= limits.databasesMax ? count : undefined;
    this.#state.databases.grow(this.databases);
    this.memberRenames = this.valuesAfter(renamesRowPrefix);
    this.renames = this.memberRenames.size === 0 ? undefined : decodeRenames(...this.memberRenames.values());
    this.#encodingSizes = readEncodingSizes((name) => this.get(name)?.value);
    this.reloadMemory();
    this.#reloadAdvancedTime();
    this.onChange();
  }

  #reloadAdvancedTime(): void {
    const beforeMs = this.advancedMs;
    this.advancedMs = Number(this.get(advancedTimeRow)?.value) || 0;
    if (this.advancedMs !== beforeMs) for (const listener of this.advanceListeners) listener();
  }

  /** Returns the values that are not empty of the rows whose name starts with `prefix`, by the rest of that name. */
  valuesAfter(prefix: string): Map<string, string> {
    const rows = this.#rows;
    const values = new Map<string, string>();
    for (rows.seek(tables.settings, bytesOf(prefix, key)); rows.isAt(tables.settings); rows.next()) {
      const name = rows.readKey(found).copy().toString("latin1");
      if (!name.startsWith(prefix)) break;
      const row = rows.readValue(found).copy().toString("latin1");
      const text = row.slice(row.indexOf(" ") + 1);
      if (text !== "") values.set(name.slice(prefix.length), text);
    }
    return values;
  }

  /** Returns the `MemoryUsage` for a measurement that was just made. */
  usageOf(usedBytes: number): MemoryUsage {
    return [Math.ceil(usedBytes), this.#state.growthLimit.totalBytes];
  }

  /** Returns the bytes of a measurement plus what scripts and copies have added since; Infinity without one. */
  usedBytesSince(usage: MemoryUsage | undefined): number {
    if (usage === undefined) return Number.POSITIVE_INFINITY;
    return usage[0] + Math.max(0, this.#state.growthLimit.totalBytes - usage[1]);
  }

  /** Updates `limits` after scripts or copies have added data. Those that follow in the log precede the next report. */
  followGrowth(): void {
    if (this.#roundedUsage() !== this.usedBytes) this.#updateLimits();
  }

  /** Updates `limits` from the rows and the engine version. */
  reloadMemory(): void {
    const smallest = { processBytes: Number.POSITIVE_INFINITY, heapBytes: Number.POSITIVE_INFINITY };
    this.memberMemory.clear();
    for (const [id, text] of this.valuesAfter(memoryRowPrefix)) {
      const memory = decodeMemberMemory(text);
      if (memory === undefined) continue;
      this.memberMemory.set(id, memory);
      smallest.processBytes = Math.min(smallest.processBytes, memory.processBytes);
      smallest.heapBytes = Math.min(smallest.heapBytes, memory.heapBytes);
    }
    this.smallest = smallest;
    const [usedBytes = 0, grownBytes = 0] = this.get(usageRow)?.value.split(" ").map(Number) ?? [];
    this.usage = usedBytes > 0 && Number.isFinite(grownBytes) ? [usedBytes, grownBytes] : undefined;
    this.#updateLimits();
  }

  #updateLimits(): void {
    this.usedBytes = this.#roundedUsage();
    this.limits = this.#state.rules.freeMemoryBudgets
      ? limitsWithin(this.smallest, this.usedBytes)
      : fixedLimitsWithin(this.smallest);
  }

  #roundedUsage(): number {
    const stepBytes = this.smallest.processBytes * usageStepShare;
    return Number.isFinite(stepBytes)
      ? Math.ceil(this.usedBytesSince(this.usage) / stepBytes) * stepBytes
      : stepBytes;
  }
}

function bytesOf(text: string, into: RowKey): RowKey {
  return into.clear().rest(Buffer.from(text, "latin1"), 0, text.length);
}

const key: RowKey = new RowKey();
const value: RowKey = new RowKey();
const found: Span = new Span();
