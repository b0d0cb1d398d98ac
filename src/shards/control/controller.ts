import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { RebalanceRequest } from "../../peers/actions/operations.ts";
import type { ReplyOf, RequestOf } from "../../peers/actions/table.ts";
import { poll } from "../../platform/retry.ts";
import { homeShard, type ShardInfo } from "../../protocol/shard-map.ts";
import { refusalOf } from "../../protocol/split-report.ts";
import type { PartialReplica, VoterShortage } from "../../server/shards.ts";
import { checkMergeMemory, checkMoveMemory, splitOverrun } from "../checks/memory.ts";
import { admitSplit, isInitialSplit, type ProposedSplit, reportOn } from "../checks/split.ts";
import type { ShardParts } from "../parts.ts";
import { LeaderSpread } from "./leader-spread.ts";
import { Machines } from "./machines.ts";
import { checkMerge, requestedPair } from "./merge.ts";
import {
  type Cut,
  growthCut,
  hasMember,
  machinesForSplit,
  nextShardNumber,
  requestedCut,
  votersOf,
} from "./placement.ts";
import { checkErased, planRebalance } from "./rebalance-plan.ts";
import { partialReplicas, replicaMachines } from "./replicas.ts";
import { OperationRunner } from "./runner.ts";
import {
  ControlRecord,
  type ControlState,
  type Operation,
  type RebalanceOperation,
  runningOf,
} from "./state.ts";
import { monotonicStatus } from "./status.ts";

/** The time in which the supervisors find a new leader. Until then, a missing machine may be up. */
const discoveryMs = 2_000;
const pollMs = 50;
/** The delay before the `shards` setting causes another split, after one was refused or has failed. */
const growthRetryMs = 30_000;
/** Each failed split uses up tickets, so the delay doubles after each failure, up to this value. */
const growthRetryMsMax = 3_600_000;

/**
 * Starts and executes splits, merges and rebalances, one at a time. It acts only on the leader of shard 0, and is idle
 * until a supervisor reports or an operator asks.
 */
export class Controller {
  readonly canWait = true;
  readonly #parts: ShardParts;
  readonly #record: ControlRecord;
  readonly #machines: Machines;
  readonly #runner: OperationRunner;
  readonly #leaders: LeaderSpread;
  /** When this leader got its first report or request; undefined while it is idle. */
  #activeMs: number | undefined;
  #isStepping = false;
  /** When the `shards` setting may cause the next split. */
  #growthMs = 0;
  /** The delay after the next failed split. */
  #failureDelayMs = growthRetryMs;

  constructor(parts: ShardParts) {
    this.#parts = parts;
    this.#record = new ControlRecord(parts);
    this.#machines = new Machines(parts, this.#record);
    this.#runner = new OperationRunner(parts, this.#record, this.#machines);
    this.#leaders = new LeaderSpread(parts, this.#machines);
    const { requests } = parts;
    requests.onLeaderAction("report", ({ report, known }) => {
      this.#activate();
      return this.#machines.receive(report, known);
    });
    requests.onLeaderAction("operation", () => this.#record.sync().then(() => this.#status()));
    const cutOf = ({ shard, slot }: RequestOf<"preview-split">): Cut =>
      requestedCut(parts.directory.map, shard, slot);
    for (const action of ["start-split", "start-checked-split"] as const)
      requests.onLeaderAction(action, ({ token, isForced, ...fields }) =>
        this.#start(token, (state) =>
          this.#beginSplit(state, token, () => cutOf(fields), { isForced: isForced === true }),
        ),
      );
    requests.onLeaderAction("preview-split", async (fields) => {
      this.#activate();
      await this.#checkCluster();
      return reportOn(parts, this.#machines, await this.#place(cutOf(fields)));
    });
    requests.onLeaderAction("start-merge", ({ token, shard, force }) =>
      this.#start(token, (state) => this.#beginMerge(state, token, shard, force === true)),
    );
    for (const action of ["start-rebalance", "start-full-rebalance"] as const)
      requests.onLeaderAction(action, ({ token, ...request }) =>
        this.#start(token, (state) => this.#beginRebalance(state, token, request)),
      );
    requests.onLeaderAction("cancel-operation", ({ id }) => this.#cancel(id));
  }

  get isActive(): boolean {
    return this.#activeMs !== undefined;
  }

  tick(): void {
    this.#machines.tick();
    if (this.#activeMs === undefined || this.#isStepping) return;
    const { own, server } = this.#parts;
    if (!own.leads || own.number !== homeShard) {
      this.#activeMs = undefined;
      this.#machines.clear();
      this.#runner.reset();
      return;
    }
    this.#isStepping = true;
    this.#step()
      .catch((error: Error) => server.parts.logger.debug(`shard controller: ${error.message}`))
      .finally(() => {
        this.#isStepping = false;
      });
  }

  close(): void {
    this.#machines.close();
  }

  get #nowMs(): number {
    return this.#parts.server.clock.monotonicMs();
  }

  /** Whether the machines have had the time to find this leader. A report to a dead leader must time out first. */
  #knowsMachines({ targets, move, ending }: RebalanceOperation): boolean {
    const activeMs = this.#nowMs - (this.#activeMs ?? this.#nowMs);
    if (targets?.every((id) => this.#machines.get(id))) return true;
    // A move that is planned without a machine may fail the drain, or remove a voter without replacing it.
    return activeMs >= (move || ending || !targets ? discoveryMs : 2 * limits.machineSilenceMsMax);
  }

  voterShortages(): VoterShortage[] {
    const { own, directory } = this.#parts;
    if (!own.leads || !own.isCurrent || own.number !== homeShard) return [];
    // Without shards and supervisors, the operator manages the members directly.
    if (!own.state.isSharded && this.#machines.isEmpty) return [];
    const intended = this.#machines.intendedVoters;
    return directory.map
      .map((info) => ({ shard: info.shard, voters: votersOf(info).length, intended }))
      .filter(({ voters }) => voters < intended);
  }

  partialReplicas(): PartialReplica[] {
    const { own, directory } = this.#parts;
    if (!own.leads || !own.isCurrent || own.number !== homeShard || !own.state.isSharded) return [];
    return partialReplicas(directory.map, this.#replicaMachines);
  }

  async releaseMachine(id: string): Promise<boolean> {
    const { own } = this.#parts;
    return own.leads && own.isCurrent && own.number === homeShard && this.#machines.release(id);
  }

  /** The highest `shards` setting of the machines that are up. */
  get #highestSetting(): number {
    return Math.max(0, ...this.#machines.available.map((id) => this.#machines.get(id)!.shards));
  }

  get #replicaMachines(): string[] {
    return replicaMachines(this.#parts, this.#machines, this.#record.read());
  }

  #activate(): void {
    this.#activeMs ??= this.#nowMs;
  }

  async #step(): Promise<void> {
    if (!this.#record.isSynced) await this.#record.sync();
    const state = this.#record.read();
    const operation = runningOf(state);
    if (operation?.kind === "rebalance" && !this.#knowsMachines(operation)) return;
    if (operation?.kind === "split" && operation.isChecked && operation.ending === undefined) {
      const { map } = this.#parts.directory;
      const error =
        !isInitialSplit(map, this.#machines, operation) && splitOverrun(map, this.#machines, operation);
      if (error) return this.#record.update(state, { operation: { ...operation, ending: "failed", error } });
    }
    if (operation !== undefined) return this.#runner.step(state, operation);
    if (this.#machines.isEmpty || (await this.#runner.removeLateLearner(state))) return;
    if (!(await this.#grow(state))) await this.#leaders.step();
  }

  async #status(): Promise<ReplyOf<"operation">> {
    const status = await monotonicStatus(this.#parts.own, () => {
      const { operation } = this.#record.read();
      return operation && this.#runner.statusOf(operation);
    });
    if (status?.state === "running") this.#activate();
    return { operation: status, machines: this.#machines.available };
  }

  /** Starts an operation with `begin`, unless the request with this token has done so already. */
  async #start(token: string, begin: (state: ControlState) => Promise<void>): Promise<ReplyOf<"operation">> {
    this.#activate();
    await this.#record.sync();
    try {
      const state = this.#record.read();
      const running = runningOf(state);
      if (running !== undefined)
        throw new KvorumError("BUSY", `a ${running.kind} is in progress: wait for it, or cancel it`);
      if (state.operation?.token !== token) await begin(state);
    } catch (error) {
      if (this.#record.read().operation?.token !== token) throw error;
    }
    return this.#status();
  }

  async #cancel(id: number): Promise<ReplyOf<"operation">> {
    await this.#record.sync();
    const state = this.#record.read();
    const operation = runningOf(state);
    if (operation?.id !== id || operation.ending !== undefined) return this.#status();
    if (operation.kind === "merge" && operation.stage !== "copying") return this.#status();
    const { declinedShards } = state;
    const wanted = operation.kind === "split" ? operation.wantedShards : undefined;
    await this.#record.update(state, {
      operation: { ...operation, ending: "canceled" },
      declinedShards: wanted ?? declinedShards,
    });
    return this.#status();
  }

  /**
   * Starts a split if the machines of all voters of shard 0 ask for more shards, so that a new value of `shards`
   * takes effect at the end of a rolling restart. Returns whether it has.
   */
  async #grow(state: ControlState): Promise<boolean> {
    const { directory, own, server } = this.#parts;
    const existing = state.lastShard + 1 - Object.keys(own.state.ownership.merged ?? {}).length;
    if (this.#highestSetting <= Math.max(1, existing) || this.#nowMs < this.#growthMs) return false;
    const wanted = Math.min(...votersOf(own.info).map((id) => this.#machines.get(id)?.shards ?? 0));
    if (wanted > directory.map.length && wanted <= (state.mergedShards ?? 0)) {
      this.#machines.setRefusal("shards were merged: run kvorum shard split to add them again");
      return false;
    }
    if (wanted > directory.map.length && wanted === state.declinedShards)
      this.#machines.setRefusal("the automatic split was canceled: run kvorum shard split");
    const isDue = wanted > directory.map.length && wanted !== state.declinedShards;
    const isServing = (): boolean =>
      directory.map.every(({ isReachable, leader }) => isReachable && leader !== "");
    if (!isDue || !isServing()) return false;
    const { operation } = state;
    if (operation?.state === "done") this.#failureDelayMs = growthRetryMs;
    if (operation?.state === "failed" && this.#growthMs === 0) {
      this.#growthMs = this.#nowMs + this.#failureDelayMs;
      this.#failureDelayMs = Math.min(2 * this.#failureDelayMs, growthRetryMsMax);
      return false;
    }
    this.#growthMs = 0;
    try {
      const cut = (): Cut | undefined =>
        directory.map.length < wanted ? growthCut(directory.map, wanted) : undefined;
      await this.#beginSplit(state, "", cut, { wantedShards: wanted });
      this.#machines.setRefusal(undefined);
    } catch (error) {
      if (!(error instanceof KvorumError) || error.code !== "ERR" || !isServing()) throw error;
      this.#growthMs = this.#nowMs + growthRetryMs;
      this.#machines.setRefusal(error.message);
      server.parts.logger.error(`shards is ${wanted}, but no shard can be added: ${error.message}`);
    }
    return true;
  }

  /** Checks a split and stores it. `choose` is called once the map is current. */
  async #beginSplit(
    state: ControlState,
    token: string,
    choose: () => Cut | undefined,
    { wantedShards, isForced = false }: { readonly wantedShards?: number; readonly isForced?: boolean },
  ): Promise<void> {
    const { directory, server } = this.#parts;
    await this.#checkCluster();
    const cut = choose();
    if (cut === undefined) return;
    const split = await this.#place(cut);
    await admitSplit(this.#parts, this.#machines, { ...split, wantedShards }, isForced);
    const { parent, first, shard, machines } = split;
    const { map } = directory;
    const ticket = Math.max(state.lastTicket, ...map.map((info) => info.ticket)) + 1;
    const plan = { parent: parent.shard, shard, first, last: parent.last, machines, ticket, wantedShards };
    const operation: Operation = {
      ...this.#newOperation(state, token),
      kind: "split",
      ...plan,
      attempts: 1,
      isChecked: !isForced,
      reused: this.#machines.retired.filter((id) => machines.includes(id)),
    };
    const retired = state.retired?.filter((id) => !machines.includes(id));
    await this.#record.update(state, { lastTicket: ticket, retired, operation });
    server.parts.logger.info(
      `splitting shard ${parent.shard}: the slots ${first} to ${parent.last} move to shard ${shard} on ${machines.join(", ")}`,
    );
  }

  async #place(cut: Cut): Promise<ProposedSplit> {
    const { directory } = this.#parts;
    await this.#awaitMachines(directory.map);
    const { available, retired } = this.#machines;
    const missing = votersOf(cut.parent).length - available.length;
    const spares = missing > 0 ? await this.#machines.confirmRunning(retired, discoveryMs) : [];
    const reused = spares.slice(0, missing);
    checkErased(this.#machines, reused);
    const machines = machinesForSplit(directory.map, cut.parent, [...available, ...reused]);
    const lastShard = this.#record.read().lastShard;
    const shard = nextShardNumber(directory.map, lastShard, this.#parts.own.state.ownership.merged);
    const replicas = this.#replicaMachines.filter(
      (id) => hasMember(cut.parent, id) && !machines.includes(id),
    );
    const absent = machines.filter((id) => !available.includes(id) && !reused.includes(id)).sort();
    return { ...cut, shard, machines, replicas, absent };
  }

  async #beginMerge(
    state: ControlState,
    token: string,
    requested: number | undefined,
    isForced: boolean,
  ): Promise<void> {
    const { directory, server } = this.#parts;
    await this.#checkCluster();
    const { map } = directory;
    const pair = requestedPair(map, requested);
    await this.#awaitMachines(map);
    await checkMerge(this.#parts, pair);
    if (!isForced) await checkMergeMemory(this.#parts, this.#machines, pair);
    const { shard, first, last, members } = pair.source;
    const ticket = Math.max(state.lastTicket, ...map.map((info) => info.ticket)) + 1;
    const operation: Operation = {
      ...this.#newOperation(state, token),
      kind: "merge",
      stage: "copying",
      ...{ shard, into: pair.target.shard, first, last, ticket, attempts: 1 },
      peers: members.map(({ peer }) => peer),
      shards: Math.max(map.length, this.#highestSetting),
    };
    // After a restore, the record may not know the source's number, which must not be reused.
    const lastShard = Math.max(state.lastShard, shard);
    await this.#record.update(state, { lastTicket: ticket, lastShard, operation });
    server.parts.logger.info(
      `merging shard ${shard}: the slots ${first} to ${last} move to shard ${operation.into}`,
    );
  }

  async #beginRebalance(state: ControlState, token: string, request: RebalanceRequest): Promise<void> {
    const { directory, server } = this.#parts;
    await this.#checkCluster();
    await this.#awaitMachines(directory.map);
    // A machine without members may not have found the new leader yet. Wait, so that the plan includes it.
    const isDiscovered = (): true | undefined =>
      this.#nowMs - (this.#activeMs ?? 0) >= discoveryMs || undefined;
    await poll(server.clock, { timeoutMs: discoveryMs, backoff: { minMs: pollMs } }, isDiscovered);
    const { drained, isForced } = request;
    const running = await this.#machines.confirmRunning(this.#machines.retired, discoveryMs);
    const { moves, targets, reused, ...changes } = planRebalance(
      directory.map,
      this.#machines,
      request,
      running,
    );
    const problems = isForced ? [] : await checkMoveMemory(this.#parts, this.#machines, directory.map, moves);
    if (problems.length > 0) throw refusalOf("rebalance", problems);
    const operation: Operation = {
      ...this.#newOperation(state, token),
      kind: "rebalance",
      drained,
      targets,
      reused,
      plannedMoves: moves.length,
      isChecked: !isForced,
      moves: 0,
    };
    await this.#record.update(state, { ...changes, operation });
  }

  #newOperation(state: ControlState, token: string): Pick<Operation, "id" | "token" | "cluster" | "state"> {
    const { cluster } = this.#parts.network.self;
    return { id: (state.operation?.id ?? 0) + 1, token, cluster, state: "running" };
  }

  /** Refreshes the map. Throws KvorumError if the cluster cannot run an operation now. */
  async #checkCluster(): Promise<void> {
    const { server, directory } = this.#parts;
    if (server.replica.administration === undefined)
      throw new KvorumError("ERR", "the shards of --memory are fixed: restart with another --shards");
    await directory.refresh();
    const down = directory.map.find(({ isReachable }) => !isReachable);
    if (down !== undefined)
      throw new KvorumError(
        "ERR",
        `no member of shard ${down.shard} can be reached: start them, then try again`,
      );
  }

  /** Waits until the machines of all voters have reported, or have had the time to. */
  async #awaitMachines(map: readonly ShardInfo[]): Promise<void> {
    const { clock } = this.#parts.server;
    const voters = map.flatMap(votersOf);
    const options = { timeoutMs: discoveryMs, backoff: { minMs: pollMs } };
    await poll(clock, options, () => voters.every((id) => this.#machines.get(id)) || undefined);
  }
}
