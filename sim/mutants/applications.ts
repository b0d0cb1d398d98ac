import type { Mutant } from "./mutant.ts";

/**
 * Bugs in features that Redis applications use: blocking commands, consumer groups, scripts, DUMP,
 * RESTORE and JSON documents.
 */
export const applications: readonly Mutant[] = [
  {
    name: "last-waiter-served-first",
    bug: "The client that started waiting for a key last gets the next element.",
    rule: "Waiters are served in arrival order (src/engine/state/waiters/README.md).",
    foundBy: ["simulator"],
    file: "engine/executor/serving.js",
    right: "const next = state.waiters.next(ready, kindOf(keyspace.arena, handle), after);",
    wrong: `const kind = kindOf(keyspace.arena, handle);
        let next = state.waiters.next(ready, kind, after);
        for (let later = next; later !== undefined; later = state.waiters.next(ready, kind, later.waiter.id))
            next = later;`,
  },
  {
    name: "element-for-all-who-wait",
    bug: "An element that is delivered to a blocked client stays in its list.",
    rule: "An element goes to one client (src/engine/state/waiters/README.md).",
    foundBy: ["simulator"],
    file: "engine/commands/list/blocking.js",
    right: "list.remove(rank, 1);",
    wrong: "if (x.state.waiters.call.caller !== undefined)\n        list.remove(rank, 1);",
  },
  {
    name: "served-without-confirmation",
    bug: "A push serves a client of another member without asking whether it is still connected.",
    rule: "An element goes only to a client that was connected after the push (src/engine/state/waiters/README.md).",
    foundBy: ["simulator"],
    file: "engine/state/waiters/presence.js",
    right: "return term === this.#term ||",
    wrong: "return true ||",
  },
  {
    name: "push-only-reserves",
    bug: "A push leaves the element of an unconfirmed client in its key, where the next command can remove it.",
    rule: "A write serves blocked clients before the next command (src/engine/state/waiters/README.md).",
    foundBy: ["simulator"],
    file: "engine/executor/holding.js",
    right: "return rules.heldReplies &&",
    wrong: "return false &&",
  },
  {
    name: "held-element-dropped",
    bug: "The element of a client that was never confirmed is not put back.",
    rule: "A held command is undone when its waiter is removed (src/engine/state/waiters/README.md).",
    foundBy: ["simulator"],
    file: "engine/executor/holding.js",
    right: "isUndone = executor.undo(waiter)",
    wrong: "isUndone = true",
  },
  {
    name: "returned-after-deletion",
    bug: "A member does not notice that a key was deleted after a pop for a client that has disconnected.",
    rule: "An element that is put back never revives its key (src/engine/state/returns/README.md).",
    foundBy: ["simulator"],
    file: "engine/state/returns/returns.js",
    right: "this.#both = [this.sources, this.localSources];",
    wrong: "this.#both = [this.sources];",
  },
  {
    name: "disconnect-logged-late",
    bug: "A member does not log that a client disconnected while its blocking command was in flight.",
    rule: "A disconnect is logged ahead of the member's later writes (src/replica/README.md).",
    foundBy: ["simulator"],
    file: "replica/waiting/departures.js",
    right: "this.#doubts.raised++;",
    wrong: ";",
  },
  {
    name: "waited-reply-forgotten",
    bug: "A session does not store the reply to a command that blocked, so its retry waits for another element.",
    rule: "A retry gets the stored reply (docs/guides/sessions.md).",
    foundBy: ["simulator"],
    file: "engine/state/waiters/replies.js",
    right: "keepReply(sessions, session, sequence, kept, out);",
    wrong: "keepReply(sessions, session, 0, kept, out);",
  },
  {
    name: "timeout-not-found",
    bug: "A row is not found if it is the first in its leaf, so some commands block forever.",
    rule: "Timeouts expire according to the timestamps of log entries (src/engine/state/waiters/README.md).",
    foundBy: ["simulator"],
    file: "engine/state/tables/tables.js",
    right: `this.#tree.settle();
        return false;`,
    wrong: "return false;",
  },
  {
    name: "new-for-two-consumers",
    bug: "An entry that was delivered to a blocked consumer is also delivered to the next consumer as new.",
    rule: "A new entry goes to one consumer of its group (src/engine/state/waiters/README.md).",
    foundBy: ["simulator"],
    file: "engine/commands/stream/deliveries.js",
    right: "group.advance(stream, walk.id, firstId);",
    wrong:
      "if (x.state.waiters.call.caller !== undefined)\n            group.advance(stream, walk.id, firstId);",
  },
  {
    name: "claimed-too-early",
    bug: "XAUTOCLAIM claims entries that their consumer is still processing.",
    rule: "A consumer keeps its entries until they have been idle for the minimum time (XAUTOCLAIM, min-idle-time).",
    foundBy: ["simulator"],
    file: "engine/commands/stream/claims.js",
    right: "now - pending.deliveredAt < claim.minIdle",
    wrong: "now - pending.deliveredAt < 0",
  },
  {
    name: "acknowledged-comes-again",
    bug: "XACK counts an entry but leaves it pending.",
    rule: "An acknowledged entry is never delivered again (XACK).",
    foundBy: ["simulator"],
    file: "engine/commands/stream/deliveries.js",
    right: `pending.remove(stream);
    }
    x.work += count * stepsPerChange;`,
    wrong: `}
    x.work += count * stepsPerChange;`,
  },
  {
    name: "scripts-draw-for-themselves",
    bug: "A script's random numbers depend on how many read-only scripts this member has run.",
    rule: "A script that writes gets the same random numbers on all members (src/engine/state/state.ts).",
    foundBy: ["simulator"],
    file: "engine/state/state.js",
    right: "isWrite ? this.#scriptsRun++ : ++this.#readScriptsRun;",
    wrong: "++this.#readScriptsRun;",
  },
  {
    name: "scripts-not-in-snapshot",
    bug: "A member that has loaded a snapshot knows none of the scripts that were loaded before.",
    rule: "Scripts are replicated state, so no member forgets a loaded script (src/engine/state/scripts/scripts.ts).",
    foundBy: ["simulator"],
    file: "engine/state/state.js",
    right: "this.scripts.reload();",
    wrong: "",
  },
  {
    name: "restored-in-part",
    bug: "RESTORE truncates a sorted set after a thousand members.",
    rule: "A dumped value is restored completely (DUMP, RESTORE).",
    foundBy: ["simulator"],
    file: "engine/commands/dump/restored-value.js",
    right: "this.#sorted.set(this.#element.set(bytes, from, to), score);",
    wrong: `if (this.#sorted.count !== 1_000)
            this.#sorted.set(this.#element.set(bytes, from, to), score);`,
  },
  {
    name: "document-changed-in-part",
    bug: "A JSON write changes only the last of the values that its path selects.",
    rule: "A write changes all matches (docs/guides/json.md).",
    foundBy: ["simulator"],
    file: "engine/commands/json/update.js",
    right: "end = first;",
    wrong: "end = 0;",
  },
];
