import type { Mutant } from "./mutant.ts";

const reserved = "FLUSHALL, SWAPDB and eviction leave a reserved database alone (docs/guides/kubernetes.md).";

/** Bugs in the database that `etcd-database` reserves, and in etcd writes that are applied in slices. */
export const etcd: readonly Mutant[] = [
  {
    name: "reserved-database-flushed",
    bug: "FLUSHALL empties the reserved database too.",
    rule: reserved,
    foundBy: ["simulator"],
    file: "engine/commands/keys/databases.js",
    right: "if (!x.state.isReservedForEtcd(db))",
    wrong: "",
  },
  {
    name: "reserved-database-swapped",
    bug: "SWAPDB checks only whether its first database is reserved.",
    rule: reserved,
    foundBy: ["simulator"],
    file: "engine/commands/keys/databases.js",
    right: " || x.state.isReservedForEtcd(second)",
    wrong: "",
  },
  {
    name: "reserved-database-evicted",
    bug: "Eviction removes keys that Redis clients have written to the reserved database.",
    rule: reserved,
    foundBy: ["simulator"],
    file: "engine/state/eviction/eviction.js",
    right: "if (this.#state.isReservedForEtcd(db))",
    wrong: "if (false)",
    also: { right: "this.#state.isReservedForEtcd(db) ? undefined :", wrong: "" },
  },
  {
    name: "snapshot-during-sliced-write",
    bug: "A snapshot may begin between two slices of a prefix delete.",
    rule: "A snapshot has the state between two entries (src/replica/snapshots/snapshotter.ts).",
    foundBy: ["simulator"],
    file: "replica/snapshots/snapshotter.js",
    right: "!member.isBetweenEntries;",
    wrong: "!member.isBetweenEntries && engine.partlyWritten === 0;",
  },
  {
    name: "delete-ends-with-its-slice",
    bug: "A prefix delete does not continue after its first slice.",
    rule: "A delete removes all keys of its range in one revision (docs/reference/limits.md).",
    foundBy: ["simulator"],
    file: "engine/etcd/writes.js",
    right: `if (budget.spend(this.#applyDelete(key)))
                    yield;`,
    wrong: `if (budget.spend(this.#applyDelete(key)))
                    return;`,
  },
];
