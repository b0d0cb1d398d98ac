import type { Mutant } from "./mutant.ts";

/** Bugs that make hashes, lists, sets or sorted sets differ between members in their elements or order. */
export const collections: readonly Mutant[] = [
  {
    name: "members-draw-for-themselves",
    bug: "Which members SPOP takes depends on what a node has drawn for its readers.",
    rule: "Random choices of writes are the same on every member (src/engine/commands/shared/random.ts).",
    foundBy: ["simulator"],
    file: "engine/commands/shared/random.js",
    right: "if (x.maySlice)",
    wrong: "if (false)",
  },
  {
    name: "fields-expire-by-own-clock",
    bug: "A node removes fields as soon as they have expired by its own clock.",
    rule: "Fields expire by the time of entries (src/engine/README.md).",
    foundBy: ["simulator"],
    file: "replica/pipeline.js",
    right: "this.#engine.maintain();",
    wrong: `for (const keyspace of this.#engine.keyspaces) {
            const before = { ...keyspace.context };
            keyspace.context.now = keyspace.context.estimate = this.#clock.wallMs();
            this.#engine.expiry.removeFields(keyspace, 1);
            Object.assign(keyspace.context, before);
        }`,
  },
  {
    name: "undone-deletion-half-freed",
    bug: "A transaction deletes a large collection and is undone. The collection comes back, and its nodes are freed.",
    rule: "What a transaction drops stays until it is committed (src/engine/storage/trees/nodes.ts).",
    foundBy: ["simulator"],
    file: "engine/storage/trees/nodes.js",
    right: "this.#readers.context.isUndoable ? this.#dropped : this.#garbage",
    wrong: "this.#garbage",
  },
  {
    name: "order-of-its-own",
    bug: "A new member keeps a hash key of its own, and so has large sets and hashes in another order.",
    rule: "The hash key is the cluster's (src/engine/storage/keys/keyspace.ts).",
    foundBy: ["simulator"],
    file: "log/directory/identity.js",
    right: "{ isUnbound: true } : cluster)",
    wrong: "{ isUnbound: true } : { clusterId: cluster?.clusterId })",
  },
  {
    name: "members-evict-by-own-choice",
    bug: "The log says how many keys make room, and each member draws which ones.",
    rule: "One member chooses which keys go, and all members remove them (src/engine/state/eviction/eviction.ts).",
    foundBy: ["simulator"],
    file: "engine/commands/keys/eviction.js",
    right: "const handle = peekKey(x, i);",
    wrong: `let handle = 0;
        x.keyspace.store.sample(false, Math.imul(x.state.evictedKeys + i, 0x9e3779b1) >>> 1, 1, (one) => {
            handle = one;
        });`,
  },
  {
    name: "popped-again-after-retry",
    bug: "A session forgets the reply of the lowest write that may be repeated. Its retry pops a second element.",
    rule: "A retry is answered from memory (thesis 6.3).",
    point: 19,
    foundBy: ["simulator"],
    file: "engine/state/sessions/session.js",
    right: "Array.from({ length: low - from }",
    wrong: "Array.from({ length: low - from + 1 }",
  },
];
