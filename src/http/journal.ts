import { version } from "../base/version.ts";
import type { Availability } from "../replica/availability.ts";
import { type MemberInfo, type Topology, topologyOf } from "../server/cluster/topology.ts";
import type { ServerContext } from "../server/context.ts";
import type { ClusterEvent } from "./api.ts";
import { EventList } from "./event-list.ts";
import { type Refusals, refusalsOf, withCount } from "./refusals.ts";

/**
 * Records cluster events and their causes as seen by this node. It detects events by polling the state that
 * INFO and the metrics expose, and comparing it with the previous poll.
 */
export class Journal {
  readonly events: EventList;
  readonly #server: ServerContext;
  readonly #id: string;
  #topology: Topology | undefined;
  /** The most recent leader. It is kept while the cluster has no leader. */
  #leader: string | undefined;
  #diskProblem = "";
  #snapshotMs: number;
  #snapshotOk = true;
  #refusals: Refusals;

  constructor(server: ServerContext) {
    this.#server = server;
    this.#id = server.parts.nodeId;
    this.events = new EventList(server.clock);
    this.#snapshotMs = server.replica.persistence?.lastSaveMs ?? 0;
    this.#refusals = refusalsOf(server);
    this.#recordLocal("start", "node", "plain", `${this.#id} started (kvorum ${version})`);
  }

  /**
   * Checks for state changes. Must be called frequently, because an election takes only a fraction of a
   * second.
   */
  poll(): void {
    const [before, now] = [this.#topology, topologyOf(this.#server)];
    if (now !== undefined) {
      if (now.leader === undefined) this.#checkLeaderless(now);
      else this.#checkLeader(now, now.leader.id);
      if (before !== undefined) this.#checkMembers(before, now);
      this.#topology = now;
    }
    this.#checkDisk();
    this.#checkSnapshots();
  }

  /**
   * Records an event for connections, logins and commands rejected since the last call. Rejections with the
   * same reason share one event with a running count.
   */
  pollRejections(): void {
    const now = refusalsOf(this.#server);
    for (const [reason, { count, text }] of now) {
      const added = count - (this.#refusals.get(reason)?.count ?? 0);
      if (added <= 0) continue;
      const key = `${this.#id} ${reason}`;
      const sum = added + Number.parseInt(this.events.get(key)?.text ?? "0", 10);
      this.events.record({ key, kind: "refusal", grade: "bad", text: withCount(sum, text) });
    }
    this.#refusals = now;
  }

  #checkLeaderless({ term }: Topology): void {
    const { leaderlessMs } = this.#server.replica.availability;
    const key = `no leader ${term}`;
    // Most elections finish quickly and do not need a "no leader" event.
    if (leaderlessMs < leaderlessMsMin || this.events.get(key) !== undefined) return;
    const text = "No leader: writes wait until a majority of the voters can reach each other";
    this.events.record({ key, kind: "leader", grade: "bad", text });
  }

  #checkLeader({ term }: Topology, leader: string): void {
    const before = this.#leader;
    this.#leader = leader;
    if (before === leader && this.#topology?.term === term) return;
    let text = `${leader} is the leader`;
    if (before !== undefined && before !== leader)
      text += this.#server.replica.status?.isHandedOver
        ? `: ${before} transferred leadership`
        : `: the cluster lost contact with ${before}`;
    // The key contains only the term, so that all members report an election under the same key.
    this.events.record({ key: `term ${term}`, kind: "leader", grade: "good", text });
  }

  #checkMembers(before: Topology, now: Topology): void {
    const [old, current] = [byId(before), byId(now)];
    const leads = now.leader === now.self && before.leader === before.self;
    for (const [id, member] of current) {
      const was = old.get(id);
      if (was === undefined)
        this.#member(id, "good", `${id} joined the cluster${member.isVoter ? "" : " as a learner"}`);
      else if (was.isVoter !== member.isVoter)
        this.#member(
          id,
          "good",
          member.isVoter ? `${id} caught up and is now a voter` : `${id} is no longer a voter`,
        );
      // Only the leader knows the replication state of other members.
      if (leads && was !== undefined && was.link !== member.link) this.#checkLink(was, member);
    }
    for (const id of old.keys())
      if (!current.has(id)) this.#member(id, "plain", `${id} was removed from the cluster`);
  }

  #checkLink({ link: before }: MemberInfo, { id, link }: MemberInfo): void {
    if (link === "lost")
      this.#recordLocal(`link ${id}`, "member", "bad", `${id} is unreachable from the leader`);
    else if (link === "loading")
      this.#recordLocal(
        `link ${id}`,
        "member",
        "plain",
        `${id} is too far behind and is receiving a snapshot`,
      );
    else if (before !== "online")
      this.#recordLocal(`link ${id}`, "member", "good", `${id} is replicating again`);
  }

  /** Records a membership change. All members use the same event key and text for it. */
  #member(id: string, grade: ClusterEvent["grade"], text: string): void {
    const configIndex = this.#server.replica.status?.configurationIndex ?? 0;
    this.events.record({ key: `members ${id} ${configIndex}`, kind: "member", grade, text });
  }

  #checkDisk(): void {
    const text = textOf(this.#server.replica.availability);
    if (text === this.#diskProblem) return;
    this.#diskProblem = text;
    if (text === "") this.#recordLocal("trouble", "disk", "good", `${this.#id} accepts writes again`);
    else this.#recordLocal("trouble", "disk", "bad", `${this.#id}: ${text}`);
  }

  #checkSnapshots(): void {
    const { persistence } = this.#server.replica;
    if (persistence === undefined) return;
    const { lastSaveMs, lastSaveOk } = persistence;
    if (lastSaveMs > this.#snapshotMs && this.#snapshotMs > 0)
      this.#recordLocal("snapshot", "snapshot", "plain", `${this.#id} wrote a snapshot`);
    else if (!lastSaveOk && this.#snapshotOk)
      this.#recordLocal(
        "snapshot",
        "snapshot",
        "bad",
        `${this.#id} could not write a snapshot: see its log for the cause`,
      );
    this.#snapshotMs = lastSaveMs;
    this.#snapshotOk = lastSaveOk;
  }

  /** Records an event that only this node reports. */
  #recordLocal(what: string, kind: ClusterEvent["kind"], grade: ClusterEvent["grade"], text: string): void {
    const key = `${this.#id} ${what} ${this.#server.clock.wallMs()}`;
    this.events.record({ key, kind, grade, text });
  }
}

function byId({ members }: Topology): ReadonlyMap<string, MemberInfo> {
  return new Map(members.map((member) => [member.id, member]));
}

/**
 * Returns the disk problem (MISCONF) that causes writes to be rejected, or "" if there is none. Loading and
 * elections do not count.
 */
function textOf(availability: Availability): string {
  const text = availability.growthError ?? "";
  return text.startsWith("MISCONF ") ? text.slice("MISCONF ".length) : "";
}

const leaderlessMsMin = 1_500;
