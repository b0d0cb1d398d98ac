import type { Mutant } from "./mutant.ts";

/**
 * Bugs in features that Redis applications use: blocking commands, consumer groups, scripts, DUMP and
 * RESTORE.
 */
export const applications: readonly Mutant[] = [
  {
    name: "last-waiter-served-first",
    bug: "Of those who wait for a key, the one that came last gets the next element.",
    rule: "Waiters are served in the order in which they began (src/engine/state/waiters/README.md).",
    foundBy: ["simulator"],
    run: { applications: 8 },
    file: "engine/executor/serving.js",
    right: "const next = state.waiters.next(ready, kindOf(keyspace.arena, handle), after);",
    wrong: `const kind = kindOf(keyspace.arena, handle);
        let next = state.waiters.next(ready, kind, after);
        for (let later = next; later !== undefined; later = state.waiters.next(ready, kind, later.waiter.id))
            next = later;`,
  },
  {
    name: "element-for-all-who-wait",
    bug: "An element that is given to a client which has waited stays in its list.",
    rule: "An element goes to one client (src/engine/state/waiters/README.md).",
    foundBy: ["simulator"],
    run: { applications: 8 },
    file: "engine/commands/list/blocking.js",
    right: "list.remove(rank, 1);",
    wrong: "if (x.state.waiters.caller !== undefined)\n        list.remove(rank, 1);",
  },
  {
    name: "waited-reply-forgotten",
    bug: "A session does not keep the reply to a command that has waited. Its retry waits for another element.",
    rule: "A retry is answered from memory (docs/guides/sessions.md).",
    foundBy: ["simulator"],
    run: { applications: 8 },
    file: "engine/state/waiters/replies.js",
    right: "keepReply(sessions, session, sequence, kept, out);",
    wrong: "keepReply(sessions, session, 0, kept, out);",
  },
  {
    name: "timeout-not-found",
    bug: "A row is not found where it is the first one of its leaf, so some commands wait for ever.",
    rule: "A timeout ends by the time of entries (src/engine/state/waiters/README.md).",
    foundBy: ["simulator"],
    run: { applications: 8 },
    file: "engine/state/tables/tables.js",
    right: `this.#tree.settle();
        return false;`,
    wrong: "return false;",
  },
  {
    name: "new-for-two-consumers",
    bug: "An entry that a consumer was given after it had waited is new to the next one as well.",
    rule: "A new entry goes to one consumer of its group (src/engine/state/waiters/README.md).",
    foundBy: ["simulator"],
    run: { applications: 8 },
    file: "engine/commands/stream/deliveries.js",
    right: "group.advance(stream, walk.id, firstId);",
    wrong: "if (x.state.waiters.caller !== undefined)\n            group.advance(stream, walk.id, firstId);",
  },
  {
    name: "claimed-too-early",
    bug: "XAUTOCLAIM takes entries on which their consumer still works.",
    rule: "A consumer keeps its entries for as long as others have agreed to wait (XAUTOCLAIM, min-idle-time).",
    foundBy: ["simulator"],
    run: { applications: 8 },
    file: "engine/commands/stream/claims.js",
    right: "now - pending.deliveredAt < claim.minIdle",
    wrong: "now - pending.deliveredAt < 0",
  },
  {
    name: "acknowledged-comes-again",
    bug: "XACK counts an entry, and leaves it with its consumer.",
    rule: "Nobody gets an entry that is done with (XACK).",
    foundBy: ["simulator"],
    run: { applications: 8 },
    file: "engine/commands/stream/deliveries.js",
    right: `pending.remove(stream);
    }
    x.work += count * stepsPerChange;`,
    wrong: `}
    x.work += count * stepsPerChange;`,
  },
  {
    name: "scripts-draw-for-themselves",
    bug: "What a script draws depends on how many scripts have only read on this member.",
    rule: "A script that writes draws the same on all members (src/engine/state/state.ts).",
    foundBy: ["simulator"],
    run: { applications: 8 },
    file: "engine/state/state.js",
    right: "isWrite ? this.#scriptsRun++ : ++this.#readScriptsRun;",
    wrong: "++this.#readScriptsRun;",
  },
  {
    name: "scripts-not-in-snapshot",
    bug: "A member that has loaded a snapshot knows none of the scripts that were loaded before.",
    rule: "Scripts are state: no member forgets one that was loaded (src/engine/state/scripts/scripts.ts).",
    foundBy: ["simulator"],
    run: { applications: 8 },
    file: "engine/state/state.js",
    right: "this.scripts.reload();",
    wrong: "",
  },
  {
    name: "restored-in-part",
    bug: "RESTORE ends a sorted set after a thousand members.",
    rule: "What was dumped is restored whole (DUMP, RESTORE).",
    foundBy: ["simulator"],
    run: { applications: 8 },
    file: "engine/commands/dump/restored-value.js",
    right: "this.#sorted.set(this.#element.set(bytes, from, to), score);",
    wrong: `if (this.#sorted.count !== 1_000)
            this.#sorted.set(this.#element.set(bytes, from, to), score);`,
  },
];
