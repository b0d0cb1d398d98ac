import { type HeldClient, type HOLD, WaitList } from "../../replica/hold.ts";
import type { ShardParts, ShardTask } from "../parts.ts";

const notServed =
  "CLUSTERDOWN this shard has not been able to serve these slots for the whole write timeout: this was not applied, try again";

/** A member that knows no leader for longer than this is probably cut off, since an election is quicker. */
const leaderlessMsMax = 1_500;

/** Holds connections while this member may not serve their next command, and wakes them when that may have changed. */
export class Gate implements ShardTask {
  /** The number of freezes that this member has applied since it started. */
  freezes = 0;
  /** Until when this member refuses the commands of other members, in monotonic ms. See departure.ts. */
  departsUntilMs: number = Number.NEGATIVE_INFINITY;
  readonly #parts: ShardParts;
  readonly #held: WaitList;
  /** When the held connections were last released because the gate was open, in monotonic ms. */
  #openedMs: number = Number.NEGATIVE_INFINITY;
  #frozenTicket = 0;

  constructor(parts: ShardParts) {
    const { own } = parts;
    const { clock, settings } = parts.server;
    this.#parts = parts;
    this.#held = new WaitList(clock, "movingSlots", (sinceMs) =>
      clock.monotonicMs() - Math.max(sinceMs, this.#openedMs) > settings.writeTimeoutMs
        ? notServed
        : undefined,
    );
    own.state.listen(() => {
      const { split } = own.state.ownership;
      if (own.state.phase !== "frozen" || split!.ticket === this.#frozenTicket) return;
      this.#frozenTicket = split!.ticket;
      this.freezes++;
    });
  }

  /** Whether other shards should forward to another member, because this one departs, or is a follower that cannot serve. */
  get isUnfit(): boolean {
    const { own, server } = this.#parts;
    if (server.coarseMs < this.departsUntilMs) return true;
    const { availability, unavailability, stall } = server.replica;
    const isCutOff = own.state.isSharded && availability.leaderlessMs > leaderlessMsMax;
    return (isCutOff || (unavailability ?? stall) !== undefined) && !own.leads && own.info.members.length > 1;
  }

  /** Holds a connection's command. After the write timeout it returns an error instead. */
  hold(client: HeldClient): typeof HOLD | string {
    return this.#held.hold(client);
  }

  tick(): void {
    const { own, server } = this.#parts;
    if (this.#held.size === 0) return;
    const { phase, ownership } = own.state;
    const isOpen = own.isCurrent && phase !== "frozen" && !own.state.isArriving(ownership.last + 1);
    if (isOpen) this.#openedMs = server.clock.monotonicMs();
    this.#held.release();
  }
}
