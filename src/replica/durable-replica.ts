import { assert } from "../base/assert.ts";
import { Histogram } from "../base/histogram.ts";
import type { Peers } from "../peers/contract.ts";
import type { PeerStats } from "../peers/traffic.ts";
import type { Requirement } from "../protocol/command-observer.ts";
import type { NodeStatus } from "../raft/raw-node.ts";
import type { Availability } from "./availability.ts";
import type { Condition } from "./condition.ts";
import {
  type Administration,
  type Count,
  DONE,
  type PauseStats,
  type Persistence,
  type ReadLeaseStats,
  type ReadOptions,
  type Replica,
  type Request,
  type Stall,
  type Store,
  type Unavailability,
  type Verdict,
  type WaitingCommands,
} from "./contract.ts";
import type { Member } from "./member.ts";
import { notAvailable } from "./members/changes.ts";
import type { ReplicationStats } from "./stats.ts";

/**
 * The replication layer of a node with a data directory. The server already listens during recovery, before
 * the `Member` exists. Until `attach` is called, this object rejects commands with LOADING and reports no
 * Raft status.
 */
export class DurableReplica implements Replica {
  readonly store: Store;
  readonly availability: Availability;
  readonly persistence: Persistence;
  /** The member to which calls are delegated. Undefined during recovery. */
  member: Member | undefined = undefined;
  waiting: WaitingCommands = {
    has: () => false,
    argumentsOf: () => undefined,
    unblock: (_origin, _isError, ended) => ended(false),
    leave() {},
    dismiss() {},
  };
  writeTimes: Histogram = new Histogram();
  administration: Administration;
  readonly #condition: Condition;
  readonly #peers: Peers | undefined;

  /** `writeQuorum` is the configured number of voters that must hold a write; 0 means a majority. */
  constructor(
    store: Store,
    persistence: Persistence,
    condition: Condition,
    writeQuorum: number,
    peers: Peers | undefined,
  ) {
    this.#peers = peers;
    const reject = (): Promise<void> => Promise.reject(notAvailable());
    this.store = store;
    this.persistence = persistence;
    this.#condition = condition;
    this.availability = condition.availability;
    this.administration = {
      lags: new Map(),
      writeQuorum: Math.max(1, writeQuorum),
      changeMembers: reject,
      transferLeadership: reject,
    };
  }

  attach(member: Member): void {
    assert(this.member === undefined, "one member runs at a time");
    this.member = member;
    this.waiting = member.waiting;
    this.writeTimes = member.writeTimes;
    this.administration = member;
  }

  /** Rejects commands with LOADING again, until the next `attach`. */
  detach(): void {
    this.member = undefined;
  }

  submit(request: Request): Verdict {
    if (this.member !== undefined) return this.member.submit(request);
    request.origin.out.error(this.unavailability!.everything!);
    return DONE;
  }

  barrier(options: ReadOptions, done: (error: string) => void): void {
    if (this.member === undefined) done(this.unavailability!.everything!);
    else this.member.barrier(options, done);
  }

  afterPendingWrites(onEnd: (areApplied: boolean) => void): boolean {
    return this.member?.afterPendingWrites(onEnd) ?? false;
  }

  obstacleTo(requirement: Requirement): string | undefined {
    return this.member?.obstacleTo(requirement);
  }

  get unavailability(): Unavailability | undefined {
    return this.#condition.unavailability;
  }

  get stall(): Stall | undefined {
    return this.member?.stall;
  }

  get oldestWriteMs(): number | undefined {
    return this.member?.oldestWriteMs;
  }

  get isCatchingUp(): boolean {
    return this.member?.isCatchingUp ?? true;
  }

  get catchUpIndex(): number | undefined {
    return this.member?.catchUpIndex;
  }

  get timeMs(): number | undefined {
    return this.member?.timeMs;
  }

  get clockOffsetMs(): number | undefined {
    return this.member?.clockOffsetMs;
  }

  get committedAtMs(): number | undefined {
    return this.member?.committedAtMs;
  }

  get appliedIndex(): number | undefined {
    return this.member?.appliedIndex;
  }

  stallTimeout(sinceMs: number): string | undefined {
    return this.member?.stallTimeout(sinceMs);
  }

  get status(): NodeStatus | undefined {
    return this.member?.status;
  }

  get replication(): ReplicationStats | undefined {
    return this.member?.consensus.stats;
  }

  get peerStats(): PeerStats | undefined {
    return this.#peers?.stats?.();
  }

  get pauses(): PauseStats | undefined {
    return this.member?.pauses;
  }

  get readLease(): ReadLeaseStats | undefined {
    return this.member?.readLease;
  }

  get leads(): boolean {
    return this.member?.leads ?? false;
  }

  countHolders(onCount: (others: number) => void): Count {
    if (this.member !== undefined) return this.member.countHolders(onCount);
    onCount(0);
    return { end() {} };
  }

  async close(): Promise<void> {
    await this.member?.close();
  }
}
