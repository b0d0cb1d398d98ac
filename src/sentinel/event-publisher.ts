import { formatAddress } from "../base/address.ts";
import type { Clock } from "../platform/clock.ts";
import type { PubSubHub } from "../pubsub/hub.ts";
import { type ClusterSample, eventsBetween, type SentinelEvent } from "./events.ts";
import type { Leadership } from "./leadership.ts";

export interface EventPublisherParts {
  /** The name by which clients ask for the master. */
  readonly name: string;
  readonly clock: Clock;
  readonly hub: PubSubHub;
  readonly leadership: Pick<Leadership, "find">;
}

/**
 * Publishes the events between samples of the cluster.
 *
 * ioredis with `failoverDetector` gives up permanently if +switch-master arrives while it looks up the master,
 * which it does whenever the leader fails or steps down. That event and all later ones are therefore held until
 * the leader is stable and confirmed, and are not sent to clients that subscribed in the meantime.
 */
export class EventPublisher {
  readonly #parts: EventPublisherParts;
  /** The unpublished events, each with the monotonic time at which it occurred, in ms. */
  readonly #held: { readonly event: SentinelEvent; readonly atMs: number }[] = [];
  #lastSample: ClusterSample | undefined;
  /** The monotonic time at which the leader last changed or was lost, in ms. */
  #leaderChangedMs = 0;
  #isConfirming = false;

  constructor(parts: EventPublisherParts) {
    this.#parts = parts;
  }

  get lastSample(): ClusterSample | undefined {
    return this.#lastSample;
  }

  /** Records a new sample, and publishes the events that are due. */
  update(sample: ClusterSample): void {
    const before = this.#lastSample ?? sample;
    this.#lastSample = sample;
    const atMs = this.#parts.clock.monotonicMs();
    if (leaderOf(sample) !== leaderOf(before)) this.#leaderChangedMs = atMs;
    for (const event of eventsBetween(this.#parts.name, before, sample)) this.#held.push({ event, atMs });
    const hasSwitch = this.#held.some(({ event: [channel] }) => channel === "+switch-master");
    if (!hasSwitch || this.#held.length > heldEventsMax) this.#publish();
    else if (this.#isLeaderStable) void this.#publishOnceConfirmed();
  }

  get #isLeaderStable(): boolean {
    const stableMs = this.#parts.clock.monotonicMs() - this.#leaderChangedMs;
    return this.#lastSample?.leader !== undefined && stableMs >= publishDelayMs;
  }

  /** Asks a majority first, because the next failover may have begun without this member's knowledge. */
  async #publishOnceConfirmed(): Promise<void> {
    if (this.#isConfirming) return;
    this.#isConfirming = true;
    const leader = await this.#parts.leadership.find();
    this.#isConfirming = false;
    if (leader === undefined || !this.#isLeaderStable) return;
    if (formatAddress(leader.client) === leaderOf(this.#lastSample!)) this.#publish();
  }

  #publish(): void {
    for (const { event, atMs } of this.#held.splice(0))
      this.#parts.hub.publishDelayed(Buffer.from(event[0]), Buffer.from(event[1]), atMs);
  }
}

function leaderOf({ leader }: ClusterSample): string | undefined {
  return leader && formatAddress(leader);
}

/** How long the leader must be stable before +switch-master is published, so that clients find it first. */
const publishDelayMs = 1_000;
/** Bounds the memory used while leaders keep changing. A failover causes about ten events. */
const heldEventsMax = 1_000;
