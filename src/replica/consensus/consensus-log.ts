import { limits } from "../../base/limits.ts";
import type { Logger } from "../../platform/logger.ts";
import type { Message } from "../../raft/message.ts";
import { messageText } from "../../raft/message-text.ts";
import type { Status } from "../../raft/ready.ts";
import type { NodeId, Term } from "../../raft/types.ts";

/** Writes log lines about consensus: changes of leader and, at debug level, the messages between members. */
export class ConsensusLog {
  readonly #logger: Logger;
  /** The leader that was logged last. */
  #loggedLeader: NodeId | undefined;
  #wasMissingEntries = false;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Logs a Raft message at debug level, except the frequent types that every read or write causes. */
  message(arrow: "→" | "←", other: NodeId, message: Message): void {
    if (this.#logger.isDebugging !== true || frequentMessageTypes.has(message.type)) return;
    this.#logger.debug(`${arrow} ${other} ${messageText(message)}`);
  }

  /** Logs when this member finds that it has lost acknowledged entries, and when it has them again. */
  missingEntries(isMissing: boolean): void {
    if (isMissing === this.#wasMissingEntries) return;
    this.#wasMissingEntries = isMissing;
    if (isMissing) this.#logger.error(missingEntriesText);
    else this.#logger.info("the lost log entries have been received from the leader");
  }

  /** Logs that the event loop was blocked, if it was for long enough that clients noticed. */
  blocked(ms: number): void {
    if (ms < limits.loggedPauseMs) return;
    this.#logger.info(
      `this node was blocked for ${(ms / 1000).toFixed(1)} s, by a long command (see SLOWLOG GET) or a lack of CPU time`,
    );
  }

  /** Logs each leader change once. Elections without a winner are logged at debug level. */
  status({ role, leaderId }: Status, term: Term): void {
    const logger = this.#logger;
    if (leaderId === undefined && this.#loggedLeader === undefined)
      logger.debug(`${role === "follower" ? "knows no leader" : electionTexts[role]} in term ${term}`);
    else if (leaderId === undefined) logger.info(`lost the leader (term ${term})`);
    else logger.info(`${role === "leader" ? "leads" : `follows ${leaderId}`} in term ${term}`);
    this.#loggedLeader = leaderId;
  }
}

const missingEntriesText =
  'this member has lost log entries that it had acknowledged and cannot be elected until a leader has sent them again: check that its disk honors fsync; if all remaining voters are running and none is elected, stop them, run "kvorum recover" on the one with the most complete log, and join the others with empty directories';

const frequentMessageTypes: ReadonlySet<Message["type"]> = new Set([
  "appendEntries",
  "appendReply",
  "readIndex",
  "readIndexReply",
  "commitOffer",
  "leaseRequest",
  "leaseReply",
]);

const electionTexts = {
  leader: "leads",
  candidate: "asks for votes",
  preCandidate: "asks whether it would get votes",
} as const;
