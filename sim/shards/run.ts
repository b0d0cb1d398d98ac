import { ElementChecker } from "../checkers/applications/elements.ts";
import { Violations } from "../checkers/checker.ts";
import { checkHistory } from "../checkers/history.ts";
import { checkCounterOrder } from "../checkers/shards/counter-order.ts";
import { SessionIds } from "../checkers/shards/session-ids.ts";
import { StallPhase } from "../health/stall-phase.ts";
import type { Operation } from "../history/history.ts";
import { SimSockets } from "../network/sockets.ts";
import { Prng } from "../prng.ts";
import type { RunOptions } from "../run/options.ts";
import { Progress, StandStill } from "../run/progress.ts";
import type { RunResult } from "../run/run.ts";
import { SimWorld } from "../world/world.ts";
import { Auditor } from "./clients/auditor.ts";
import type { Client } from "./clients/client.ts";
import { createClients } from "./clients/kinds.ts";
import { isCounter, permanentKeys, queueKeys, Workload, workloadKeys } from "./clients/workload.ts";
import { Faults } from "./faults.ts";
import { type NodeParts, ShardNode } from "./node.ts";
import { describeNode, isSettled, ShardObserver } from "./observer.ts";
import { SplitOperator } from "./operator.ts";
import { describePlan, drawMachines, drawPlan, lowerLimits, type Plan } from "./plan.ts";
import { Steps } from "./steps.ts";

/** The time for each phase without faults: several times what it takes to detect all dead connections. */
const phaseMsMax = 60_000;
/** How long faults and clients continue after the last split, which covers its adoption and sweeps. */
const afterSplitsMs = 1_000;
/** The time after which TCP keepalive ends a connection to a machine that is off. */
const deadPeerMs = 10_000;

/**
 * One run in which a cluster of whole nodes is split repeatedly, derived from a seed.
 *
 *     first keys ──► splits, faults and clients ──► faults end ──► all shards settle ──► last reads ──► checkers
 */
export class ShardRun {
  readonly world: SimWorld;
  readonly #seed: number;
  readonly #plan: Plan;
  readonly #progress: Progress;
  /** The members of each shard, including those that no split has created yet. */
  readonly #shards: readonly (readonly ShardNode[])[];
  readonly #faults: Faults;
  readonly #operator: SplitOperator;
  readonly #observer: ShardObserver;
  readonly #clients: readonly Client[];
  readonly #auditor: Auditor;
  readonly #stallPhase: StallPhase | undefined;
  readonly #history: Operation[] = [];
  readonly #sessionIds = new SessionIds();
  readonly #elements = new ElementChecker();
  readonly #violations = new Violations("run");
  readonly #crashes = new Violations("crash");

  constructor(seed: number, options: RunOptions, progress: Progress = new Progress()) {
    const random = new Prng(seed);
    const world = new SimWorld(random, drawMachines(random, options));
    const plan = drawPlan(world.fork(), options);
    this.world = world;
    this.#seed = seed;
    this.#plan = plan;
    this.#progress = progress;
    const sockets = new SimSockets(world.scheduler, world.fork(), { deadPeerMs });
    sockets.isCalm = plan.isCalm;
    const steps = new Steps(world.fork());
    const failed = (text: string): void => this.#violations.add(text);
    const nodeParts: NodeParts = {
      ...{ world, sockets, failed, flags: plan.flags },
      started: (node, running) => steps.started(node, running),
    };
    const shards = Array.from({ length: plan.shards }, (_, shard) =>
      Array.from({ length: plan.members }, (_, at) => new ShardNode(at + 1, shard, nodeParts)),
    );
    const nodes = shards.flat();
    const faults = new Faults(world, sockets, nodes, plan.faults);
    steps.listen((step, node, attempt) => {
      world.trace.note(`split ${attempt.ticket}: ${step} at ${node.id}`);
      faults.aim(step, node, attempt);
    });
    this.#shards = shards;
    this.#faults = faults;
    this.#operator = new SplitOperator({ world, shards, steps, faults, failed });
    this.#observer = new ShardObserver(world, nodes, steps);
    const records = { history: this.#history, sessionIds: this.#sessionIds, elements: this.#elements };
    const parts = { world, sockets, nodes, failed, workload: new Workload(), ...records };
    this.#auditor = new Auditor("auditor", parts);
    this.#clients = createClients(plan.clients, plan.flags.redirect === "forward", parts);
    if (plan.stalls > 0) this.#stallPhase = new StallPhase({ ...nodeParts, shards });
  }

  get description(): string {
    return describePlan(this.#plan);
  }

  /** The dimensions of the run that shrinking can reduce. */
  get size(): Required<RunOptions> {
    const { shards, members, clients, seconds, isCalm } = this.#plan;
    const faults = this.#plan.faults.kinds.filter((fault) => fault !== "snapshot");
    return {
      shards,
      voters: members,
      stalls: this.#plan.stalls,
      clients,
      seconds,
      isCalm,
      faults,
      aims: this.#plan.faults.aims,
      learners: 0,
      programs: 0,
      applications: 0,
    };
  }

  async run(): Promise<RunResult> {
    using _ = lowerLimits();
    try {
      if (await this.#found()) {
        await this.#split();
        await this.#settle();
        await this.#stall();
      }
    } catch (error) {
      if (error instanceof StandStill) this.#violations.add(error.message);
      else this.#crashes.add(`A node has crashed: ${error instanceof Error ? error.stack : error}`);
    }
    for (const { process } of this.world.machines) process?.kill();
    return this.#result();
  }

  /** Starts the first shard, and stores the permanent keys. */
  #found(): Promise<boolean> {
    const founders = this.#shards[0]!;
    const cluster = founders.map(({ id, peer }) => `${id}=${peer}`).join(",");
    let isFilled = false;
    this.world.scheduler.after(0, async () => {
      for (const node of founders) node.enter({ cluster });
      await this.#auditor.fill();
      isFilled = true;
    });
    return this.#expect(() => (isFilled ? "" : "the first shard accepts no writes"));
  }

  async #split(): Promise<void> {
    const { scheduler } = this.world;
    const endMs = scheduler.nowMs + this.#plan.seconds * 1000;
    for (const client of this.#clients) client.begin();
    this.#operator.begin();
    this.#faults.begin();
    const nodes = this.#shards.flat();
    const hasJoined = ({ shard, ownership }: ShardNode): boolean => ownership?.shard === shard;
    await this.#until(() => this.#operator.isDone && nodes.every(hasJoined), endMs);
    await this.#until(() => false, Math.min(endMs, scheduler.nowMs + afterSplitsMs));
    scheduler.after(0, () => {
      this.world.trace.note("the faults end");
      this.#operator.calm();
      this.#faults.end();
    });
  }

  async #settle(): Promise<void> {
    const operator = this.#operator;
    const haveSplit = await this.#expect(() => (operator.isDone ? "" : "a split does not end"));
    for (const client of this.#clients) client.leave();
    await this.#expect(() => (this.#clients.every(({ isDone }) => isDone) ? "" : "a client still waits"));
    if (!haveSplit || !(await this.#expect(() => this.#unsettled))) return;
    this.#observer.settled(operator.firstSlots, permanentKeys, [...workloadKeys, ...queueKeys]);
    this.#auditor.begin();
    await this.#expect(() => (this.#auditor.isDone ? "" : "a key cannot be read"));
  }

  async #stall(): Promise<void> {
    for (let number = 0; number < this.#plan.stalls && this.#violations.all.length === 0; number++) {
      let isDone = false;
      this.world.scheduler.after(0, async () => {
        await this.#stallPhase!.run(number);
        isDone = true;
      });
      await this.#expect(() => (isDone ? "" : "a request gets no reply"));
    }
  }

  get #unsettled(): string {
    return this.#shards.every(isSettled) ? "" : "a shard does not settle";
  }

  /** Runs until `problem` returns "". Reports a violation and resolves with false if that takes too long. */
  async #expect(problem: () => string): Promise<boolean> {
    if (await this.#until(() => problem() === "", this.world.scheduler.nowMs + phaseMsMax)) return true;
    const nodes = this.#shards.flat().filter(({ entry }) => entry !== undefined);
    this.#violations.add([`Without faults, ${problem()}.`, ...nodes.map(describeNode)].join("\n"));
    return false;
  }

  #until(isDone: () => boolean, limitMs: number): Promise<boolean> {
    const { scheduler } = this.world;
    return scheduler.runUntil(() => {
      this.#progress.at(scheduler.nowMs, scheduler.events);
      this.#observer.look();
      return isDone();
    }, limitMs);
  }

  #result(): RunResult {
    const { world } = this;
    const history = this.#history;
    const operations = { known: 0, unknown: 0, failed: 0 };
    for (const { outcome } of history) operations[outcome]++;
    // A run that ended with an exception lacks the operations that were in flight.
    const judgements = this.#clients.every(({ isDone }) => isDone) ? [...checkHistory(history)] : [];
    return {
      seed: this.#seed,
      violations: [
        ...this.#crashes.all,
        ...(this.#stallPhase?.checker.finish() ?? []),
        ...[this.#observer, this.#sessionIds, this.#elements].flatMap((checker) => checker.finish()),
        ...judgements.flatMap(({ violations }) => violations),
        ...[...checkCounterOrder(history, isCounter), ...this.#violations.all],
      ],
      traceHash: world.trace.hash,
      traceLines: world.trace.lines,
      description: this.description,
      simulatedMs: world.scheduler.nowMs,
      events: world.scheduler.events,
      operations,
      undecided: 0,
      faults: world.faults.all,
      reached: this.#faults.aimed.all,
    };
  }
}
