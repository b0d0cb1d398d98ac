import { reached } from "../../base/reached.ts";
import { corruptionFile } from "../../log/directory/corruption-mark.ts";
import type { DataDirectory } from "../../log/directory/data-directory.ts";
import type { RepairRequest } from "../../peers/message.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Logger } from "../../platform/logger.ts";
import type { LogIndex } from "../../raft/types.ts";
import type { Member } from "../member.ts";
import type { Snapshotter } from "../snapshots/snapshotter.ts";

export interface RepairParts {
  readonly member: Member;
  readonly directory: DataDirectory;
  readonly snapshotter: Snapshotter;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Replaces a member's state with a snapshot from the leader when its hash differs from the majority's. The
 * member stops serving, writes a corruption marker file, transfers leadership if it is the leader, and
 * requests a snapshot. After loading it, the member removes the marker and serves again.
 *
 * Only the state is suspect. The member keeps its log and continues to vote and to acknowledge entries, so
 * the repair weakens no quorum. It can still win an election, which is necessary if it alone has the newest
 * entries. It then transfers leadership again.
 */
export class Repair {
  /** Whether this member's state is corrupt. If so, it is not served, saved or sent. */
  isNeeded = false;
  /** Number of repairs completed since startup. */
  count = 0;
  /** When the last repair ended, in monotonic ms. */
  endedMs: number = Number.NEGATIVE_INFINITY;
  readonly #parts: RepairParts;
  #requestedMs = Number.NEGATIVE_INFINITY;
  /** Settles when the last update of the corruption marker file has finished. */
  #marking: Promise<void> = Promise.resolve();
  /** The index of the last snapshot that this leader took for a repair. */
  #offeredIndex: LogIndex = -1;

  constructor(parts: RepairParts) {
    this.#parts = parts;
  }

  /** Continues a repair that a restart has interrupted. */
  resume(): void {
    const { directory, logger } = this.#parts;
    if (directory.corruptAt === undefined) return;
    logger.error(
      `state check: this member's data differed from the majority's at entry ${directory.corruptAt}: it does not serve until it has a snapshot from the leader; if no other member is left, delete ${corruptionFile} in the data directory to accept the data`,
    );
    this.#stopServing();
  }

  begin(index: LogIndex): void {
    this.#stopServing();
    void this.#mark(index);
  }

  /** During a repair, transfers leadership or requests a snapshot. Must be called periodically. */
  tick(): void {
    if (!this.isNeeded) return;
    const { member, directory, clock } = this.#parts;
    const { consensus } = member;
    const { leaderId: to } = consensus;
    if (consensus.leads) {
      const { bestSuccessor } = consensus.roster;
      if (consensus.successor === undefined && bestSuccessor !== undefined) consensus.transfer(bestSuccessor);
    } else if (
      to !== undefined &&
      !consensus.isLoadingSnapshot &&
      clock.monotonicMs() >= this.#requestedMs + retryMs
    ) {
      this.#requestedMs = clock.monotonicMs();
      consensus.send({
        type: "repairRequest",
        from: directory.identity.nodeId,
        to,
        index: member.appliedIndex,
      });
    }
  }

  /**
   * Handles a corrupt member's request by sending it a fresh snapshot. An older snapshot might have been
   * taken before this leader's own state was verified.
   */
  requested({ from, index }: RepairRequest): void {
    const { member, snapshotter, directory, clock } = this.#parts;
    const { consensus } = member;
    if (!consensus.leads || member.unavailability?.everything !== undefined || member.appliedIndex < index)
      return;
    const newestIndex = directory.snapshots.newest()?.index ?? -1;
    if (this.#offeredIndex >= index && newestIndex >= index) consensus.sendSnapshot(from);
    else if (!snapshotter.isSaving && clock.monotonicMs() >= snapshotter.failedMs + retryMs) {
      const { appliedIndex } = member;
      const send = (): void => {
        this.#offeredIndex = appliedIndex;
        consensus.sendSnapshot(from);
      };
      snapshotter.save(true).then(send, () => {});
    }
  }

  /**
   * Completes the repair. Must be called once the leader's snapshot is durable and loaded, before serving
   * resumes.
   */
  async finish(index: LogIndex): Promise<void> {
    if (!this.isNeeded) return;
    await this.#mark(undefined);
    this.isNeeded = false;
    reached("state-repaired");
    this.count++;
    this.endedMs = this.#parts.clock.monotonicMs();
    const { snapshotter } = this.#parts;
    snapshotter.refusal = undefined;
    snapshotter.lastSaveOk = true;
    this.#parts.logger.info(`state check: repaired from the leader's snapshot up to entry ${index}`);
  }

  /** Resolves when the pending update of the corruption marker file has finished. */
  settled(): Promise<void> {
    return this.#marking;
  }

  #stopServing(): void {
    const { member, snapshotter } = this.#parts;
    this.isNeeded = true;
    this.#offeredIndex = -1;
    snapshotter.refusal = "this member's data differs from the majority's: use another member";
    member.quarantine();
    member.consensus.stopSendingSnapshots();
  }

  #mark(index: LogIndex | undefined): Promise<void> {
    const { directory, logger } = this.#parts;
    this.#marking = this.#marking
      .then(() => directory.markCorrupt(index))
      .catch((error) =>
        logger.error(`state check: cannot update ${corruptionFile} (${String(error)}): check the disk`),
      );
    return this.#marking;
  }
}

/** Interval between snapshot requests. The leader ignores them while it is taking or sending one. */
const retryMs = 1000;
