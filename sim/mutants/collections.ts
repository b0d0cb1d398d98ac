import type { Mutant } from "./mutant.ts";

/** Bugs that make hashes, lists, sets or sorted sets differ between members in their elements or order. */
export const collections: readonly Mutant[] = [
  {
    name: "members-draw-for-themselves",
    bug: "The members that SPOP removes depend on the random numbers that the node has used for reads.",
    rule: "Random choices of writes are the same on every member (src/engine/commands/shared/random.ts).",
    foundBy: ["simulator"],
    file: "engine/commands/shared/random.js",
    right: "if (x.maySlice)",
    wrong: "if (false)",
  },
  {
    name: "fields-expire-by-own-clock",
    bug: "A node removes fields as soon as they have expired by its own clock.",
    rule: "Fields expire according to the timestamps of log entries (src/engine/README.md).",
    foundBy: ["simulator"],
    file: "replica/request-path.js",
    right: "const isMaintaining = maintain(engine, this.#clock);",
    wrong: `const isMaintaining = true;
        for (const keyspace of this.#engine.keyspaces) {
            const before = { ...keyspace.context };
            keyspace.context.now = keyspace.context.estimate = this.#clock.wallMs();
            this.#engine.expiry.removeFields(keyspace, 1);
            Object.assign(keyspace.context, before);
        }`,
  },
  {
    name: "undone-deletion-half-freed",
    bug: "A transaction deletes a large collection and is rolled back. The collection is restored, but its nodes are freed.",
    rule: "Data that a transaction deletes is kept until the transaction commits (src/engine/storage/trees/nodes.ts).",
    foundBy: ["simulator"],
    file: "engine/storage/trees/nodes.js",
    right: "this.#readers.context.isUndoable ? this.#dropped : this.#garbage",
    wrong: "this.#garbage",
  },
  {
    name: "order-of-its-own",
    bug: "A new member keeps its own hash key, so its large sets and hashes have a different order.",
    rule: "All members use the same hash key (src/engine/storage/keys/keyspace.ts).",
    foundBy: ["simulator"],
    file: "log/directory/identity.js",
    right: "{ isUnbound: true } : cluster)",
    wrong: "{ isUnbound: true } : { clusterId: cluster?.clusterId })",
  },
  {
    name: "members-evict-by-own-choice",
    bug: "The log says how many keys to evict, and each member picks them at random.",
    rule: "One member chooses the keys to evict, and all members remove them (src/engine/state/eviction/eviction.ts).",
    foundBy: ["simulator"],
    file: "engine/commands/keys/eviction.js",
    right: "const handle = peekKey(x, i);",
    wrong: `let handle = 0;
        x.keyspace.store.sample(false, Math.imul(x.state.eviction.evictedKeys[x.db] + i, 0x9e3779b1) >>> 1, 1, (one) => {
            handle = one;
        });`,
  },
  {
    name: "popped-again-after-retry",
    bug: "A session forgets the reply to the oldest write that may be retried, so the retry pops a second element.",
    rule: "A retry gets the stored reply (thesis 6.3).",
    point: 19,
    foundBy: ["simulator"],
    file: "engine/state/sessions/session.js",
    right: "Array.from({ length: low - from }",
    wrong: "Array.from({ length: low - from + 1 }",
  },
];
