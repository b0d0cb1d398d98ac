import { limits } from "../../base/limits.ts";
import type { MoveRequest, SplitPlan, SplitProgress } from "../../peers/actions/operations.ts";
import { homeShard, type ShardInfo } from "../../protocol/shard-map.ts";
import type { ShardOperation } from "../../protocol/shard-operation.ts";
import { checkMoveMemory } from "../checks/memory.ts";
import type { ShardParts } from "../parts.ts";
import type { Machines } from "./machines.ts";
import { stepMerge } from "./merge.ts";
import { hasMember, nextMove, votersAfterRebalance, votersOf } from "./placement.ts";
import { memberIdOf } from "./reports.ts";
import type {
  ControlRecord,
  ControlState,
  MergeOperation,
  Move,
  Operation,
  RebalanceOperation,
  SplitOperation,
  Vacated,
} from "./state.ts";

type Progress = Pick<ShardOperation, "phase" | "percent" | "error">;

/** The number of canceled tickets in the record. A machine that is down for more of them keeps its copy. */
const canceledKept = 100;
/** The number of undone moves in the record. A member that joins after more of them stays a learner. */
const undoneKept = 16;
/** The number of retired machines in the record. One that still runs after more of them can get members again. */
const retiredKept = 256;
/** How long the end of a drain waits for a machine to stop its members and reopen its client port. */
const emptyingMsMax = 5_000;

/** Executes the running operation in idempotent steps, so that any leader can continue it. */
export class OperationRunner {
  readonly #parts: ShardParts;
  readonly #record: ControlRecord;
  readonly #machines: Machines;
  /** Identifies the attempt or move that `#progress` and `#healthyMs` belong to. */
  #current = "";
  #progress: Progress = { phase: "joining", percent: 0, error: "" };
  /** When the new members were last seen working, or else when this leader began the attempt or move. */
  #healthyMs = 0;

  constructor(parts: ShardParts, record: ControlRecord, machines: Machines) {
    this.#parts = parts;
    this.#record = record;
    this.#machines = machines;
  }

  statusOf(operation: Operation): ShardOperation {
    const { id, kind, state, ending, error = "" } = operation;
    const running = this.#progressOf(operation);
    const progress: Progress =
      state === "running"
        ? { ...running, ...(ending && { phase: "canceling" }) }
        : { phase: "", percent: state === "done" ? 100 : 0, error };
    const none = { shard: -1, newShard: -1, first: -1, last: -1, from: "", to: "", moves: 0, drained: "" };
    const reused = operation.reused?.join(",");
    const common = { id, kind, state, ...progress, ...none, ...(reused && { reused }) };
    if (operation.kind === "rebalance") {
      const { move, moves, plannedMoves = 0 } = operation;
      const overall = Math.floor((100 * moves + progress.percent) / Math.max(plannedMoves, moves + 1));
      return {
        ...common,
        shard: move?.shard ?? -1,
        ...{ from: move?.from ?? "", to: move?.to ?? "", moves, drained: operation.drained.join(",") },
        ...(state === "running" && { percent: overall }),
      };
    }
    if (operation.kind === "merge") {
      const { shard, into, first, last } = operation;
      return { ...common, shard, newShard: into, first, last };
    }
    const { parent, shard, first, last, machines } = operation;
    return { ...common, shard: parent, newShard: shard, first, last, to: machines.toSorted().join(",") };
  }

  /** Restarts the timeouts. Call it when this node has lost the leadership. */
  reset(): void {
    this.#current = "";
  }

  /** Takes one step. Rejects if it has to be repeated. */
  async step(state: ControlState, operation: Operation): Promise<void> {
    this.#progress = this.#progressOf(operation);
    if (this.#current !== keyOf(operation)) this.#healthyMs = this.#nowMs;
    this.#current = keyOf(operation);
    try {
      if (operation.kind === "split") await this.#split(state, operation);
      else if (operation.kind === "merge") await this.#merge(state, operation);
      else await this.#rebalance(state, operation);
    } catch (error) {
      this.#progress = { ...this.#progress, error: (error as Error).message };
      throw error;
    }
  }

  /** Removes a learner that has joined after its move was undone. Returns whether the map listed one. */
  async removeLateLearner(state: ControlState): Promise<boolean> {
    const { directory } = this.#parts;
    // Without a supervisor, a member with that ID is a read replica that an operator has added.
    const late = state.undone?.find(
      ({ shard, to }) =>
        this.#machines.get(to) &&
        directory.map.some((info) => info.shard === shard && info.isReachable && hasMember(info, to)),
    );
    if (late === undefined) return false;
    const request: MoveRequest = { add: memberIdOf(late.to, late.shard), remove: undefined, undo: true };
    const { phase } = await directory.ask(late.shard, "move-member", request);
    // A member that has become a voter stays.
    if (phase === "moved")
      await this.#record.update(state, { undone: state.undone!.filter((one) => one !== late) });
    await directory.refresh(late.shard);
    return true;
  }

  get #nowMs(): number {
    return this.#parts.server.clock.monotonicMs();
  }

  #progressOf(operation: Operation): Progress {
    if (this.#current === keyOf(operation)) return this.#progress;
    if (operation.kind !== "merge") return { phase: "joining", percent: 0, error: "" };
    const isCopying = operation.stage === "copying";
    return { phase: isCopying ? "copying" : "removing", percent: isCopying ? 0 : 100, error: "" };
  }

  async #split(state: ControlState, operation: SplitOperation): Promise<void> {
    const { directory } = this.#parts;
    const { parent, shard, first, ticket, machines, ending } = operation;
    const members = machines.map((id) => memberIdOf(id, shard));
    const plan: SplitPlan = { ticket, shard, first, members, isForced: operation.isChecked === false };
    const progress = await directory.ask(parent, ending ? "cancel-split" : "split", plan);
    if (progress.phase === "canceled") return this.#endAttempt(state, operation, progress);
    if (progress.phase === "released") {
      this.#progress = { phase: "switching", percent: 100, error: "" };
      await directory.refresh(parent);
      // Only the leader of a shard that has adopted its slots answers this.
      await directory.ask(shard, "members");
      await directory.refresh(shard);
      return this.#finish(state, { ...operation, state: "done", error: undefined }, { lastShard: shard });
    }
    const percent = progress.phase === "copying" ? progress.percent : progress.phase === "joining" ? 0 : 100;
    this.#progress = { phase: progress.phase, percent, error: "" };
    await this.#failIfStalled(state, operation, shard, machines);
  }

  /** Records a canceled attempt, and begins the next one if that may succeed. */
  async #endAttempt(
    state: ControlState,
    operation: SplitOperation,
    { reason, isRefused }: Extract<SplitProgress, { phase: "canceled" }>,
  ): Promise<void> {
    const { ticket, attempts, ending, error = ending ? undefined : reason } = operation;
    const canceled = [...state.canceled, ticket].slice(-canceledKept);
    if (ending !== undefined || isRefused || attempts >= limits.splitAttemptsMax)
      return this.#finish(state, { ...operation, state: ending ?? "failed", error }, { canceled });
    const lastTicket = state.lastTicket + 1;
    const next = { ...operation, ticket: lastTicket, attempts: attempts + 1 };
    await this.#record.update(state, { canceled, lastTicket, operation: next });
  }

  async #merge(state: ControlState, operation: MergeOperation): Promise<void> {
    const stageMs = this.#nowMs - this.#healthyMs;
    const step = await stepMerge(this.#parts, this.#machines, { state, operation, stageMs });
    if ("phase" in step) this.#progress = step;
    else if (step.operation.state === "running") await this.#record.update(state, step);
    else await this.#finish(state, step.operation);
  }

  async #rebalance(state: ControlState, operation: RebalanceOperation): Promise<void> {
    const { move, moves, ending } = operation;
    if (move === undefined) return this.#planMove(state, operation);
    const { shard, to, from, isLearner = false } = move;
    const isStandby = shard === homeShard && state.standbys?.some((id) => id === to) === true;
    const targets = to === undefined ? [] : [to];
    // A member that is still joining could be added after it was found absent.
    if (ending && to && this.#machines.memberOn(to, shard)?.state === "joining") return;
    // A supervisor that knows only its own member of shard 0 would not find the cluster after the move.
    if (!ending && shard === homeShard && from && this.#machines.knowsOnlyItself(from))
      return this.#failIfStalled(state, operation, shard, targets);
    const request: MoveRequest = {
      add: to && memberIdOf(to, shard),
      remove: from && memberIdOf(from, shard),
      undo: ending !== undefined,
      keepsLearner: ending ? isStandby : isLearner,
    };
    const progress = await this.#parts.directory.ask(shard, "move-member", request).catch(async (error) => {
      await this.#failIfStalled(state, operation, shard, targets);
      throw error;
    });
    const { phase, percent = phase === "joining" ? 0 : 100 } = progress;
    if (phase === "moved" || phase === "undone") {
      const next = { ...operation, move: undefined, moves: moves + Number(phase === "moved") };
      const added = phase === "undone" && to !== undefined && !isStandby ? [{ shard, to }] : [];
      const undone = [...(state.undone ?? []), ...added].slice(-undoneKept);
      // Shard 0 moves last, so the machine is retired even if the rest of the rebalance is canceled.
      const emptied = operation.drained.filter(
        (id) => phase === "moved" && shard === homeShard && id === from,
      );
      const holder = phase === "moved" ? to : from;
      const vacated = state.vacated?.filter(({ id }) => shard !== homeShard || id !== holder);
      return this.#record.update(state, {
        operation: next,
        undone,
        vacated,
        standbys:
          phase === "moved" && shard === homeShard
            ? [...(state.standbys ?? []).filter((id) => id !== to), ...(isLearner ? targets : [])]
            : state.standbys,
        retired: withRetired(state, emptied),
      });
    }
    this.#progress = { phase, percent, error: "" };
    await this.#failIfStalled(state, operation, shard, targets);
  }

  async #planMove(state: ControlState, operation: RebalanceOperation): Promise<void> {
    const { directory } = this.#parts;
    if (operation.ending) return this.#finish(state, { ...operation, state: operation.ending });
    // The members come from the leaders, because a follower may not know of the last move yet.
    await directory.refresh();
    if (await this.removeLateLearner(state)) return;
    const map = await Promise.all(
      directory.map.map(async (info) => ({ ...info, ...(await directory.ask(info.shard, "members")) })),
    );
    const { drained } = operation;
    const { available, intendedVoters, vacated, standbys } = this.#machines;
    let move: Move | undefined;
    try {
      move = nextMove(map, available, drained, intendedVoters, vacated, standbys);
    } catch (error) {
      return this.#finish(state, { ...operation, state: "failed", error: (error as Error).message });
    }
    const home = map.find(({ shard }) => shard === homeShard)!;
    if (move === undefined) {
      const isEmptying = drained.some((id) => this.#machines.memberOn(id, homeShard));
      if (isEmptying && this.#nowMs - this.#healthyMs < emptyingMsMax) return;
      const voters = votersAfterRebalance(map, intendedVoters, drained.length > 0);
      return this.#finish(
        state,
        { ...operation, state: "done" },
        { voters, retired: withRetired(state, drained) },
      );
    }
    // The data or the machines may have changed since the plan was made, so check the memory again.
    const [error] = operation.isChecked
      ? await checkMoveMemory(this.#parts, this.#machines, map, [move], operation)
      : [];
    if (error !== undefined) return this.#finish(state, { ...operation, state: "failed", error });
    const undone = state.undone?.filter(({ shard, to }) => shard !== move.shard || to !== move.to);
    await this.#record.update(state, {
      operation: { ...operation, move },
      undone,
      standbys,
      vacated: withVacated(this.#machines, move, home),
    });
  }

  /** Begins to undo an operation whose new members cannot start, or have not worked for too long. */
  async #failIfStalled(
    state: ControlState,
    operation: Operation,
    shard: number,
    machines: readonly string[],
  ): Promise<void> {
    if (operation.ending !== undefined || machines.length === 0) return;
    const members = machines.map((machine) => {
      const report = this.#machines.memberOn(machine, shard);
      // Ignore a report that still describes the member of an earlier attempt.
      const isCurrent = operation.kind !== "split" || report?.split === operation.ticket;
      return { ...(isCurrent ? report : undefined), id: memberIdOf(machine, shard) };
    });
    const isJoining = this.#progress.phase === "joining";
    const broken = members.find(({ problem }) => problem !== undefined);
    const absent = members.filter(({ state }) => state === undefined || state === "joining");
    if (!isJoining && broken === undefined && absent.length === 0) this.#healthyMs = this.#nowMs;
    const isOverdue = this.#nowMs - this.#healthyMs > limits.newMemberStalledMsMax;
    if (!isOverdue && !(isJoining && broken?.state === "joining")) return;
    const late = (absent.length > 0 ? absent : members).map(({ id }) => id).join(", ");
    const error =
      broken === undefined
        ? `${late} did not join or respond for ${limits.newMemberStalledMsMax / 1000} s: check the supervisor's log, and that other machines can reach the peer port`
        : `${broken.id} keeps exiting: ${broken.problem}`;
    await this.#record.update(state, { operation: { ...operation, ending: "failed", error } });
  }

  /** Returns the drained machines that an ended operation was to reuse, but has left without a member. */
  async #unusedMachinesOf({ kind, state, reused = [] }: Operation): Promise<readonly string[]> {
    if (kind === "split" || reused.length === 0) return state === "done" ? [] : reused;
    const { directory } = this.#parts;
    await directory.refresh();
    // Compare only with the voters, because the map may still list the learner of an undone move.
    return reused.filter((id) => !directory.map.some((info) => votersOf(info).includes(id)));
  }

  async #finish(
    state: ControlState,
    operation: Operation,
    changes: Partial<ControlState> = {},
  ): Promise<void> {
    const retired = withRetired({ ...state, ...changes }, await this.#unusedMachinesOf(operation));
    await this.#record.update(state, {
      voters: this.#machines.intendedVoters,
      ...changes,
      retired,
      operation,
    });
    const { logger } = this.#parts.server.parts;
    const name =
      operation.kind === "split" ? `the split of shard ${operation.parent}` : `the ${operation.kind}`;
    if (operation.state === "failed") logger.error(`${name} has failed: ${operation.error}`);
    else logger.info(`${name} is ${operation.state}`);
  }
}

function withRetired({ retired = [] }: ControlState, machines: readonly string[]): string[] {
  return [...new Set([...retired, ...machines])].slice(-retiredKept);
}

function withVacated(
  { vacated, standbys, intendedVoters }: Machines,
  { shard, from: id, to }: Move,
  home: ShardInfo,
): readonly Vacated[] {
  if (shard !== homeShard || id === undefined) return vacated;
  const [voters, isStandby] = [votersOf(home), standbys.includes(id)];
  const isReplaced = isStandby || to !== undefined || voters.length > intendedVoters;
  const others = vacated.filter((one) => one.id !== id);
  return [...others, { id, wasVoter: isStandby || voters.includes(id), isReplaced }].slice(-retiredKept);
}

function keyOf(operation: Operation): string {
  if (operation.kind === "split") return `${operation.id} ${operation.ticket}`;
  if (operation.kind === "merge") return `${operation.id} ${operation.ticket} ${operation.stage}`;
  return `${operation.id} ${operation.moves} ${operation.move === undefined ? "planning" : "moving"}`;
}
