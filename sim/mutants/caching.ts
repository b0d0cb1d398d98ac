import type { Mutant } from "./mutant.ts";

const rule = "A client-side cache equals the store once its keys no longer change.";

/** Bugs in CLIENT TRACKING, which sim/run/caching finds. */
export const caching: readonly Mutant[] = [
  {
    name: "null-invalidation-during-read",
    bug: "A flush sends a null invalidation to node-redis, which then ignores the invalidations of its outstanding reads.",
    rule,
    foundBy: ["simulator"],
    file: "pubsub/tracking.js",
    right: "if (tracker.acceptsNull)",
    wrong: "if (true)",
  },
  {
    name: "script-read-not-tracked",
    bug: "A key that a script reads after writing it is not tracked.",
    rule,
    foundBy: ["simulator"],
    file: "pubsub/tracking.js",
    right: "this.#track(reads[next].key, reads[next].tracker);",
    wrong: ";",
  },
  {
    name: "invalidation-lost-with-reply",
    bug: "An invalidation is written into the reply buffer after its command, and is dropped if an error replaces the reply.",
    rule,
    foundBy: ["simulator"],
    file: "server/connection/replies.js",
    right: "pushInvalidation(invalidation) {",
    wrong:
      "pushInvalidation(invalidation) { if (!this.observer.isReplying) return super.pushMessage(invalidation);",
  },
];
