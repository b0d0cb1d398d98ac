import { decodeMemberMetadata } from "../../../src/peers/member-metadata.ts";
import type { Member } from "../../../src/replica/member.ts";
import { type Checker, type Violation, Violations } from "../../checkers/checker.ts";
import type { HostedNode } from "./hosted-node.ts";

/**
 * Invariant 37: a directory is erased only after its shard has committed the removal of its member, its split was canceled,
 * or another shard has adopted its slots. No member founds a second cluster.
 * The evidence is what the members have applied, not what they report.
 */
export class Directories implements Checker {
  readonly name = "directories";
  readonly #violations = new Violations(this.name);
  /** The newest applied membership of each Raft group, by the ticket of the split that created it. */
  readonly #memberships = new Map<number, Member["placed"]>();
  readonly #canceled = new Set<number>();
  readonly #merged = new Set<number | undefined>();
  readonly #seenIndexes = new WeakMap<Member, number>();
  #cluster: string | undefined;

  /** Must be called after each event of a node. */
  look(node: HostedNode): void {
    const { member } = node;
    if (member === undefined) return;
    const { ownership, locations } = member.store.shard;
    const { ticket, lastTicket, split } = ownership;
    this.#merged.add(ownership.lastMerged);
    const hasEnded = lastTicket !== ticket && lastTicket !== split?.ticket;
    if (hasEnded && locations.every((known) => known.ticket !== lastTicket)) this.#canceled.add(lastTicket);
    const { placed } = member;
    if (this.#seenIndexes.get(member) === placed.index) return;
    this.#seenIndexes.set(member, placed.index);
    const { clusterId, group = 0 } = node.identity!;
    this.#cluster ??= clusterId;
    if (clusterId !== this.#cluster) this.#violations.add(`${node.id} has founded another cluster.`);
    else if (placed.index > (this.#memberships.get(group)?.index ?? -1)) this.#memberships.set(group, placed);
  }

  /** Checks a directory whose files a supervisor is deleting. Returns why that is allowed. */
  erasing({
    id,
    identity,
    host,
    directory,
    shard,
  }: HostedNode): "canceled copy" | "merged member" | "removed member" | undefined {
    if (identity === undefined) return undefined;
    if (this.#merged.has(shard)) return "merged member";
    const { group = 0, joinedAt = 0, incarnation } = identity;
    const { index = -1, configuration } = this.#memberships.get(group) ?? {};
    const own = configuration?.members
      .map(({ about }) => decodeMemberMetadata(about))
      .find((about) => about?.incarnation === incarnation);
    if (this.#canceled.has(own?.split ?? group)) return "canceled copy";
    // The parent usually removes the learners of a canceled split before their supervisors erase them.
    const ticket = /"ticket": (\d+)/.exec(String(host.machine.disk.peek(`${directory}/split.json`)))?.[1];
    if (own === undefined && index >= joinedAt)
      return this.#canceled.has(Number(ticket)) ? "canceled copy" : "removed member";
    this.#violations.add(
      `${id} is erased although it is a member of Raft group ${group} as of index ${index}.`,
    );
    return undefined;
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
