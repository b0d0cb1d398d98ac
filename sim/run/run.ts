import { limits } from "../../src/base/limits.ts";
import { observeReached } from "../../src/base/reached.ts";
import type { Member } from "../../src/raft/configuration.ts";
import { tickMs } from "../../src/replica/tick.ts";
import type { Server } from "../../src/server/server.ts";
import type { ServerSettings } from "../../src/settings/settings.ts";
import { lowerLimits } from "../../test/support/with-limits.ts";
import { type Violation, Violations } from "../checkers/checker.ts";
import { checkHistory, type Judgement } from "../checkers/history.ts";
import { checkList, journalKey, queueKey } from "../checkers/lists.ts";
import { QueryChecker } from "../checkers/queries.ts";
import { showOperation } from "../checkers/show.ts";
import type { SimMachine } from "../machine/machine.ts";
import { calmNetwork } from "../network/network.ts";
import { SimSockets } from "../network/sockets.ts";
import { Prng } from "../prng.ts";
import { FaultCounts } from "../world/fault-counts.ts";
import { describeKnobs, drawKnobs, type Knobs } from "../world/knobs.ts";
import { beginOutage } from "../world/outage.ts";
import { Storm } from "../world/storm.ts";
import { SimWorld } from "../world/world.ts";
import { entriesOf } from "./ask-engine.ts";
import { checkAtRest, restingMember, startNewMember } from "./at-rest.ts";
import { SimClient } from "./client.ts";
import { ClusterObserver } from "./cluster-observer.ts";
import { CollectionSource } from "./collections.ts";
import { sliceEtcdRequests } from "./etcd/slicing.ts";
import type { FeatureClient } from "./feature-client.ts";
import { clientOf, featuresOf } from "./feature-clients.ts";
import { GreedyClient, sendOverLink } from "./greedy-client.ts";
import { describeLimits, drawLimits, type Limits } from "./low-limits.ts";
import { type NodeProcess, SimNode } from "./node.ts";
import { serverOf } from "./node-server.ts";
import { ClusterOperator } from "./operator.ts";
import { limited, type RunOptions, type RunSize } from "./options.ts";
import { knobsOf } from "./parameters.ts";
import { drawPrograms, Programs } from "./programs/programs.ts";
import { Progress, StandStill } from "./progress.ts";
import { votersOf } from "./raft-observer.ts";
import { ReadGroupCounter } from "./read-groups.ts";
import { Recorder } from "./recorder.ts";
import { checkRecovery } from "./recovery.ts";
import {
  ActionSource,
  describeWorkload,
  drawWorkload,
  leaseReader,
  Numbers,
  type WorkloadOptions,
} from "./workload.ts";

export interface RunResult {
  readonly seed: number;
  readonly violations: readonly Violation[];
  readonly traceHash: string;
  readonly traceLines: readonly string[];
  readonly description: string;
  readonly simulatedMs: number;
  readonly events: number;
  readonly operations: Readonly<Record<"known" | "unknown" | "failed", number>>;
  /** The number of read groups, and of those with several reads. Only runs of a single Raft group count them. */
  readonly readGroups?: ReadGroupCounter["counts"];
  /**
   * The number of keys for which the linearizability search gave up, so that only the replay checked them.
   */
  readonly undecided: number;
  readonly faults: readonly (readonly [kind: string, count: number])[];
  /** How often each named state in points.ts was reached. */
  readonly reached: readonly (readonly [point: string, count: number])[];
}

/** A disk may hang for 30 s after the storm ends, and an election must follow. */
const convergeMsMax = 90_000;
/**
 * Operations record their cluster time and revision, so expiry is checked exactly, and the replay covers keys
 * for which the linearizability search would take too long.
 */
const judging = {
  tolerance: { drift: 0, lateMs: 0 },
  ...{ configurationsMax: 20_000, stepsMax: 300_000, mayGiveUp: true },
};
/** The time for operations in flight to complete: the longest write timeout plus the clients' own timeout. */
const restMsMax = 60_000;
/** The time for a write after convergence. It ends before the session of a crashed member expires and frees a slot. */
const writeMsMax = 35_000;
/**
 * How far the replicated wall time may be from the median of the clocks. It corrects only differences above a
 * second, a leader trusts its own clock up to a second from the others, and their reports are delayed.
 */
const wallOffMsMax = 3 * limits.wallClockOffMsMax;
/** How long clients work without faults before and after an outage. */
const aroundOutageMs = 2_000;
/** How many maximum election timeouts the idle cluster is observed for after it has converged. */
const timeoutsOfRest = 2;
/** With shorter timeouts, late timers and slow disks alone cause elections. */
const restTicksMin = 15;

/**
 * One run: a cluster of production nodes and its clients, derived from a seed.
 *
 *     storm and clients (safety) ──► everything heals (liveness) ──► all agree ──► checkers
 */
export class SimRun {
  readonly world: SimWorld;
  readonly #seed: number;
  readonly #seconds: number;
  readonly #leaksSessions: boolean;
  readonly #checksResources: boolean;
  readonly #limits: Limits;
  readonly #nodes: SimNode[] = [];
  readonly #sockets: SimSockets;
  readonly #clients: SimClient[] = [];
  readonly #featureClients: readonly FeatureClient[];
  readonly #watch: ClusterObserver;
  readonly recorder: Recorder;
  readonly #workload: WorkloadOptions;
  readonly #operator: ClusterOperator;
  readonly #programs: Programs | undefined;
  readonly #violations = new Violations("run");
  readonly #crashes = new Violations("crash");
  #ofLists: readonly Violation[] = [];
  #ofResources: readonly Violation[] = [];
  readonly #reached = new FaultCounts();
  readonly #queries = new QueryChecker((state) => this.#reached.count(state));
  readonly #progress: Progress;

  constructor(seed: number, options: RunOptions = {}, progress: Progress = new Progress()) {
    this.#seed = seed;
    this.#progress = progress;
    const random = new Prng(seed);
    const { parameters } = options;
    this.#leaksSessions = GreedyClient.isIn(seed, options);
    this.#checksResources = parameters?.checksResources ?? true;
    const knobs = parameters === undefined ? drawKnobs(random) : knobsOf(parameters);
    const drawn = {
      knobs,
      workload: parameters?.workload ?? drawWorkload(new Prng(random.uint32()), knobs.voters),
    };
    const { knobs: own, workload, seconds } = limited(drawn, options);
    this.world = new SimWorld(random, own);
    this.#sockets = new SimSockets(this.world.scheduler, this.world.fork());
    this.#seconds = seconds;
    this.#workload = workload;
    const first = firstMembers(own);
    this.#watch = new ClusterObserver(this.world, this.#nodes, () => this.recorder, {
      first: { members: first },
      convergeWithinUs: convergeMsMax * 1000,
    });
    this.recorder = new Recorder(this.world.scheduler, () => this.#watch.clusterTime);
    this.#watch.onDied = ({ process }) => this.#sockets.left(process);
    this.#watch.onRefused = (nodeProcess, error) => this.#refused(nodeProcess, error);
    this.world.leading = () => this.#leading;
    const usual = parameters === undefined ? drawPrograms(seed) : { programs: 0, applications: 0 };
    const { programs = usual.programs, applications = usual.applications } = options;
    const counts = { programs, applications };
    this.#limits = parameters?.limits ?? drawLimits(seed, programs + applications === 0);
    if (programs + applications > 0)
      this.#programs = new Programs({
        world: this.world,
        nodes: this.#nodes,
        sockets: this.#sockets,
        seed,
        counts,
        parameters,
      });
    if (parameters !== undefined) this.world.network.oldReleases = 0;
    this.#addNodes(first);
    this.#addClients();
    const shared = { world: this.world, sockets: this.#sockets, nodes: this.#nodes, reached: this.#reached };
    this.#featureClients = (parameters?.features ?? featuresOf(seed)).map((feature) =>
      clientOf(feature, { ...shared, usesLeases: workload.usesLeases === true }),
    );
    this.#operator = new ClusterOperator(this.world, this.#nodes);
  }

  get description(): string {
    const { programs, applications } = this.size;
    const words = [describeKnobs(this.world.knobs), describeWorkload(this.#workload)];
    if (programs > 0) words.push(`${programs} programs`);
    if (applications > 0) words.push(`${applications} applications`);
    if (this.#leaksSessions) words.push("a client leaks sessions");
    return [...words, ...describeLimits(this.#limits)].join("; ");
  }

  /** The dimensions of the run that shrinking can reduce. */
  get size(): Required<RunSize> {
    const { voters, learners, faults, network } = this.world.knobs;
    const isCalm = network === calmNetwork;
    const { programs = 0, applications = 0 } = this.#programs?.counts ?? {};
    return {
      ...{ seconds: this.#seconds, voters, learners, clients: this.#clients.length },
      ...{
        shards: 1,
        stalls: 0,
        failovers: 0,
        commands: 0,
        operations: 0,
        aims: [],
        programs,
        applications,
        faults,
        isCalm,
      },
    };
  }

  async run(): Promise<RunResult> {
    using _limits = lowerLimits(this.#limits);
    using _slices = sliceEtcdRequests();
    using _queries = this.#queries.observe();
    using readGroups = new ReadGroupCounter();
    observeReached((point) => this.#reached.count(point));
    using greedy = this.#leaksSessions
      ? new GreedyClient(
          this.#seed,
          this.world.scheduler,
          sendOverLink(this.world.scheduler, this.#watch.settlement),
        )
      : undefined;
    greedy?.leak(() => this.#nodes);
    try {
      await this.#safety();
      await this.#liveness(greedy);
    } catch (error) {
      if (error instanceof StandStill) this.#violations.add(error.message);
      else this.#crashes.add(`A node has crashed: ${error instanceof Error ? error.stack : error}`);
    }
    this.#stopAll();
    this.#programs?.close();
    observeReached(undefined);
    await checkRecovery(this.#seed, this.#nodes, this.#watch.checkers.states, this.world.faults).catch(
      (error: Error) => this.#violations.add(`Point-in-time recovery fails: ${error.stack}`),
    );
    return { ...this.#result(), readGroups: readGroups.counts };
  }

  async #safety(): Promise<void> {
    const { machines } = this.world;
    for (const machine of machines) machine.start();
    for (const client of [...this.#clients, ...this.#featureClients]) client.begin();
    this.#programs?.begin();
    const storm = new Storm(this.world, this.#operator);
    storm.begin();
    await this.#advance(this.#seconds * 1000);
    storm.end();
    if (this.world.knobs.outageMs > 0) await this.#outage();
  }

  /** Takes the quorum away for a long time. Clients keep trying, less often, and continue after it. */
  async #outage(): Promise<void> {
    const { scheduler, knobs } = this.world;
    await this.#advance(scheduler.nowMs + aroundOutageMs);
    const end = beginOutage(this.world);
    for (const client of this.#clients) client.slowdown = knobs.outageMs / aroundOutageMs;
    await this.#advance(scheduler.nowMs + knobs.outageMs);
    end();
    for (const client of this.#clients) client.slowdown = 1;
    await this.#advance(scheduler.nowMs + aroundOutageMs);
  }

  /**
   * Waits for the last replies. Clients roll transactions back with endless scripts, and the throttle would delay each
   * of those by more than a minute, so it is switched off meanwhile.
   */
  async #untilClientsRest(limitMs: number): Promise<boolean> {
    using _unthrottled = lowerLimits({ throttleFactorMin: 0, throttleFactorMax: 0 });
    for (const { alive } of this.#nodes) alive?.server?.throttle.end();
    const clients = [...this.#clients, ...this.#featureClients];
    return await this.#until(() => clients.every((client) => client.isAtRest), limitMs);
  }

  /** Waits until all members have applied the log. On a slow disk that takes minutes, so it waits while the backlog shrinks. */
  async #untilSettled(): Promise<boolean> {
    const isDone = (): boolean => this.#isSettled && !this.#operator.isBusy;
    const backlog = (): number =>
      Math.max(
        ...this.#members.map(
          ({ alive }) => (alive?.member?.status?.lastIndex ?? 0) - (alive?.member?.appliedIndex ?? 0),
        ),
      );
    for (let before = Number.POSITIVE_INFINITY; backlog() < before;) {
      before = backlog();
      if (await this.#until(isDone, this.world.scheduler.nowMs + restMsMax)) return true;
    }
    return false;
  }

  async #liveness(greedy: GreedyClient | undefined): Promise<void> {
    const { scheduler } = this.world;
    const { convergence } = this.#watch.checkers;
    convergence.healed(() => this.#watch.members, scheduler.nowMs * 1000);
    for (const client of this.#clients) client.isLeaving = true;
    this.#sockets.isCalm = true;
    // Programs repeat their last writes until they succeed, which they never would in a full store.
    if (this.#programs !== undefined) for (const node of this.#nodes) node.hasMemoryLimit = false;
    for (const client of this.#featureClients) client.leave();
    this.#programs?.leave();
    const limitMs = scheduler.nowMs + convergeMsMax;
    if (!(await this.#until(() => convergence.isReached(scheduler.nowMs * 1000), limitMs))) {
      // Record the failure while the nodes are alive, since dead nodes report no membership.
      convergence.isReached(limitMs * 1000 + 1);
      return;
    }
    if (greedy !== undefined) await this.#checkWrites(greedy);
    if (!(await this.#untilClientsRest(limitMs + restMsMax)))
      this.#violations.add("Clients still wait for replies, long after everything was healed.");
    const haveEnded = (): boolean => this.#programs?.waitsFor === undefined;
    if (!(await this.#until(haveEnded, scheduler.nowMs + restMsMax)))
      this.#violations.add(`Long after everything was healed, ${this.#programs!.waitsFor}.`);
    for (const client of this.#clients) client.close();
    // Wait until the nodes have noticed the closed connections.
    await this.#advance(scheduler.nowMs + 10);
    if (!(await this.#until(() => this.#followsWall, scheduler.nowMs + restMsMax)))
      this.#violations.add("Keys that end at a point of the calendar go by the clocks of a minority.");
    if (!(await this.#untilSettled()))
      this.#violations.add(`The nodes do not come to the same state: ${this.#stateSummary}.`);
    else {
      for (const { nodeProcess } of this.#members) this.#watch.hash(nodeProcess!);
      this.#judgeState();
      await this.#rest();
      if (!this.#checksResources) return;
      this.#programs?.close();
      this.#ofResources = await checkAtRest({
        seed: this.#seed,
        ids: this.#nodes.map(({ id }) => id),
        newMember: await startNewMember(this.#nodes[0]!, this.#featureSettings),
        members: this.#members.map(({ nodeProcess }) => restingMember(nodeProcess!)),
        advance: (ms) => this.#advance(scheduler.nowMs + ms),
      });
    }
  }

  async #checkWrites(greedy: GreedyClient): Promise<void> {
    greedy.probe(() => this.#members);
    await this.#until(() => greedy.starved.size === 0, this.world.scheduler.nowMs + writeMsMax);
    greedy.isLeaking = false;
    for (const [id, error] of greedy.starved)
      this.#violations.add(`${id} completes no write after a client has leaked sessions: ${error}`);
    // A command at a node outside the cluster is answered only at its timeout.
    await this.#until(() => greedy.pending === 0, this.world.scheduler.nowMs + writeMsMax);
  }

  /** Checks the final state on one member, since all have the same state. */
  #judgeState(): void {
    const engine = this.#members[0]!.nodeProcess!.engine!;
    const isWhole =
      this.#workload.flushChance === 0 && this.world.knobs.cache?.policy.startsWith("allkeys") !== true;
    this.#ofLists = [journalKey, queueKey].flatMap((key) =>
      checkList(key, this.recorder.others, entriesOf(engine, key), isWhole),
    );
    this.#programs?.judge(engine, isWhole);
  }

  /**
   * Whether at most half of the voters' clocks are ahead of the replicated wall time, and at most half behind
   * it.
   */
  get #followsWall(): boolean {
    return this.#members.every(({ nodeProcess }) => {
      const wallMs = nodeProcess?.wallMs;
      if (wallMs === undefined) return true;
      const voters = votersOf(nodeProcess!.member!.status.configuration);
      const offMs = this.#nodes
        .filter(({ id }) => voters.includes(id))
        .map(({ machine }) => machine.time.wallMs() - wallMs);
      const isAtMostHalf = (count: number): boolean => count <= voters.length / 2;
      return (
        isAtMostHalf(offMs.filter((ms) => ms > wallOffMsMax).length) &&
        isAtMostHalf(offMs.filter((ms) => ms < -wallOffMsMax).length)
      );
    });
  }

  /** Checks that an idle, healthy cluster keeps its leader. */
  async #rest(): Promise<void> {
    const { scheduler, knobs } = this.world;
    if (knobs.raft.checkQuorumTicks < restTicksMin) return;
    // Half-open connections have been detected by then.
    await this.#advance(scheduler.nowMs + 2 * calmNetwork.stallMsMax);
    await this.#until(() => this.#isSettled, scheduler.nowMs + restMsMax);
    const before = this.#terms;
    await this.#advance(scheduler.nowMs + timeoutsOfRest * knobs.raft.electionTicksMax * tickMs);
    if (this.#terms !== before)
      this.#violations.add(`There are elections, and nothing is wrong: ${before}, and then ${this.#terms}.`);
  }

  get #isSettled(): boolean {
    return this.#areEven && this.#leading.length === 1;
  }

  get #terms(): string {
    const states = this.#members.map(({ id, nodeProcess }) => {
      const { role, term } = nodeProcess!.member!.status;
      return `${id} ${role} in term ${term}`;
    });
    return states.join(", ");
  }

  get #leading(): readonly SimMachine[] {
    return this.#nodes.filter(({ alive }) => alive?.member?.consensus.leads).map(({ machine }) => machine);
  }

  get #members(): SimNode[] {
    const { members } = this.#watch;
    return this.#nodes.filter(({ id }) => members.includes(id));
  }

  /** Whether all members have applied the whole log. */
  get #areEven(): boolean {
    const members = this.#members.map(({ alive }) => alive?.member);
    if (members.length === 0) return false;
    const last = members[0]?.status?.lastIndex ?? 0;
    return members.every(
      (member) =>
        member?.status.lastIndex === last && member.appliedIndex === last && member.isBetweenEntries,
    );
  }

  get #stateSummary(): string {
    return this.#nodes
      .map(({ id, nodeProcess }) => {
        const { role, term, lastIndex, commitIndex } = nodeProcess?.member?.status ?? {};
        return `${id} ${role} term ${term} last ${lastIndex} committed ${commitIndex} applied ${nodeProcess?.member?.appliedIndex}`;
      })
      .join("; ");
  }

  /** Kills all processes, so that no node code runs any more. */
  #stopAll(): void {
    for (const { process } of this.world.machines) process?.kill();
  }

  #advance(untilMs: number): Promise<boolean> {
    return this.#until(() => false, untilMs);
  }

  #until(isDone: () => boolean, limitMs: number): Promise<boolean> {
    const { scheduler } = this.world;
    return scheduler.runUntil(() => {
      this.#progress.at(scheduler.nowMs, scheduler.events);
      this.#watch.look();
      return isDone();
    }, limitMs);
  }

  #result(): RunResult {
    const { world } = this;
    const { known, unknown, failed } = this.recorder.counts;
    const judgements = this.#judgeHistory();
    return {
      seed: this.#seed,
      violations: [
        ...[...this.#crashes.all, ...this.#violations.all, ...this.#ofResources, ...this.#ofLists],
        ...this.#featureClients.flatMap((client) => client.finish()),
        ...(this.#programs?.finish() ?? []),
        ...this.#watch.finish(),
        ...this.#queries.finish(),
        ...judgements.flatMap(({ violations }) => violations),
      ],
      traceHash: world.trace.hash,
      traceLines: world.trace.lines,
      description: this.description,
      simulatedMs: world.scheduler.nowMs,
      events: world.scheduler.events,
      operations: { known, unknown, failed },
      undecided: judgements.reduce((sum, { undecided = 0 }) => sum + undecided, 0),
      faults: world.faults.all,
      reached: this.#reached.all,
    };
  }

  #judgeHistory(): Judgement[] {
    for (const operation of this.recorder.beforeTheirTime)
      this.#violations.add(
        `Happened at a time before that of what was applied before it began: ${showOperation(operation)}`,
      );
    return [...checkHistory(this.recorder.history, judging)];
  }

  // The cluster

  #addNodes(members: readonly Member[]): void {
    const { knobs } = this.world;
    const random = this.world.fork();
    const count = members.length;
    const spares = Array.from({ length: knobs.spares }, (_, i) => ({ id: `n${count + i + 1}` }));
    const identity = {
      clusterId: random.bytes(16).toString("hex"),
      hashKey: [random.uint32() | 0, random.uint32() | 0] as const,
    };
    for (const { id } of [...members, ...spares]) {
      const first = { members: members.some((one) => one.id === id) ? members : [] };
      const opened = (nodeProcess: NodeProcess) => this.#opened(nodeProcess);
      const node = new SimNode(id, { knobs, identity, first, opened }, this.#watch);
      node.machine = this.world.add(id, (platform) => node.start(platform));
      this.#nodes.push(node);
    }
  }

  #addClients(): void {
    const numbers = new Numbers();
    const { clients, usesLeases } = this.#workload;
    for (let i = 0; i < clients + (usesLeases && clients > 1 ? 1 : 0); i++) {
      const workload = i < clients ? this.#workload : { ...this.#workload, ...leaseReader };
      const random = this.world.fork();
      const isOfCollections = i < clients && i % 4 === 1;
      const Source = isOfCollections ? CollectionSource : ActionSource;
      this.#clients.push(
        new SimClient({
          source: new Source(random, workload, numbers),
          ...{ name: `c${i + 1}`, nodes: this.#nodes, scheduler: this.world.scheduler, random },
          ...{ recorder: this.recorder, watch: this.#watch, workload },
          voters: this.world.knobs.voters,
          numbers,
          hasSession: isOfCollections ? random.chance(0.5) : i % 3 === 2,
          ignoresErrors: i % 2 === 0,
        }),
      );
    }
  }

  get #featureSettings(): Partial<ServerSettings> {
    return { maxmemoryDatabases: this.#featureClients.flatMap(({ databases = [] }) => databases) };
  }

  #opened(nodeProcess: NodeProcess): Server {
    const programs = this.#programs;
    programs?.opened(nodeProcess);
    return serverOf(nodeProcess, this.#sockets, (message) => this.#violations.add(message), {
      ...this.#featureSettings,
      ...(programs && { historyBytesMax: programs.historyBytesMax }),
      // Eviction would remove the keys of locks and leases.
      ...(programs?.counts.programs && { maxmemoryBytes: 0 }),
    });
  }

  #refused(nodeProcess: NodeProcess, error: unknown): void {
    if (nodeProcess.node.isForeign && String(error).includes("belongs to node")) {
      this.world.faults.count("foreign directory refused");
      return;
    }
    if (nodeProcess.node.hasOldVote && String(error).includes("hard-state is inconsistent")) {
      this.world.faults.count("old vote refused");
      return;
    }
    if (nodeProcess.node.isDamaged) {
      nodeProcess.node.wasRefused = true;
      this.world.faults.count("damage refused");
      return;
    }
    if (nodeProcess.node.machine.hasDiskFault) {
      this.world.faults.count("start refused by the disk");
      return;
    }
    this.#violations.add(
      `${nodeProcess.id} does not start: ${error instanceof Error ? error.stack : String(error)}`,
    );
  }
}

function firstMembers({ voters, learners }: Knobs): readonly Member[] {
  return Array.from({ length: voters + learners }, (_, i) => {
    return { id: `n${i + 1}`, isVoter: i < voters, about: "1" };
  });
}
