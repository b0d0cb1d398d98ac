import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { Assignments, Join, MachineReport, MemberReport } from "../../peers/actions/machines.ts";
import type { MoveRequest } from "../../peers/actions/operations.ts";
import { poll } from "../../platform/retry.ts";
import { homeShard, type ShardMember } from "../../protocol/shard-map.ts";
import type { ShardParts } from "../parts.ts";
import { isErasable } from "./merge.ts";
import { hasMember, votersMin, votersOf } from "./placement.ts";
import { memberIdOf } from "./reports.ts";
import { type ControlRecord, runningOf, type Vacated } from "./state.ts";

const pollMs = 50;

/**
 * The machines whose supervisors report to this leader. This is not replicated: they report to a new leader at
 * once. A reply is held until the machine has something to do, so that an idle cluster exchanges few of them.
 */
export class Machines {
  readonly #parts: ShardParts;
  readonly #record: ControlRecord;
  readonly #reports = new Map<
    string,
    { readonly report: MachineReport; readonly atMs: number; readonly seeds: readonly string[] | undefined }
  >();
  /** Callbacks that make the held reports check their assignments again. */
  readonly #held = new Set<() => void>();
  #refusal: string | undefined;
  #hasChanged = false;
  #isOpen = true;

  constructor(parts: ShardParts, record: ControlRecord) {
    this.#parts = parts;
    this.#record = record;
    parts.own.state.listen(() => {
      this.#hasChanged = true;
    });
    parts.directory.onChange(() => this.#wake());
  }

  /** Makes the held reports check their assignments, if the shard's state has changed. */
  tick(): void {
    if (this.#hasChanged) this.#wake();
    this.#hasChanged = false;
  }

  get isEmpty(): boolean {
    return this.#reports.size === 0;
  }

  /** The IDs of the machines that are up and not retired, sorted. */
  get available(): string[] {
    const { retired } = this;
    return [...this.#reports.keys()].filter((id) => this.get(id) && !retired.includes(id)).sort();
  }

  /** The IDs of the drained machines, except those that have since joined shard 0 on their own. */
  get retired(): string[] {
    return this.#record.read().retired?.filter((id) => !hasMember(this.#parts.own.info, id)) ?? [];
  }

  get vacated(): readonly Vacated[] {
    return this.#record.read().vacated ?? [];
  }

  get standbys(): readonly string[] {
    const { info } = this.#parts.own;
    return (
      this.#record.read().standbys?.filter((id) => hasMember(info, id) && !votersOf(info).includes(id)) ?? []
    );
  }

  /** Makes a machine's loss of shard 0 permanent. Resolves with whether a rebalance has removed its member already. */
  async release(id: string): Promise<boolean> {
    const state = this.#record.read();
    if (!this.#isVacated(id)) return this.retired.includes(id);
    await this.#record.update(state, { vacated: this.vacated.filter((one) => one.id !== id) });
    return !hasMember(this.#parts.own.info, id);
  }

  /** Resolves with the machines that send a new report in time. One that has just stopped still counts as up. */
  async confirmRunning(ids: readonly string[], timeoutMs: number): Promise<string[]> {
    // Replacing an entry ends the wait of its held report.
    const entries = ids.filter((id) => this.get(id)).map((id) => ({ ...this.#reports.get(id)! }));
    for (const entry of entries) this.#reports.set(entry.report.id, entry);
    this.#wake();
    const isRenewed = (entry: (typeof entries)[number]): boolean =>
      this.#reports.get(entry.report.id) !== entry;
    const options = { timeoutMs, backoff: { minMs: pollMs } };
    await poll(this.#parts.server.clock, options, () => entries.every(isRenewed) || undefined);
    return entries.filter(isRenewed).map(({ report }) => report.id);
  }

  /** The number of voters that each shard should have at least. It is inferred until an operation has stored it. */
  get intendedVoters(): number {
    const founders = [...this.#reports.values()].map(({ report }) =>
      Math.min(votersMin, report.founders ?? 0),
    );
    return (
      this.#record.read().voters ??
      Math.max(...founders, ...this.#parts.directory.map.map((info) => votersOf(info).length))
    );
  }

  /** Returns the last report of a machine; undefined if it is not up. */
  get(id: string): MachineReport | undefined {
    const known = this.#reports.get(id);
    const nowMs = this.#parts.server.clock.monotonicMs();
    return known !== undefined && nowMs - known.atMs < limits.machineSilenceMsMax ? known.report : undefined;
  }

  memberOn(machine: string, shard: number): MemberReport | undefined {
    return this.get(machine)?.members.find((member) => member.shard === shard);
  }

  /** Whether a machine is up, and its supervisor has only the address of its own member of shard 0. */
  knowsOnlyItself(id: string): boolean {
    const seeds = this.get(id) && this.#reports.get(id)!.seeds;
    const others = this.#parts.own.info.members.filter((member) => member.id !== id);
    return seeds?.length === 1 && !others.some(({ peer }) => peer === seeds[0]);
  }

  /** Executes the action "report". `known` is the last reply that the supervisor has acted on. */
  async receive(report: MachineReport, known: unknown): Promise<Assignments> {
    const { clock } = this.#parts.server;
    if (!this.#record.isSynced) await this.#record.sync();
    const other = this.get(report.id);
    if (other !== undefined && other.peer !== report.peer)
      throw new KvorumError(
        "ERR",
        `${report.id} is running at ${other.peer}: give this machine another --id`,
      );
    const seeds = (known as Assignments | undefined)?.seeds ?? this.#reports.get(report.id)?.seeds;
    const entry = { report, atMs: clock.monotonicMs(), seeds };
    this.#reports.set(report.id, entry);
    for (;;) {
      const assignments = await this.#assignmentsOf(report);
      const restMs = entry.atMs + limits.machineReportHeldMs - clock.monotonicMs();
      const isCurrent = this.#isOpen && this.#reports.get(report.id) === entry;
      if (!isCurrent || restMs <= 0 || JSON.stringify(assignments) !== JSON.stringify(known))
        return assignments;
      await this.#nextChange(restMs);
    }
  }

  /** Tells the supervisors why no shard is added for the `shards` setting; undefined withdraws the reason. */
  setRefusal(refusal: string | undefined): void {
    if (refusal === this.#refusal) return;
    this.#refusal = refusal;
    this.#wake();
  }

  /** Forgets all machines and answers their reports, so that they look for the new leader. */
  clear(): void {
    this.#reports.clear();
    this.#refusal = undefined;
    this.#wake();
  }

  close(): void {
    this.#isOpen = false;
    this.clear();
  }

  #wake(): void {
    for (const wake of this.#held) wake();
  }

  #nextChange(timeoutMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel();
        this.#held.delete(wake);
        resolve();
      };
      const timer = this.#parts.server.clock.after(timeoutMs, wake);
      this.#held.add(wake);
    });
  }

  async #assignmentsOf(report: MachineReport): Promise<Assignments> {
    const { directory, network, own } = this.#parts;
    const hasJoined = (shard: number): boolean =>
      report.members.some((member) => member.shard === shard && member.state !== "joining");
    const lost = directory.map.filter((info) => !hasJoined(info.shard) && hasMember(info, report.id));
    const replies = await Promise.all(
      lost.map(({ shard }) => directory.ask(shard, "members").catch(() => undefined)),
    );
    const rejoins = lost.map(({ shard }, at) => this.#rejoinOf(shard, replies[at]?.members ?? [], report.id));
    const removed = await this.#removedOf(report);
    const planned = this.#plannedJoinOf(report.id);
    const isVacated = this.#isVacated(report.id);
    const others = own.info.members.filter(({ id, isVoter }) => isVoter && id !== report.id);
    const { canceled } = this.#record.read();
    return {
      cluster: network.self.cluster,
      seeds: own.info.members.map(({ peer }) => peer).sort(),
      joins: [planned, ...rejoins.filter((join) => join?.shard !== planned?.shard)].flatMap(
        (join) => join ?? [],
      ),
      isPartial: replies.includes(undefined) || undefined,
      canceled: canceled.filter((ticket) => report.members.some(({ split }) => split === ticket)),
      removed,
      isRetiring: this.#isRetiring(report.id) || isVacated,
      relayTo: isVacated ? others.map(({ client, peer }) => ({ client, peer })) : undefined,
      merged: this.#mergedShardsIn(report),
      merging: this.#merging,
      refusal: this.#refusal,
    };
  }

  #isVacated(machine: string): boolean {
    return this.vacated.some(({ id }) => id === machine);
  }

  #isRetiring(machine: string): boolean {
    const operation = runningOf(this.#record.read());
    const drained = operation?.kind === "rebalance" ? operation.drained : [];
    return drained.includes(machine) || this.retired.includes(machine);
  }

  /**
   * Returns the directories of removed members that a machine must erase because they were moved, or it is to join their
   * shard again. Such a member cannot learn of its removal if all its peers have moved, and keeps its data in shard 0.
   */
  async #removedOf({ id, members }: MachineReport): Promise<string[]> {
    const { directory } = this.#parts;
    const [isRetiring, planned] = [this.#isRetiring(id), this.#plannedJoinOf(id)];
    const removed = members.map(async ({ shard, split, incarnation }) => {
      const isMoved = isRetiring || (shard === homeShard && this.#isVacated(id));
      if (incarnation === undefined || split !== undefined || !(isMoved || planned?.shard === shard))
        return [];
      if (!directory.map.some((info) => info.shard === shard && !hasMember(info, id))) return [];
      // With `undo`, the leader changes nothing, and replies "moved" only if the removal is committed.
      const request: MoveRequest = { add: undefined, remove: memberIdOf(id, shard), undo: true };
      const reply = await directory.ask(shard, "move-member", request).catch(() => undefined);
      return reply?.phase === "moved" ? [incarnation] : [];
    });
    return (await Promise.all(removed)).flat();
  }

  get #merging(): Assignments["merging"] {
    const operation = runningOf(this.#record.read());
    return operation?.kind === "merge" ? { shard: operation.shard, into: operation.into } : undefined;
  }

  #mergedShardsIn({ members }: MachineReport): number[] {
    const [{ merged }, state] = [this.#parts.own.state.ownership, this.#record.read()];
    return members.map(({ shard }) => shard).filter((shard) => isErasable(shard, merged, state));
  }

  /** Returns the member that the running operation adds to a machine, if any. */
  #plannedJoinOf(machine: string): Join | undefined {
    const operation = runningOf(this.#record.read());
    if (operation === undefined || operation.ending !== undefined || operation.kind === "merge")
      return undefined;
    if (operation.kind === "rebalance") {
      const { move } = operation;
      if (move?.to !== machine) return undefined;
      const { shard } = move;
      return this.#joinAt(shard, { shard, ...(shard === homeShard && { isProvisional: true }) });
    }
    const { parent, shard, ticket, machines } = operation;
    const exists = this.#parts.directory.map.some((info) => info.shard === shard);
    return machines.includes(machine) && !exists ? this.#joinAt(parent, { shard, split: ticket }) : undefined;
  }

  #joinAt(shard: number, join: Omit<Join, "peer" | "wantsVote">): Join | undefined {
    const members = this.#parts.directory.map.find((info) => info.shard === shard)?.members;
    return members?.[0] && { ...join, peer: members[0].peer, wantsVote: false };
  }

  /**
   * Returns how a member that has lost its data directory joins again. `members` must come from the shard's
   * leader, because the map may still list one that was removed.
   */
  #rejoinOf(shard: number, members: readonly ShardMember[], machine: string): Join | undefined {
    const member = members.find(({ id }) => id === memberIdOf(machine, shard));
    const leader = members[0];
    if (member === undefined || member === leader) return undefined;
    const isUndone = this.#record.read().undone?.some((move) => move.shard === shard && move.to === machine);
    if (isUndone && !member.isVoter) return undefined;
    // Only shard 0 has read replicas. A learner of another shard was on its way to becoming a voter.
    return { shard, peer: leader!.peer, wantsVote: member.isVoter || shard !== homeShard };
  }
}
