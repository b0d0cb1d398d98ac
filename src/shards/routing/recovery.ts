import { sleep } from "../../platform/clock.ts";
import { ownerOf, type ShardInfo } from "../../protocol/shard-map.ts";
import type { ShardParts } from "../parts.ts";
import type { Job, Part } from "./jobs/job.ts";
import type { ShardLink } from "./link.ts";
import { encodeAll, linkCommand, slotsRequest } from "./link-protocol.ts";
import type { Links } from "./links.ts";
import { bodyOf, elementsOf, errorOf, isError, numberOf } from "./reply-frames.ts";
import { SlotCounts } from "./slot-counts.ts";

/** A part in a lane. */
export interface Entry {
  readonly job: Job;
  readonly part: Part;
  /** Its number in the link's session; 0 if it has none. */
  sequence: number;
  isAnswered: boolean;
}

/** What is known about the numbered commands of a lost link. */
export interface Outcomes {
  /** The executed commands by number, with their replies if those were stored. The others never will be executed. */
  readonly executed: ReadonlyMap<number, Buffer | undefined>;
  /** A slot up to which they have covered the shard. */
  readonly last: number;
}

/** The time between two attempts to seal a session. */
const retryMs = 25;

/** Finds out what has become of the commands that a lost link has left unanswered. */
export class Recovery {
  readonly #parts: ShardParts;
  readonly #links: Links;
  readonly #shard: ShardInfo;
  readonly #numbered: readonly Entry[];

  constructor(parts: ShardParts, links: Links, shard: ShardInfo, numbered: readonly Entry[]) {
    this.#parts = parts;
    this.#links = links;
    this.#shard = shard;
    this.#numbered = numbered;
  }

  /** Seals the link's session at any member. Resolves with undefined if that fails within the write timeout. */
  async seal(id: number): Promise<Outcomes | undefined> {
    const { directory, server } = this.#parts;
    const { clock } = server;
    const { job } = this.#numbered[0]!;
    const startMs = job.mayBlock ? clock.monotonicMs() : job.startMs;
    const deadlineMs = this.#links.deadlineOf(startMs);
    const request = encodeAll([linkCommand, "seal", id, ...this.#numbered.map(({ sequence }) => sequence)]);
    for (; clock.monotonicMs() < deadlineMs; await sleep(clock, retryMs)) {
      // A merge moves a shard's sessions together with its slots, so ask the current owner of the slots.
      const { shard } = ownerOf(directory.map, this.#shard.first)!;
      const [reply, slots] = await new Promise<Buffer[]>((resolve) =>
        this.#links.lease(shard, startMs, (link) =>
          link === undefined ? resolve([]) : this.#ask(link, request, deadlineMs, resolve),
        ),
      );
      if (reply === undefined) void directory.refresh(shard);
      else return isError(reply) ? undefined : this.#outcomesOf(reply, slots!);
    }
    return undefined;
  }

  /** Passes no replies to `done` if another member should be asked. */
  #ask(link: ShardLink, request: Buffer, deadlineMs: number, done: (replies: Buffer[]) => void): void {
    const { clock } = this.#parts.server;
    const replies: Buffer[] = [];
    const timer = clock.after(Math.max(0, deadlineMs - clock.monotonicMs()), () => link.destroy());
    const finish = (isFinal: boolean): void => {
      timer.cancel();
      if (!isFinal) link.target.avoid();
      if (link.isOpen) this.#links.release(link);
      done(isFinal ? replies : []);
    };
    link.user = {
      reply(reply) {
        if (replies.push(reply) === 2)
          finish(!isError(replies[0]!) || errorOf(replies[0]!).startsWith("NOSESSION "));
      },
      wantsMore: () => true,
      broken: () => finish(false),
      canMove: true,
    };
    // The client's write quorum applies to this entry, and thereby to the earlier ones.
    link.actAs(this.#numbered[0]!.job.settings);
    link.send(request);
    link.send(slotsRequest);
  }

  #outcomesOf(reply: Buffer, slots: Buffer): Outcomes {
    const executed = new Map<number, Buffer | undefined>();
    for (const [at, outcome] of elementsOf(reply).entries()) {
      const stored = bodyOf(outcome).subarray(0, -2);
      if (numberOf(outcome) >= 0)
        executed.set(this.#numbered[at]!.sequence, stored.length > 0 ? stored : undefined);
    }
    return { executed, last: Math.min(this.#shard.last, numberOf(slots)) };
  }
}

/**
 * Gives the unanswered commands of a lost link their replies or errors, and returns those that must be sent again.
 * None is if a later write of its client on its slot may have been applied. `knowsPositions` says whether the receiver would have
 * reported the IDs of a blocked XREAD.
 */
export function settleLost(
  sent: readonly Entry[],
  outcomes: Outcomes | undefined,
  knowsPositions: boolean,
): Set<Entry> {
  const repeated = new Set<Entry>();
  const writesByClient = new Map<Job["share"], SlotCounts>();
  for (const entry of sent.toReversed()) {
    const { job, part, sequence } = entry;
    const laterWrites = writesByClient.get(job.share) ?? new SlotCounts();
    writesByClient.set(job.share, laterWrites);
    const isExecuted = sequence > 0 ? outcomes?.executed.has(sequence) : undefined;
    const reply = outcomes?.executed.get(sequence);
    const mayBeApplied = job.isWrite && isExecuted !== false;
    const isSafe = job.isWrite
      ? !(mayBeApplied && job.canBeNumbered)
      : knowsPositions || !job.startsAtArrival;
    if (reply !== undefined) job.take(part, reply, outcomes!.last);
    else if (isSafe && !laterWrites.overlaps(job.slot)) {
      job.isInDoubt ||= mayBeApplied;
      repeated.add(entry);
    } else job.fail(errorOfLost(entry, isExecuted));
    if (mayBeApplied) laterWrites.add(job.slot);
  }
  return repeated;
}

function errorOfLost({ job, part }: Entry, isExecuted: boolean | undefined): string {
  const lost = `the connection to shard ${part.shard} was lost`;
  if (!job.isWrite) return `CLUSTERDOWN ${lost}: nothing was read, try again`;
  if (isExecuted === false) return `CLUSTERDOWN ${lost}: this was not applied, try again`;
  const outcome = isExecuted
    ? "was executed, but its reply was too large to store"
    : "may or may not be applied";
  return `UNKNOWN_OUTCOME ${lost}: the write ${outcome}`;
}
