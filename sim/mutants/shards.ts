import type { Mutant } from "./mutant.ts";

const inShards = { foundBy: ["simulator"], run: { shards: 4 } } as const;
const inOperations = { foundBy: ["simulator"], run: { operations: 6 } } as const;

/** Bugs in splits. docs/internals/sharding.md has the rules that they break. */
export const shards: readonly Mutant[] = [
  {
    name: "write-after-freeze",
    bug: "The parent serves the slots of a split until it releases them.",
    rule: "The parent applies no write to the moved slots after the entry at which the learners fork.",
    ...inShards,
    file: "engine/executor/slot-check.js",
    right: `shard.phase === "frozen" && max >= split.first ? slotsMoving : ""`,
    wrong: `""`,
  },
  {
    name: "stale-read-at-parent",
    bug: "Only writes are checked for their slots, so the parent answers reads from its old copy.",
    rule: "A shard checks its slots when it answers a read.",
    ...inShards,
    file: "engine/executor/executor.js",
    right: "if (this.state.shard.isActive && this.refusesSlots(command, args, db, out))",
    wrong:
      "if (this.state.shard.hasForeignKeys === false && this.state.shard.isActive && this.refusesSlots(command, args, db, out))",
  },
  {
    name: "session-id-reused",
    bug: "A new shard issues the session IDs of its parent.",
    rule: "A session ID modulo 256 is the number of the shard that issued it.",
    ...inShards,
    file: "engine/state/shard/shard-state.js",
    right: "revision - (revision % limits.shardsMax) + shard;",
    wrong: "revision - (revision % limits.shardsMax);",
  },
  {
    name: "adopt-without-release",
    bug: "A new shard adopts its slots although the parent has canceled the split.",
    rule: "A new shard serves its slots only after RELEASE is committed.",
    ...inShards,
    file: "shards/split-child.js",
    right: "if (isReleased === false)",
    wrong: "if (false)",
    also: { right: "if (isReleased !== true)", wrong: "if (false)" },
  },
  {
    name: "release-after-cancel",
    bug: "The parent reports every split that has ended as released.",
    rule: "Of RELEASE and CANCEL, only the first has an effect.",
    ...inShards,
    file: "engine/commands/shard/split.js",
    right: "return shard.locations.some((known) => known.ticket === ticket);",
    wrong: "return ticket <= shard.ownership.lastTicket;",
  },
  {
    name: "cancel-after-release",
    bug: "A CANCEL that was proposed before RELEASE was applied takes the slots back.",
    rule: "Of RELEASE and CANCEL, only the first has an effect.",
    ...inShards,
    file: "engine/commands/shard/split.js",
    right: "if (shard.locations.some((known) => known.ticket === ticket))",
    wrong: `const at = shard.locations.findIndex((known) => known.ticket === ticket);
    if (at >= 0)
        shard.update({ last: (shard.locations[at + 1]?.first ?? 16384) - 1, sweepAt: undefined });
    if (at >= 0)`,
  },
  {
    name: "parent-frames-accepted",
    bug: "After its fork, a founder accepts the messages that the parent's members send on open connections.",
    rule: "Frames name the sender's Raft group, and those of other groups are ignored.",
    ...inShards,
    file: "peers/network.js",
    right: "groupTag !== groupTagOf(this.#group)",
    wrong: "false",
  },
  {
    name: "sessions-lost-in-fork",
    bug: "A new shard keeps its parent's sessions, but not their replies.",
    rule: "Sessions and their replies are part of the copy.",
    ...inShards,
    file: "engine/commands/shard/split.js",
    right: "for (const { id } of longArguments.all())",
    wrong: `for (const session of state.sessions.all())
        session.replies.clear();
    for (const { id } of longArguments.all())`,
  },
  {
    name: "guest-reopened",
    bug: "A guest session that has ended is opened again, without the replies of its writes.",
    rule: "A shard opens no guest at or below the highest ID of its origin that has ended there.",
    ...inShards,
    file: "engine/state/shard/shard-state.js",
    right: " && id > (endedSessions?.[origin] ?? 0)",
    wrong: "",
  },
  {
    name: "fork-not-repeated",
    bug: "Recovery replays past the entry that names the node as a founder.",
    rule: "After a crash during a fork, recovery replays up to FREEZE and repeats the fork.",
    ...inShards,
    file: "replica/loader.js",
    right: "return fork !== undefined;",
    wrong: "fork = undefined; return false;",
  },
  {
    name: "parent-not-swept",
    bug: "The parent keeps its copies of the moved keys.",
    rule: "After a split, both shards delete the other's keys.",
    ...inShards,
    file: "engine/commands/shard/split.js",
    right: "last: split.first - 1, split: undefined, sweepAt: 0",
    wrong: "last: split.first - 1, split: undefined",
  },
  {
    name: "erase-before-cancel",
    bug: "The controller reports a split as canceled as soon as an operator asks for that.",
    rule: "The copies for a split are erased only after the parent has committed CANCEL.",
    ...inOperations,
    file: "shards/control/machines.js",
    right: "const { canceled } = this.#record.read();",
    wrong: `const { canceled: ended, operation } = this.#record.read();
        const canceled = operation?.ending ? [...ended, operation.ticket] : ended;`,
  },
  {
    name: "erase-after-crash",
    bug: "A supervisor takes a member that was killed for one that was removed.",
    rule: "A member is erased only after its shard has committed its removal.",
    ...inOperations,
    file: "supervisor/member-process.js",
    right: "code === removedExitCodes.erase",
    wrong: "(code ?? removedExitCodes.erase) === removedExitCodes.erase",
  },
  {
    name: "erasure-not-repeated",
    bug: "A supervisor forgets a member whose directory it has failed to erase.",
    rule: "An erasure is repeated until it succeeds.",
    ...inOperations,
    file: "supervisor/supervisor.js",
    right: "await this.#files.erase(shard);",
    wrong: "await this.#files.erase(shard).catch(() => {});",
  },
  {
    name: "late-learner-stays",
    bug: "The controller forgets a move once it is undone, although its new member may still join.",
    rule: "A canceled move leaves no learner.",
    ...inOperations,
    file: "shards/control/runner.js",
    right: "[...(state.undone ?? []), ...added]",
    wrong: "[]",
  },
];
