import { reached } from "../base/reached.ts";
import type { Message } from "./message.ts";
import { tally } from "./quorum.ts";
import type { Raft, RoleState } from "./raft.ts";
import type { NodeId } from "./types.ts";

/**
 * The pre-candidate and candidate roles. A pre-candidate asks whether it would get votes (Raft thesis 9.6).
 * If a majority agrees, it becomes a candidate, which starts a new term and requests real votes (Raft paper
 * 5.2).
 */
export class Candidate implements RoleState {
  readonly name: "preCandidate" | "candidate";
  readonly #raft: Raft;
  /**
   * Maps each voter that has replied to whether it granted its vote. A late reply to an earlier attempt in
   * the same term also counts.
   */
  readonly #votes: Map<NodeId, boolean> = new Map();

  constructor(raft: Raft, name: "preCandidate" | "candidate") {
    this.#raft = raft;
    this.name = name;
  }

  askForPreVotes(): void {
    const { id, term, log } = this.#raft;
    for (const to of this.#others) this.#raft.send({ type: "preVote", from: id, to, term, last: log.last });
    this.#count(id, true);
  }

  /**
   * Requests votes once the new term and the member's vote for itself are durable. Otherwise it could crash
   * and campaign again in the same term, with a different log but the votes granted for this one.
   */
  askForVotes(isTransfer: boolean): void {
    const { id, term, log } = this.#raft;
    for (const to of this.#others)
      this.#raft.sendWhenDurable({ type: "requestVote", from: id, to, term, last: log.last, isTransfer });
    this.#raft.sendWhenDurable({ type: "voteReply", from: id, to: id, term, isGranted: true });
  }

  step(message: Message): void {
    switch (message.type) {
      case "preVoteReply":
        if (this.name === "preCandidate" && message.forTerm === this.#raft.term + 1)
          this.#count(message.from, message.isGranted);
        break;
      case "voteReply":
        if (this.name === "candidate") this.#count(message.from, message.isGranted);
        break;
      // The term has a leader: another member was elected, or the leader that seemed lost is back.
      case "appendEntries":
      case "heartbeat":
      case "installSnapshot":
      case "timeoutNow":
        reached("candidate-finds-leader");
        this.#raft.becomeFollower(this.#raft.term);
        this.#raft.step(message);
    }
  }

  tick(elapsed: number): void {
    if (!this.#raft.timer.tick(elapsed)) return;
    if (this.name === "candidate") reached("election-split");
    this.#raft.timedOut();
  }

  flush(): void {}

  stabilized(): void {}

  leave(): void {}

  get #others(): NodeId[] {
    return this.#raft.log.membership.voters.filter((id) => id !== this.#raft.id);
  }

  #count(voter: NodeId, isGranted: boolean): void {
    this.#votes.set(voter, isGranted);
    const result = tally(this.#raft.log.membership.voters, this.#votes);
    if (result === "lost") {
      reached(this.name === "candidate" ? "election-lost" : "pre-vote-lost");
      this.#raft.becomeFollower(this.#raft.term);
    } else if (result === "won") this.#won();
  }

  #won(): void {
    if (this.name === "preCandidate") this.#raft.becomeCandidate({ isTransfer: false });
    else this.#raft.becomeLeader();
  }
}
