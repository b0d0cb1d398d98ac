import type { Mutant } from "./mutant.ts";

/** Bugs in watches, leases and locks. */
export const coordination: readonly Mutant[] = [
  {
    name: "watch-resumes-late",
    bug: "A watch whose client was slow resumes one revision too late.",
    rule: "A watch misses nothing (src/watches/README.md).",
    foundBy: ["simulator"],
    file: "watches/hub.js",
    right: `this.#next = next;
        return false;`,
    wrong: `this.#next = next + 1;
        return false;`,
  },
  {
    name: "watch-resumes-early",
    bug: "A watch whose client was slow resumes at the revision that it delivered last.",
    rule: "A watch repeats nothing (src/watches/README.md).",
    foundBy: ["simulator"],
    file: "watches/hub.js",
    right: `this.#next = next;
        return false;`,
    wrong: `this.#next = next - 1;
        return false;`,
  },
  {
    name: "client-resumes-late",
    bug: "The client asks the next member for the changes after one that it has not received.",
    rule: "A watch resumes on another member without a gap (docs/guides/client.md).",
    foundBy: ["simulator"],
    file: "client/coordination/watch.js",
    right: "since = Math.max(since, batch.revision);",
    wrong: "since = Math.max(since, batch.revision + 1);",
  },
  {
    name: "half-a-revision-told",
    bug: "A watch delivers part of a long transaction and then continues after it.",
    rule: "A watch delivers complete revisions (src/watches/README.md).",
    foundBy: ["simulator"],
    file: "engine/state/history/change-reader.js",
    right: "if (revision !== last && (passed >= maxChanges || bytes > bytesPerRead))",
    wrong: `if (revision === last && passed > 1)
                return { changes, next: revision + 1, passed };
            if (revision !== last && (passed >= maxChanges || bytes > bytesPerRead))`,
  },
  {
    name: "history-lost-with-snapshot",
    bug: "A member that has loaded a snapshot knows no changes from before it.",
    rule: "The history is replicated state (src/engine/state/README.md).",
    foundBy: ["simulator"],
    file: "engine/state/history/history.js",
    right: "this.#setStart(db, readNumber(found, 0), readNumber(found, 6));",
    wrong: "this.#setStart(db, this.#context.revision, this.#context.revision + 1);",
  },
  {
    name: "journal-lost-with-snapshot",
    bug: "A member that has loaded a snapshot lacks the changes in its journal.",
    rule: "The history is replicated state (src/engine/state/README.md).",
    foundBy: ["simulator", "etcd"],
    file: "engine/snapshot/journal-chunk.js",
    right: "if (!history.isKept(db) || revision < history.firstKnown(db))",
    wrong: "if (history.isKept(db))",
  },
  {
    name: "removal-not-indexed",
    bug: "A watch that is behind does not find the versions of a key that has since been removed.",
    rule: "A read of the past starts at a key's record or removal (src/engine/state/history/database-history.ts).",
    foundBy: ["simulator", "etcd"],
    file: "engine/state/history/database-history.js",
    right: "this.removals.add(key, revision, position);",
    wrong: "",
  },
  {
    name: "renewal-adds-nothing",
    bug: "A renewal succeeds but leaves the lease with only its remaining TTL.",
    rule: "A renewal restores the full TTL of a lease (src/engine/state/leases.ts).",
    foundBy: ["simulator"],
    file: "engine/commands/coordination/leases.js",
    right: "leases.grant(id, times.ttlMs);",
    wrong: "leases.grant(id, times.ttlMs, times.deadline - x.now);",
  },
  {
    name: "leases-anew-after-failover",
    bug: "Each new leader restores the full TTL of all leases, as etcd does.",
    rule: "A new leader adds only the outage and a limited grace period to a lease (docs/concepts/overview.md).",
    foundBy: ["simulator"],
    file: "replica/apply/apply-loop.js",
    right: `this.#progress.applied = { term, index };
        if (this.#parts.engine.shard`,
    wrong: `const { leases } = this.#parts.engine;
        if (term !== this.#progress.applied.term)
            for (const id of leases.all())
                leases.grant(id, leases.read(id)?.ttlMs ?? 0);
        this.#progress.applied = { term, index };
        if (this.#parts.engine.shard`,
  },
  {
    name: "outage-expires-leases",
    bug: "The time without a leader counts toward the TTL of leases.",
    rule: "An outage ends no lease whose holder renews it as soon as it can (docs/concepts/overview.md).",
    foundBy: ["simulator", "etcd"],
    file: "replica/apply/outages.js",
    right: "hasLeases(engine) && engine.rules",
    wrong: "false && engine.rules",
  },
  {
    name: "keys-survive-lease",
    bug: "Only the first key of a lease is deleted with it.",
    rule: "All keys of a lease are deleted with it (src/engine/state/leases.ts).",
    foundBy: ["simulator"],
    file: "engine/state/leases.js",
    right: "this.keysOf(id, limits.keysPerSlice)",
    wrong: "this.keysOf(id, 1)",
  },
  {
    name: "token-of-own-counter",
    bug: "Each member counts the tokens that it gives to holders of locks.",
    rule: "A later holder of a lock has a higher token (docs/guides/client.md).",
    foundBy: ["simulator"],
    file: "engine/commands/coordination/leases.js",
    right: "out.integer(createdOf(x.keyspace.arena, record));",
    wrong: `x.state.tokens = (x.state.tokens ?? 0) + 1;
    out.integer(x.state.tokens);`,
  },
  {
    name: "lock-taken-out-of-turn",
    bug: "A client that waits for a lock acquires it as soon as any earlier client leaves the queue.",
    rule: "The oldest key of the queue holds the lock (src/client/coordination/queue.ts).",
    foundBy: ["simulator"],
    file: "client/coordination/queue.js",
    right: `if (!(await isDeleted(client, entries[position - 1].key, revision, leftMs, signal)))
            return false;`,
    wrong: "return isDeleted(client, entries[position - 1].key, revision, leftMs, signal);",
  },
  {
    name: "lock-given-at-timeout",
    bug: "A client whose LOCK ACQUIRE times out gets the token of the holder.",
    rule: "Only the first lease in the queue receives a token (src/engine/commands/coordination/locks.ts).",
    foundBy: ["simulator"],
    file: "engine/commands/coordination/locks.js",
    right: "if (claim.position === 0 && claim.isAlive)",
    wrong: "if (claim.position >= 0 && claim.isAlive)",
  },
];
