import { observeReached } from "../../src/base/reached.ts";
import type { Violation } from "../checkers/checker.ts";
import { boundsWithShards } from "../checkers/resources.ts";
import { CommandPhase } from "../commands/command-phase.ts";
import { StallPhase } from "../health/stall-phase.ts";
import { checkAtRest } from "../run/at-rest.ts";
import { ExpiryClient } from "../run/expiry/expiry-client.ts";
import type { FeatureClient } from "../run/feature-client.ts";
import type { RunOptions } from "../run/options.ts";
import type { Progress } from "../run/progress.ts";
import type { RunResult } from "../run/run.ts";
import { SearchClient } from "../run/search/search-client.ts";
import { FaultCounts } from "../world/fault-counts.ts";
import { restingNode, startNewNode } from "./at-rest.ts";
import { Auditor } from "./clients/auditor.ts";
import type { Client } from "./clients/client.ts";
import { createClients } from "./clients/kinds.ts";
import { LeavingClient } from "./clients/queue-client.ts";
import { WatchClient } from "./clients/watch-client.ts";
import { permanentKeys, queueKeys, type Workload, workloadKeys } from "./clients/workload.ts";
import { Faults } from "./faults.ts";
import { FailoverPhase } from "./forwarding/failover-phase.ts";
import { type NodeParts, ShardNode } from "./node.ts";
import { NodesRun } from "./nodes-run.ts";
import { isSettled, ShardObserver } from "./observer.ts";
import { SplitOperator } from "./operator.ts";
import { describePlan } from "./plan.ts";
import { Steps } from "./steps.ts";

/** How long faults and clients continue after the last split, which covers its adoption and sweeps. */
const afterSplitsMs = 1_000;
/** The time after which a reply of the command phase counts as missing. */
const commandsMsMax = 120_000;

/**
 * One run in which a cluster of whole nodes is split repeatedly, derived from a seed.
 *
 *     first keys ──► splits, faults and clients ──► faults end ──► all shards settle ──► last reads ──► at rest
 */
export class ShardRun extends NodesRun {
  readonly description: string = describePlan(this.plan);
  protected readonly nodes: readonly ShardNode[];
  protected readonly clients: readonly Client[];
  protected readonly observer: ShardObserver<ShardNode>;
  /** The members of each shard, including those that no split has created yet. */
  readonly #shards: readonly (readonly ShardNode[])[];
  readonly #faults: Faults;
  readonly #operator: SplitOperator;
  readonly #auditor: Auditor;
  readonly #stallPhase: StallPhase | undefined;
  readonly #failoverPhase: FailoverPhase | undefined;
  readonly #commandPhase: CommandPhase | undefined;
  readonly #featureClients: readonly FeatureClient[];
  /** The coverage points that the nodes have reached. */
  readonly #reached = new FaultCounts();
  #ofResources: readonly Violation[] = [];

  constructor(seed: number, options: RunOptions, progress?: Progress) {
    super(seed, options, progress);
    const { world, plan, sockets } = this;
    const steps = new Steps(world.fork());
    const failed = (text: string): void => this.violations.add(text);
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
    this.observer = new ShardObserver(world, nodes, (node) => steps.look(node));
    this.nodes = nodes;
    const parts = this.clientParts();
    this.#auditor = new Auditor("auditor", parts);
    this.clients = [
      ...createClients(plan.clients, plan.flags.redirect === "forward", parts),
      new LeavingClient("leaving", parts),
      ...(plan.checksFeatures
        ? ["watch1", "watch2"].map((name) => new WatchClient(name, plan.flags.redirect === "forward", parts))
        : []),
    ];
    this.#featureClients = plan.checksFeatures ? this.#createFeatureClients(parts.workload, options) : [];
    if (plan.stalls > 0) this.#stallPhase = new StallPhase({ ...nodeParts, shards });
    if (plan.failovers > 0) this.#failoverPhase = new FailoverPhase({ ...nodeParts, shards });
    if (plan.commands > 0) this.#commandPhase = new CommandPhase({ ...nodeParts, shards }, plan.commands);
  }

  protected async runPhases(): Promise<void> {
    observeReached((point) => this.#reached.count(point));
    using _ = { [Symbol.dispose]: () => observeReached(undefined) };
    if (!(await this.#found())) return;
    await this.#split();
    await this.#settle();
    await this.#repeat(this.#stallPhase, this.plan.stalls);
    await this.#repeat(this.#failoverPhase, this.plan.failovers);
    await this.#sendCommands();
    if (this.plan.checksFeatures && this.violations.all.length === 0) await this.#checkAtRest();
  }

  protected findings(): Pick<RunResult, "violations" | "reached"> {
    const violations = [
      ...(this.#stallPhase?.checker.finish() ?? []),
      ...this.#featureClients.flatMap((client) => client.finish()),
      ...this.#ofResources,
    ];
    return { violations, reached: this.#faults.aimed.all };
  }

  /** Creates an expiry client for a database that stays in shard 0, one for a slot of database 0, and a search client. */
  #createFeatureClients(workload: Workload, { parameters }: RunOptions): FeatureClient[] {
    const { world, sockets, nodes } = this;
    const random = world.fork();
    const parts = {
      ...{ scheduler: world.scheduler, sockets, random, reached: this.#reached },
      usesLeases: this.plan.flags["read-mode"] === "lease",
      pickAddress: () => random.pick(nodes.filter(({ isInCluster }) => isInCluster)).client,
    };
    const expiry = [new ExpiryClient(parts), new ExpiryClient({ ...parts, tag: workload.pickTag(random) })];
    if (parameters?.features.includes("search") === false) return expiry;
    return [...expiry, new SearchClient({ ...parts, roundsBeforeSplit: 2 + random.below(4) })];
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
    return this.expect(() => (isFilled ? "" : "the first shard accepts no writes"));
  }

  async #split(): Promise<void> {
    const { scheduler } = this.world;
    const search = this.#featureClients.find((client) => client instanceof SearchClient);
    for (const client of [...this.clients, ...this.#featureClients]) client.begin();
    if (search !== undefined) await this.expect(() => (search.allowsSplit ? "" : "the queries do not end"));
    const endMs = scheduler.nowMs + this.plan.seconds * 1000;
    this.#operator.begin();
    this.#faults.begin();
    const nodes = this.#shards.flat();
    const hasJoined = ({ shard, ownership }: ShardNode): boolean => ownership?.shard === shard;
    await this.until(() => this.#operator.isDone && nodes.every(hasJoined), endMs);
    await this.until(() => false, Math.min(endMs, scheduler.nowMs + afterSplitsMs));
    scheduler.after(0, () => {
      this.world.trace.note("the faults end");
      this.#operator.calm();
      this.#faults.end();
    });
  }

  async #settle(): Promise<void> {
    const operator = this.#operator;
    const haveSplit = await this.expect(() => (operator.isDone ? "" : "a split does not end"));
    for (const client of [...this.clients, ...this.#featureClients]) client.leave();
    const haveLeft = (): boolean =>
      this.clients.every(({ isDone }) => isDone) && this.#featureClients.every(({ isAtRest }) => isAtRest);
    await this.expect(() => (haveLeft() ? "" : "a client still waits"));
    if (!haveSplit || !(await this.expect(() => this.#unsettled))) return;
    this.observer.settled(operator.firstSlots, permanentKeys, [...workloadKeys, ...queueKeys]);
    this.#auditor.begin();
    await this.expect(() => (this.#auditor.isDone ? "" : "a key cannot be read"));
  }

  async #checkAtRest(): Promise<void> {
    const { world, sockets, nodes } = this;
    sockets.isCalm = true;
    for (const client of [...this.clients, this.#auditor]) client.exit();
    this.#ofResources = await checkAtRest({
      seed: this.seed,
      ids: nodes.map(({ id }) => id),
      members: nodes.map(restingNode),
      bounds: boundsWithShards(nodes.length, this.plan.shards),
      newMember: await startNewNode(world.knobs, this.plan.flags),
      advance: (ms) => this.until(() => false, world.scheduler.nowMs + ms),
    });
  }

  async #repeat(phase: StallPhase | FailoverPhase | undefined, count: number): Promise<void> {
    for (let number = 0; number < count && this.violations.all.length === 0; number++) {
      let isDone = false;
      this.world.scheduler.after(0, async () => {
        await phase!.run(number);
        isDone = true;
      });
      await this.expect(() => (isDone ? "" : "a request gets no reply"));
    }
  }

  async #sendCommands(): Promise<void> {
    const phase = this.#commandPhase;
    if (phase === undefined) return;
    const { scheduler } = this.world;
    let isDone = false;
    scheduler.after(0, async () => {
      await phase.run();
      isDone = true;
    });
    if (!(await this.until(() => isDone, scheduler.nowMs + commandsMsMax)))
      this.violations.add(phase.pending);
    if (this.violations.all.length === 0) await this.expect(() => this.#unsettled);
  }

  get #unsettled(): string {
    return this.#shards.every(isSettled) ? "" : "a shard does not settle";
  }
}
