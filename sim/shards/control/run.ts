import { limits } from "../../../src/base/limits.ts";
import type { DiskCall } from "../../../src/platform/disk/disk.ts";
import type { Dialer } from "../../../src/platform/net/net-connect.ts";
import { ReplyError } from "../../../src/protocol/reply.ts";
import { SimProcess } from "../../machine/process.ts";
import { emptyWrite, GreedyClient } from "../../run/greedy-client.ts";
import type { RunOptions, RunSize } from "../../run/options.ts";
import type { Progress } from "../../run/progress.ts";
import type { RunResult } from "../../run/run.ts";
import { FaultCounts } from "../../world/fault-counts.ts";
import type { StormFault } from "../../world/knobs.ts";
import { Auditor } from "../clients/auditor.ts";
import type { Client } from "../clients/client.ts";
import { Connection } from "../clients/connection.ts";
import { createClients } from "../clients/kinds.ts";
import { LeavingClient } from "../clients/queue-client.ts";
import { ScriptClient } from "../clients/script-client.ts";
import { TtlClient } from "../clients/ttl-client.ts";
import { permanentKeys, queueKeys, workloadKeys } from "../clients/workload.ts";
import { NodesRun } from "../nodes-run.ts";
import { isSettled, ShardObserver } from "../observer.ts";
import { Administrator } from "./administrator.ts";
import { Directories } from "./directories.ts";
import { HostFaults, hostFaults, stepFaultNames } from "./faults.ts";
import { HealthProbes } from "./health-probes.ts";
import { Host } from "./host.ts";
import { HostedNode } from "./hosted-node.ts";
import { StaleMaps } from "./stale-maps.ts";
import { OperationSteps } from "./steps.ts";

/** What a series of runs must reach. */
export const controlEvents: readonly string[] = [
  ...["split", "merge", "rebalance", "drain"].flatMap((kind) => [`${kind} done`, `${kind} canceled`]),
  ...["canceled copy erased", "removed member erased", "merged member erased", "dead machine drained"],
  ...stepFaultNames,
];

/** The time for the operations that remain after the faults. */
const operationsMsMax = 120_000;

/**
 * One run in which the production controller and supervisors change a cluster, derived from a seed.
 *
 *     first keys ──► operations, faults and clients ──► faults end ──► a last drain ──► last reads ──► checkers
 */
export class ControlRun extends NodesRun {
  readonly description: string;
  protected readonly nodes: readonly HostedNode[];
  protected readonly clients: readonly Client[];
  protected readonly observer: ShardObserver<HostedNode>;
  readonly #hosts: readonly Host[];
  readonly #kinds: readonly StormFault[];
  readonly #leaksSessions: boolean;
  readonly #faults: HostFaults;
  readonly #administrator: Administrator;
  readonly #auditor: Auditor;
  readonly #dialer: Dialer;
  readonly #health: HealthProbes;
  readonly #directories = new Directories();
  readonly #staleMaps = new StaleMaps();
  readonly #reached = new FaultCounts();
  readonly #steps = new OperationSteps((step, node) => this.#aimAt(step, node));

  constructor(seed: number, options: RunOptions, progress?: Progress) {
    super(seed, options, progress);
    const { world, plan, sockets } = this;
    const random = world.fork();
    // A drain needs one machine more than a shard has voters, and a rebalance raises those to three.
    const ids = Array.from({ length: Math.max(3, plan.members) + 1 }, (_, at) => `n${at + 1}`);
    const cluster = ids
      .slice(0, plan.members)
      .map((id) => `${id}=${id}:17000`)
      .join();
    this.#leaksSessions = GreedyClient.isIn(seed, options);
    const initialShards = options.parameters?.initialShards ?? random.pick([1, 1, 2]);
    const flags = { ...plan.flags, shards: String(Math.min(plan.shards - 1, initialShards) || 1) };
    const onJoin = (host: Host): void => this.#faults.aimAtJoin(host, plan.faults.aimChance);
    const hostParts = { world, sockets, onJoin, onDiskCall: this.#onDiskCall.bind(this) };
    this.#hosts = ids.map(
      (id, at) =>
        new Host(id, { ...flags, ...(at < plan.members ? { cluster } : { join: "n1:17000" }) }, hostParts),
    );
    this.nodes = this.#hosts.flatMap((host) =>
      Array.from({ length: plan.shards + 2 }, (_, shard) => new HostedNode(host, shard)),
    );
    this.#kinds = hostFaults.filter((kind) => options.faults?.includes(kind) ?? true);
    this.#faults = new HostFaults(world, sockets, this.#hosts, this.#kinds);
    this.observer = new ShardObserver(world, this.nodes, (node) => this.#look(node));
    const parts = { ...this.clientParts(), nodes: this.nodes };
    this.#auditor = new Auditor("auditor", parts);
    this.#administrator = new Administrator({
      ...parts,
      plan,
      spares: this.#hosts.slice(plan.members),
      reached: this.#reached,
      onCancel: (shard) => this.#delayCancel(shard),
    });
    this.clients = [
      ...createClients(plan.clients, plan.flags.redirect === "forward", parts),
      new ScriptClient("script", parts),
      new TtlClient("ttl", parts),
      ...(plan.clients > 1 ? [new LeavingClient("leaving", parts)] : []),
    ];
    const prober = new SimProcess("probes", world.scheduler, world.fork());
    sockets.calmClients.add(prober);
    this.#dialer = sockets.dialerOf(prober);
    this.#health = new HealthProbes(world.scheduler, this.#dialer, Number(plan.flags["write-timeout"]));
    this.description = [
      `${plan.operations} operations on ${ids.length} machines, ${plan.members} of them founders`,
      ...Object.entries(flags).map(([name, value]) => `${name} ${value}`),
      `faults ${this.#kinds.join(", ")}`,
      ...(this.#leaksSessions ? ["a client leaks sessions"] : []),
    ].join("; ");
  }

  override get size(): Required<RunSize> {
    return { ...super.size, faults: this.#kinds };
  }

  protected async runPhases(): Promise<void> {
    const isFounded = await this.#complete("the first shard accepts no writes", () => {
      for (const { machine } of this.#hosts.slice(0, this.plan.members)) machine.start();
      return this.#auditor.fill();
    });
    if (!isFounded) return;
    for (const node of this.nodes) void this.#health.watch(node);
    using greedy = this.#leaksSessions ? this.#leakSessions() : undefined;
    if (!(await this.#operate()) || !(await this.#drain())) return;
    await this.#audit();
    if (greedy !== undefined) await this.#expectWrites(greedy);
  }

  protected findings(): Pick<RunResult, "violations" | "reached"> {
    return {
      violations: [...this.#directories.finish(), ...this.#health.checker.finish()],
      reached: [...this.#reached.all, ...this.#faults.aimed.all],
    };
  }

  #leakSessions(): GreedyClient<HostedNode> {
    const greedy = new GreedyClient<HostedNode>(
      this.seed,
      this.world.scheduler,
      ({ client }, words, answered) => {
        const connection = new Connection(this.#dialer, client);
        void connection.send(words).then((reply) => answered(reply ?? new ReplyError("ERR no connection")));
        return () => connection.close();
      },
    );
    greedy.leak(() => (this.#shards.length > 0 ? this.#shards.flat() : this.nodes));
    return greedy;
  }

  /** Checks that each member completes a write, in all shards if it forwards commands. */
  async #expectWrites(greedy: GreedyClient<HostedNode>): Promise<void> {
    const keys = permanentKeys.map((key) => `${key}:absent`).join(" ");
    greedy.probe(
      () => this.#shards.flat(),
      this.plan.flags.redirect === "forward" ? `DEL ${keys}` : emptyWrite,
    );
    await this.expect(() =>
      [...greedy.starved].map(([id, error]) => `${id} cannot write (${error})`).join(", "),
    );
  }

  async #operate(): Promise<boolean> {
    const { plan, clients } = this;
    const { scheduler, trace } = this.world;
    const administrator = this.#administrator;
    for (const client of [...clients, administrator]) client.begin();
    this.#faults.begin(plan.faults.every, plan.faults.aims);
    await this.until(() => administrator.isDone, scheduler.nowMs + plan.seconds * 1000);
    // A removed member is erased after its operation has ended.
    if (plan.faults.aims.some((aim) => aim.endsWith("erasure")))
      await this.until(() => false, scheduler.nowMs + limits.machineSilenceMsMax);
    scheduler.after(0, () => {
      trace.note("the faults end");
      this.#faults.end();
    });
    for (const client of clients) client.leave();
    const unfinished = (): string =>
      administrator.isDone ? "" : `an operation does not end: ${administrator.lastReply}`;
    return (
      (await this.expect(unfinished, operationsMsMax)) &&
      this.expect(() => (clients.every(({ isDone }) => isDone) ? "" : "a client still waits"))
    );
  }

  /**
   * Checks that the faults have left nothing that obstructs a later operation. It retires the machine in the others'
   * --join, which may be dead, and then restarts all machines with their old flags.
   */
  async #drain(): Promise<boolean> {
    const { scheduler } = this.world;
    const founder = this.#hosts[0]!;
    if (!(await this.#settle())) return false;
    if (this.plan.faults.aims.length > 0) return true;
    // A supervisor may still be waiting for a leader that has died.
    await this.until(() => false, scheduler.nowMs + limits.machineSilenceMsMax);
    const mayDie =
      this.#hosts.every(({ machine }) => machine.isUp) &&
      this.#shards.every((members) => countVoters(members) >= 3);
    const hasEnded = await this.#complete("the last drain does not end", async () => {
      if (mayDie && this.nodes[0]!.isInCluster && this.world.fork().chance(0.5)) {
        founder.machine.crash("process", { isMachineOn: false });
        this.#reached.count("dead machine drained");
      }
      const { state, error } = await this.#administrator.execute({
        kind: "drain",
        cancels: false,
        machine: founder.id,
      });
      if (state !== "done") this.violations.add(`Without faults, the last drain has ${state}: ${error}`);
      if (!founder.machine.isUp) founder.machine.start();
    });
    if (!hasEnded || !(await this.#settle())) return false;
    await this.#complete("the machines do not restart", async () => {
      for (const { machine } of this.#hosts) machine.crash("process", { isMachineOn: true });
      for (const { machine } of this.#hosts) machine.start();
    });
    if (!(await this.#settle())) return false;
    for (const { id, host, isInCluster } of this.nodes)
      if (host === founder && isInCluster) this.violations.add(`${id} is left after the drain.`);
    return true;
  }

  async #audit(): Promise<void> {
    const shards = this.#shards;
    for (const members of Object.values(shards))
      if (countVoters(members) < Math.max(this.plan.faults.aims.length > 0 ? 1 : 3, this.plan.members))
        this.violations.add(`Shard ${members[0]!.shard} has only ${countVoters(members)} voters.`);
    this.observer.settled(
      Array.from(shards, (members) => members?.[0]?.ownership?.first ?? -1),
      permanentKeys,
      [...workloadKeys, ...queueKeys],
    );
    const alarm = this.#leaksSessions ? "too many sessions" : undefined;
    await this.#complete("a member is not ready, or has an alarm", () =>
      this.#administrator.untilHealthy(alarm),
    );
    this.#auditor.begin();
    await this.expect(() => (this.#auditor.isDone ? "" : "a key cannot be read"));
  }

  /** The members that the supervisors run, by shard. A merged shard leaves a hole. */
  get #shards(): HostedNode[][] {
    const shards: HostedNode[][] = [];
    for (const node of this.nodes)
      if (node.isInCluster) shards[node.shard] = [...(shards[node.shard] ?? []), node];
    return shards;
  }

  /** Waits until exactly the members of each shard have a process and data. */
  #settle(): Promise<boolean> {
    return this.expect(() => {
      const unsettled = this.#shards.findIndex((members) => members !== undefined && !isSettled(members));
      if (unsettled >= 0) return `shard ${unsettled} does not settle`;
      const merging = this.nodes.find(({ ownership }) => ownership?.exporting ?? ownership?.importing);
      if (merging !== undefined) return `${merging.id} remains in a merge`;
      const left = this.nodes.find((node) => !node.isInCluster && node.identity !== undefined);
      return left === undefined ? "" : `the directory of ${left.id} is not erased`;
    });
  }

  #complete(problem: string, task: () => Promise<void>): Promise<boolean> {
    let isDone = false;
    this.world.scheduler.after(0, async () => {
      await task();
      isDone = true;
    });
    return this.expect(() => (isDone ? "" : `${problem} (${this.#administrator.lastReply})`));
  }

  #look(node: HostedNode): void {
    this.#directories.look(node);
    this.#staleMaps.look(node);
    this.#steps.look(node);
  }

  #aimAt(step: string, { id, host, shard, ownership }: HostedNode): void {
    this.world.trace.note(`${step} at ${id}`);
    // A member that is being erased has no process.
    const process = (host.childOf(shard) ?? host.service!).process;
    this.#faults.aimAtStep(step, host, process, this.plan.faults.aimChance / 5);
    const target = ownership?.exporting && this.#shards[ownership.exporting.into];
    if (target !== undefined) this.#faults.aimAtMergeTarget(step, target);
  }

  /** Often pauses the leader of a shard, so that the supervisors learn of a cancellation before it does. */
  #delayCancel(shard: number | undefined): void {
    for (const node of this.nodes)
      if (node.shard === shard && node.member?.leads)
        this.#faults.pause(node.host, node.host.childOf(shard)!.process, 0.5);
  }

  #onDiskCall(host: Host, call: DiskCall, path: string): void {
    const { aimChance } = this.plan.faults;
    const changes = call === "remove" || call === "rename";
    this.#faults.failCall(host, call, path, aimChance / (changes ? 10 : 50));
    if (changes) this.#faults.aim(host, aimChance / 30);
    const directory = call === "remove" && /^(.*)\/(?:hard-state|identity\.json|wal\/.*)$/.exec(path)?.[1];
    const node = this.nodes.find((one) => one.host === host && one.directory === directory);
    if (node !== undefined) this.#steps.erasing(node);
    const reason = node && this.#directories.erasing(node);
    if (reason !== undefined && path.endsWith("identity.json")) this.#reached.count(`${reason} erased`);
  }
}

function countVoters(members: readonly HostedNode[]): number {
  const configured = members.find(({ member }) => member)?.member?.status.configuration.members ?? [];
  return configured.filter(({ isVoter }) => isVoter).length;
}
