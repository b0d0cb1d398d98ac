import type { Mutant } from "./mutant.ts";

/** Bugs in the handling of `busy` messages, pauses and backpressure. */
export const liveness: readonly Mutant[] = [
  {
    name: "busy-leader-replaced",
    bug: "Followers ignore that their leader is busy, and elect another during every long command.",
    rule: "A busy message from the leader restarts the election timer.",
    foundBy: ["simulator", "paper"],
    file: "raft/raft.js",
    right: "isLeader && id === this.#leaderId",
    wrong: "false",
  },
  {
    name: "busy-follower-missed",
    bug: "A leader steps down while its followers execute a long command.",
    rule: "A busy follower counts toward the leader's quorum check.",
    foundBy: ["paper"],
    file: "raft/raft.js",
    right: "follower.lastContactAt = this.now;",
    wrong: "",
  },
  {
    name: "busy-in-any-term",
    bug: "A busy message counts whatever its term, so a member that replays its log keeps a leader in office.",
    rule: "Only a busy message from the current term counts.",
    foundBy: ["paper"],
    file: "raft/raft.js",
    right: "if (term !== this.#term)",
    wrong: "if (false)",
  },
  {
    name: "busy-former-leader-awaited",
    bug: "Followers keep waiting for a busy member that has stepped down in the same term.",
    rule: "Only a member that still leads can postpone an election.",
    foundBy: ["paper"],
    file: "raft/raft.js",
    right: "isLeader && id === this.#leaderId",
    wrong: "id === this.#leaderId",
  },
  {
    name: "busy-confirms-reads",
    bug: "A leader takes a busy message for a reply to its read round, although it may have been sent earlier.",
    rule: "A busy message acknowledges and confirms nothing.",
    foundBy: ["paper"],
    file: "raft/raft.js",
    right: "follower.lastContactAt = this.now;",
    wrong: "follower.lastContactAt = this.now; follower.round++;",
  },
  {
    name: "delayed-write-logs-in-a-loop",
    bug: "Each retry of a delayed write logs the disconnects of blocked clients, and that entry causes the next retry.",
    rule: "A delayed write adds nothing to the batch.",
    foundBy: ["simulator"],
    file: "replica/write/writes.js",
    right: "!this.#queue.accepts(wanted, signature)",
    wrong: "!this.#queue.accepts(wanted, signature) && !this.#waiting.departures.report()",
  },
];
