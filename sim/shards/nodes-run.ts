import { lowerLimits } from "../../test/support/with-limits.ts";
import { ElementChecker } from "../checkers/applications/elements.ts";
import { Violations } from "../checkers/checker.ts";
import { checkHistory } from "../checkers/history.ts";
import { QueryChecker } from "../checkers/queries.ts";
import { checkCounterOrder } from "../checkers/shards/counter-order.ts";
import { SessionIds } from "../checkers/shards/session-ids.ts";
import type { Operation } from "../history/history.ts";
import { SimSockets } from "../network/sockets.ts";
import { Prng } from "../prng.ts";
import type { RunOptions, RunSize } from "../run/options.ts";
import { Progress, StandStill } from "../run/progress.ts";
import type { RunResult } from "../run/run.ts";
import { SimWorld } from "../world/world.ts";
import type { Client, ClientParts } from "./clients/client.ts";
import { isCounter, Workload } from "./clients/workload.ts";
import type { NodeView } from "./node.ts";
import { describeNode, type ShardObserver } from "./observer.ts";
import { drawMachines, drawPlan, type Plan, wholeNodeLimits } from "./plan.ts";

/** The time for each phase without faults: several times what it takes to detect all dead connections. */
const phaseMsMax = 60_000;
/** The time after which TCP keepalive ends a connection to a machine that is off. */
const deadPeerMs = 10_000;

/** The world, clients and checkers that all runs of whole nodes have. A subclass adds the nodes and the phases. */
export abstract class NodesRun {
  readonly world: SimWorld;
  abstract readonly description: string;
  protected readonly plan: Plan;
  protected readonly sockets: SimSockets;
  protected abstract readonly nodes: readonly NodeView[];
  protected abstract readonly clients: readonly Client[];
  protected abstract readonly observer: Pick<ShardObserver, "look" | "finish">;
  protected readonly violations: Violations = new Violations("run");
  protected readonly seed: number;
  readonly #progress: Progress;
  readonly #history: Operation[] = [];
  readonly #sessionIds = new SessionIds();
  readonly #elements = new ElementChecker();
  readonly #queries = new QueryChecker((state) => this.world.faults.count(state));
  readonly #crashes = new Violations("crash");

  constructor(seed: number, options: RunOptions, progress: Progress = new Progress()) {
    const random = new Prng(seed);
    this.world = new SimWorld(random, drawMachines(random, options));
    this.plan = drawPlan(seed, this.world.fork(), options);
    this.seed = seed;
    this.#progress = progress;
    this.sockets = new SimSockets(this.world.scheduler, this.world.fork(), { deadPeerMs });
    this.sockets.isCalm = this.plan.isCalm;
  }

  protected abstract runPhases(): Promise<void>;

  /** Returns the results of the subclass' own checkers and counters. */
  protected abstract findings(): Pick<RunResult, "violations" | "reached">;

  /** The dimensions of the run that shrinking can reduce. */
  get size(): Required<RunSize> {
    const { shards, members, clients, seconds, isCalm } = this.plan;
    const faults = this.plan.faults.kinds.filter((fault) => fault !== "snapshot");
    return {
      shards,
      voters: members,
      stalls: this.plan.stalls,
      failovers: this.plan.failovers,
      commands: this.plan.commands,
      operations: this.plan.operations,
      clients,
      seconds,
      isCalm,
      faults,
      aims: this.plan.faults.aims,
      learners: 0,
      programs: 0,
      applications: 0,
    };
  }

  async run(): Promise<RunResult> {
    using _ = lowerLimits({ ...wholeNodeLimits, ...this.plan.limits });
    using _queries = this.#queries.observe();
    try {
      await this.runPhases();
    } catch (error) {
      if (error instanceof StandStill) this.violations.add(error.message);
      else this.#crashes.add(`A node has crashed: ${error instanceof Error ? error.stack : error}`);
    }
    for (const { process } of this.world.machines) process?.kill();
    return this.#result();
  }

  protected clientParts(): ClientParts {
    const { world, sockets, nodes } = this;
    const records = { history: this.#history, sessionIds: this.#sessionIds, elements: this.#elements };
    return {
      world,
      sockets,
      nodes,
      failed: (text) => this.violations.add(text),
      workload: new Workload(),
      ...records,
    };
  }

  /** Runs until `problem` returns "". Reports a violation and resolves with false if that takes too long. */
  protected async expect(problem: () => string, msMax: number = phaseMsMax): Promise<boolean> {
    if (await this.until(() => problem() === "", this.world.scheduler.nowMs + msMax)) return true;
    const nodes = this.nodes.filter(({ isInCluster }) => isInCluster);
    this.violations.add([`Without faults, ${problem()}.`, ...nodes.map(describeNode)].join("\n"));
    return false;
  }

  protected until(isDone: () => boolean, limitMs: number): Promise<boolean> {
    const { scheduler } = this.world;
    return scheduler.runUntil(() => {
      this.#progress.at(scheduler.nowMs, scheduler.events);
      this.observer.look();
      return isDone();
    }, limitMs);
  }

  #result(): RunResult {
    const { world } = this;
    const own = this.findings();
    const history = this.#history;
    const operations = { known: 0, unknown: 0, failed: 0 };
    for (const { outcome } of history) operations[outcome]++;
    // A run that ended with an exception lacks the operations that were in flight.
    const judgements = this.clients.every(({ isDone }) => isDone) ? [...checkHistory(history)] : [];
    return {
      seed: this.seed,
      violations: [
        ...this.#crashes.all,
        ...own.violations,
        ...[this.observer, this.#sessionIds, this.#elements, this.#queries].flatMap((checker) =>
          checker.finish(),
        ),
        ...judgements.flatMap(({ violations }) => violations),
        ...[...checkCounterOrder(history, isCounter), ...this.violations.all],
      ],
      traceHash: world.trace.hash,
      traceLines: world.trace.lines,
      description: this.description,
      simulatedMs: world.scheduler.nowMs,
      events: world.scheduler.events,
      operations,
      undecided: 0,
      faults: world.faults.all,
      reached: own.reached,
    };
  }
}
