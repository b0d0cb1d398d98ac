import { KvorumError } from "../../../base/errors.ts";
import { hasLegacySplit } from "../../../engine/state/shard/shard-state.ts";
import { clusterSettings, confirmationRows, textOf } from "../../../server/settings/replicated-settings.ts";
import { defaults } from "../../../settings/table.ts";
import type { ShardParts } from "../../parts.ts";
import { type Comparison, compare, type Item, type SharedKind, type Side } from "./kind.ts";

/** All changes were copied, but values from release 0.2.0 still differ. */
export class LegacySettingsError extends KvorumError {}

/** The values that CONFIG SET has stored for the cluster. Any shard can change them, and the newest change wins. */
export class SettingsKind implements SharedKind {
  readonly #parts: ShardParts;

  constructor(parts: ShardParts) {
    this.#parts = parts;
  }

  /** It includes the times, because setting the same value again overrides the configuration of a member. */
  get digest(): string {
    return JSON.stringify(this.read());
  }

  read(): Item[] {
    const names = [...clusterSettings.map(({ name }) => name), ...confirmationRows.values()];
    return names.flatMap((name): Item[] => {
      const row = this.#parts.server.replica.store.settings.get(name);
      return row === undefined ? [] : [[name, row.value, row.changedAtMs]];
    });
  }

  async reconcile(here: Side, home: Side): Promise<void> {
    const { own, server } = this.#parts;
    const rows = new Map((await compare("settings", here, home)).map((one) => [one.name, one]));
    const conflicts: string[] = [];
    for (const [setting, confirmation] of hasLegacySplit(own.state) ? confirmationRows : []) {
      const row = rows.get(setting.name);
      if (row === undefined || row.newer.value === rows.get(confirmation)?.newer.value) continue;
      rows.delete(setting.name);
      const configured = textOf(setting, server.settings.initial[setting.key] ?? defaults[setting.key]);
      if (row.newer.value !== (row.older.value || configured)) conflicts.push(setting.name);
    }
    const differing = [...rows.values()].filter(
      ({ newer, older }) => newer.atMs !== older.atMs || newer.value !== older.value,
    );
    // Two values with the same time need a new time in both shards.
    const timeOf = ({ newer, older }: Comparison): number => Math.max(newer.atMs, older.atMs + 1);
    // The values of one command are written together, because a policy must not evict by an older limit.
    for (const atMs of new Set(differing.map(timeOf).sort((a, b) => b - a)))
      for (const side of [home, here]) {
        const pairs = differing
          .filter((one) => timeOf(one) === atMs && (one.older.side === side || one.newer.atMs < atMs))
          .flatMap(({ name, newer }) => [name, newer.value]);
        if (pairs.length > 0) await side.write(["KVORUM", "SETTINGS", "IFNEWER", atMs, ...pairs]);
      }
    if (conflicts.length > 0)
      throw new LegacySettingsError(
        "ERR",
        `each shard keeps its ${conflicts.join(" and ")} from before the upgrade: use CONFIG SET to choose a value for all shards`,
      );
  }
}
