import { assert } from "../base/assert.ts";
import { reached } from "../base/reached.ts";
import type { Configuration, Member } from "./configuration.ts";
import type { LogIndex, NodeId, PlacedConfiguration, Snapshot } from "./types.ts";

/**
 * The configurations in the log: the last committed one and all later ones. The newest takes effect as soon
 * as its entry is appended (Raft thesis 4.1).
 *
 *     [ { index: 7, n1 n2 n3 } , { index: 19, n1 n2 n3 n4 } ]
 *            committed                  active; reverted if entry 19 is truncated
 *
 * Invariants: never empty; indexes ascend; at most the first is known to be committed.
 */
export class Membership {
  #history: PlacedConfiguration[];
  /** The voters of the active configuration. */
  #voters: readonly NodeId[] = [];
  #isVoterOfAny: ReadonlySet<NodeId> = new Set();

  constructor(snapshot: Snapshot, laterConfigurations: readonly PlacedConfiguration[]) {
    this.#history = [{ index: snapshot.index, configuration: snapshot.configuration }];
    for (const { index, configuration } of laterConfigurations) this.append(index, configuration);
    this.#refresh();
  }

  /** The active configuration: the latest one in the log. */
  get current(): Configuration {
    return this.#history.at(-1)!.configuration;
  }

  /** Log index of the active configuration. */
  get index(): LogIndex {
    return this.#history.at(-1)!.index;
  }

  get members(): readonly Member[] {
    return this.current.members;
  }

  get voters(): readonly NodeId[] {
    return this.#voters;
  }

  /** Whether no configuration is known: this node has lost its disk, or was never a member. */
  get isEmpty(): boolean {
    return this.members.length === 0;
  }

  isVoter(id: NodeId): boolean {
    return this.#voters.includes(id);
  }

  /** Whether `id` is the only voter. If so, every entry on its disk is committed. */
  isOnlyVoter(id: NodeId): boolean {
    return this.#voters.length === 1 && this.#voters[0] === id;
  }

  /**
   * Whether a member may campaign, which requires it to be a voter in any configuration that could be active.
   * This includes a voter whose log ends with its own uncommitted removal. If only its log has that entry, no
   * other member can be elected, and without a leader the removal could never be committed (Raft thesis
   * 4.2.2).
   */
  mayCampaign(id: NodeId): boolean {
    return this.#isVoterOfAny.has(id);
  }

  append(index: LogIndex, configuration: Configuration): void {
    assert(index > this.index, "configuration indexes must ascend");
    this.#history.push({ index, configuration });
    this.#refresh();
  }

  /** Drops the configurations at or after `index`, because their entries were truncated. */
  truncateFrom(index: LogIndex): void {
    if (this.index < index) return;
    reached("members-undone");
    assert(this.#history[0]!.index < index, "a committed configuration is never truncated");
    this.#history = this.#history.filter((placed) => placed.index < index);
    this.#refresh();
  }

  commitTo(index: LogIndex): void {
    if (this.#history.length === 1) return;
    const keep = this.#history.findLastIndex((placed) => placed.index <= index);
    if (keep <= 0) return;
    this.#history = this.#history.slice(keep);
    this.#refresh();
  }

  restore(snapshot: Snapshot): void {
    reached("members-of-snapshot");
    this.#history = [{ index: snapshot.index, configuration: snapshot.configuration }];
    this.#refresh();
  }

  #refresh(): void {
    this.#voters = votersOf(this.current);
    this.#isVoterOfAny = new Set(this.#history.flatMap(({ configuration }) => votersOf(configuration)));
  }
}

function votersOf(configuration: Configuration): NodeId[] {
  return configuration.members.filter(({ isVoter }) => isVoter).map(({ id }) => id);
}
