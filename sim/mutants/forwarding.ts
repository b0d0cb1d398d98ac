import type { Mutant } from "./mutant.ts";

const exactlyOnce = {
  rule: "A forwarded command is executed once and in order, although its link is lost.",
  foundBy: ["simulator"],
} as const;

/** Bugs in the recovery from a lost link between shards. */
export const forwarding: readonly Mutant[] = [
  {
    name: "forwarded-write-applied-twice",
    bug: "The unanswered writes of a lost link are sent again without asking whether they were applied.",
    ...exactlyOnce,
    file: "shards/routing/lane.js",
    right: "session.id === 0",
    wrong: "true",
  },
  {
    name: "sealed-link-applies",
    bug: "A delayed write of a lost link is applied after its sender has sent it again.",
    ...exactlyOnce,
    file: "engine/commands/internal/link-sessions.js",
    right: `session.link = "sealed";`,
    wrong: "",
  },
  {
    name: "forwarded-read-not-stored",
    bug: "The reply to a read is not stored, although a later write keeps it from being repeated.",
    ...exactlyOnce,
    file: "shards/routing/lane.js",
    right: "isWrite || writes.overlaps(slot)",
    wrong: "isWrite",
  },
  {
    name: "shared-link-overtaken",
    bug: "A client's command uses its own link while an earlier one is outstanding on a shared link.",
    ...exactlyOnce,
    file: "shards/routing/forwarder.js",
    right: "share.withdraw()",
    wrong: "share.withdraw() ?? this.laneTo(shard)",
  },
  {
    name: "forwarded-xread-skips",
    bug: "An XREAD is sent again with the ID $, and misses the entries that were added meanwhile.",
    ...exactlyOnce,
    file: "shards/routing/lane.js",
    right: "this.oldest.continueAfter(ids);",
    wrong: "",
  },
];
