import { formatAddress } from "../base/address.ts";
import { assert } from "../base/assert.ts";
import type { NodeConfig } from "../node/node-config.ts";
import type { Assignments, Join, MachineReport, MemberReport } from "../peers/actions/machines.ts";
import { homeShard } from "../protocol/shard-map.ts";
import { memberIdOf } from "../shards/control/reports.ts";
import { ControllerLink } from "./controller-link.ts";
import { MachineFiles, type StoredMember } from "./machine-files.ts";
import { MachineMembers, type MachineOptions } from "./machine-members.ts";
import { hasMarker } from "./rejoin.ts";
import { RelayTargets } from "./relay-targets.ts";

/** The delay before a failed report is repeated: at first, and after `quietMs`. */
const retryMs = 250;
const slowRetryMs = 1_000;
/** Reports fail during every start and election, so a failure is logged only after it has lasted this long. */
const quietMs = 10_000;

/** The plan to stop a member and erase its directory. */
interface Erasure {
  /** What the log says about the member; undefined for a member that has no data. */
  readonly reason: string | undefined;
  /** Checks the directory once the member has stopped. If it returns true, the member is started again instead. */
  isNeeded: ((stored: StoredMember) => boolean) | undefined;
  /** Why the last attempt has failed. */
  problem?: string;
}

/**
 * Runs the members of one machine. It starts those that have a data directory on its own, and learns from the
 * controller which ones to add. It erases a directory only if the cluster has confirmed that it is not needed.
 */
export class MachineSupervisor {
  readonly members: MachineMembers;
  /** Whether the machine may lack members: it started without data, and has not received all its assignments yet. */
  awaitsAssignments = false;
  /** Why the cluster does not add the shards that the `shards` setting asks for, as last reported. */
  refusal: string | undefined;
  /** Whether the machine is being drained or has been, as last reported. */
  isRetiring = false;
  readonly #options: MachineOptions;
  readonly #files: MachineFiles;
  readonly #link: ControllerLink;
  readonly #relayTargets: RelayTargets;
  /** By shard. An erasure that fails is repeated before each report. */
  readonly #erasures = new Map<number, Erasure>();
  /** The cluster ID in the data directories; "" if they have none. */
  #cluster = "";
  #storedSeeds: readonly string[] = [];
  /** The cluster key that this process has stored with the seeds. */
  #savedKey: string | undefined;
  /** Ends the current wait for the controller, because there is something new to report. */
  #interrupt = (): void => {};
  #loop: Promise<void> | undefined;
  /** Whether the retirement has been logged. */
  #hasRetired = false;
  #relayTo: Assignments["relayTo"];
  /** Why the last attempt to open the client port has failed. */
  #relayProblem: string | undefined;
  #isStopping = false;

  /** Throws KvorumError if the certificate cannot be used. */
  constructor(options: MachineOptions) {
    this.#options = options;
    this.#files = new MachineFiles(options.platform.disk, options.config.data);
    this.#link = new ControllerLink(options.config, options.platform);
    this.#relayTargets = new RelayTargets(options);
    this.members = new MachineMembers(
      options,
      () => {
        this.refresh();
        options.onChange?.();
      },
      (access) => {
        this.#link.follow(access);
        options.relay?.follow(access);
      },
    );
  }

  /** Starts the members that the machine already has, or the first member of a new cluster. */
  async start(): Promise<void> {
    const { config, platform, rejoinMarker } = this.#options;
    const { members } = this;
    if (config.memory) {
      Object.assign(members, { isNew: true, expected: config.sharding!.shards });
      for (let shard = 0; shard < config.sharding!.shards; shard++) members.start(shard);
      return;
    }
    await this.#files.resumeErasures();
    this.#storedSeeds = await this.#files.readSeeds();
    this.#link.clusterKey = await this.#files.readClusterKey();
    const shards: number[] = [];
    for (const shard of [homeShard, ...(await this.#files.shards())])
      if (await this.#files.hasData(shard)) shards.push(shard);
    this.awaitsAssignments = shards.length === 0;
    members.isNew = shards.length === 0 && this.#storedSeeds.length === 0;
    // A machine that knows its cluster waits for assignments. Retired founders would otherwise found a second one.
    const mayBootstrap =
      this.#storedSeeds.length === 0 || (rejoinMarker && !(await hasMarker(platform.disk, rejoinMarker)));
    // Without --cluster, an empty directory becomes a cluster of its own.
    const founds =
      config.place.join === undefined && (members.isNew || (mayBootstrap && config.place.listed.size > 1));
    if (founds && !shards.includes(homeShard)) shards.unshift(homeShard);
    members.expected = members.isNew ? config.sharding!.shards : shards.length;
    members.seeds = this.#seedsWith(this.#storedSeeds, shards.includes(homeShard));
    for (const shard of shards) members.start(shard);
    this.#loop = this.#run();
  }

  /** Sends a new report at once. */
  refresh(): void {
    this.#interrupt();
  }

  get config(): NodeConfig {
    return this.#options.config;
  }

  /** Stops the members, except that of the shard `kept`. Resolves with whether all of them have stopped cleanly. */
  async stop(kept?: number): Promise<boolean> {
    this.#isStopping = true;
    this.#link.close();
    this.#interrupt();
    const [isClean] = await Promise.all([this.members.stopAll(kept), this.#loop]);
    await this.#options.relay?.close();
    return isClean;
  }

  #seedsWith(seeds: readonly string[], hasHome: boolean): string[] {
    const listed = [...this.#options.config.place.listed.values()].map(formatAddress);
    return [...new Set([...(hasHome ? [this.#link.localPeer] : []), ...seeds, ...listed])];
  }

  async #run(): Promise<void> {
    const { logger, homeRestart } = this.#options;
    const { clock } = this.#options.platform;
    let known: Assignments | undefined;
    let [answeredMs, hasLogged] = [clock.monotonicMs(), false];
    while (!this.#isStopping) {
      const interrupted = new Promise<undefined>((resolve) => {
        this.#interrupt = () => resolve(undefined);
      });
      const isRemoved = this.#mayBeExpelled;
      try {
        // Without `known`, the controller replies at once.
        if ((await this.#executeErasures()) || (isRemoved && !this.members.isExpelled)) known = undefined;
        await this.#updateRelay();
        if (known !== undefined) this.#logRetirement();
        const report = await this.#report();
        this.members.shareMemory(report.members.some(({ split }) => split !== undefined));
        const reply = this.#link.report(this.members.seeds, this.#cluster, report, known);
        const assignments = await Promise.race([reply, interrupted]);
        if (assignments === undefined || this.#isStopping) continue;
        known = undefined;
        await this.#apply(assignments);
        this.refusal = assignments.refusal;
        this.members.merging = assignments.merging;
        this.awaitsAssignments &&= assignments.isPartial === true;
        this.members.isExpelled = isRemoved && this.#mayBeExpelled;
        this.#options.onChange?.();
        [known, answeredMs, hasLogged] = [assignments, clock.monotonicMs(), false];
      } catch (error) {
        const isLasting = clock.monotonicMs() - answeredMs > quietMs;
        // `kvorum cluster` reports the exits of its nodes, which are the only cause there.
        if (isLasting && !hasLogged && !this.#isStopping && homeRestart === "always")
          logger.error(
            `cannot report to the leader of shard 0, and keeps trying: ${(error as Error).message}`,
          );
        hasLogged = isLasting;
        if (isLasting && this.#mayBeExpelled) {
          this.members.isExpelled = true;
          this.#options.onChange?.();
        }
        await this.#pause(isLasting ? slowRetryMs : retryMs);
      }
    }
  }

  async #updateRelay(): Promise<void> {
    const { relay, logger } = this.#options;
    if (relay === undefined) return;
    if (this.#relayTo === undefined || this.members.processes.has(homeShard)) return relay.close();
    const targets = await this.#relayTargets.select(this.#relayTo, (peer) =>
      this.#link.accessDifferenceAt(peer, this.#cluster),
    );
    if (targets === undefined) return relay.close();
    // The operator may have given the port to another program.
    const problem = await relay.open(targets).then(
      () => undefined,
      ({ message }: Error) => message,
    );
    if (problem !== undefined && problem !== this.#relayProblem)
      logger.error(`cannot open the client port of this drained machine, and keeps trying: ${problem}`);
    this.#relayProblem = problem;
  }

  get #mayBeExpelled(): boolean {
    const isKept =
      this.members.processes.get(homeShard)?.removal === "keep" && !this.#erasures.has(homeShard);
    return isKept && !this.isRetiring;
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#options.platform.clock.after(this.#isStopping ? 0 : ms, resolve, true);
      this.#interrupt = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  async #report(): Promise<MachineReport> {
    const { config } = this.#options;
    const members: MemberReport[] = [];
    for (const [shard, member] of this.members.processes) {
      const erasure = this.#erasures.get(shard);
      const problem = erasure?.problem ?? member.problem;
      // The user may have restarted a member that the supervisor does not restart.
      const isReady =
        shard === homeShard && this.#options.homeRestart === "never" ? member.wasReady : member.isReady;
      const stored = await this.#files.read(shard).catch(() => undefined);
      const isUnbound = stored
        ? stored.cluster === undefined
        : this.members.joins.has(shard) && !member.wasReady;
      const isJoining = isUnbound && erasure === undefined;
      this.#cluster ||= stored?.cluster ?? "";
      this.#link.clusterKey = stored?.key ?? this.#link.clusterKey;
      const state = isJoining ? "joining" : isReady ? "ready" : "starting";
      members.push({ shard, state, split: stored?.split, incarnation: stored?.incarnation, problem });
    }
    return {
      id: config.id,
      peer: this.#link.announcedPeer,
      shards: config.sharding!.shards,
      memory: this.members.memory,
      isNew: this.members.isNew,
      founders: config.place.listed.size,
      members,
    };
  }

  async #apply({
    cluster,
    seeds,
    joins,
    canceled,
    merged = [],
    removed = [],
    isRetiring = false,
    relayTo,
  }: Assignments): Promise<void> {
    const { members } = this;
    assert(!merged.includes(homeShard), "shard 0 is never merged into another shard");
    const hasHome = members.processes.has(homeShard);
    this.isRetiring = isRetiring;
    members.isReleased =
      isRetiring &&
      relayTo === undefined &&
      (members.isReleased || (this.#relayTo !== undefined && !hasHome));
    this.#relayTo = relayTo;
    members.seeds = this.#seedsWith(seeds, hasHome);
    // A founder needs no stored addresses while it has its member of shard 0, and its settings name the others.
    const configured = this.#seedsWith([this.#link.announcedPeer], true);
    const isFounder = hasHome && !isRetiring && seeds.every((seed) => configured.includes(seed));
    const { clusterKey } = this.#link;
    const isStored =
      seeds.join() === this.#storedSeeds.join() && (seeds.length === 0 || clusterKey === this.#savedKey);
    if ((!isFounder || removed.length > 0) && !isStored) {
      await this.#files.saveSeeds(seeds, clusterKey);
      [this.#storedSeeds, this.#savedKey] = [seeds, clusterKey];
    }
    for (const shard of [...members.processes.keys()]) {
      const stored = await this.#files.read(shard).catch(() => undefined);
      if (stored === undefined || this.#erasures.has(shard)) continue;
      const [current, next] = [members.joins.get(shard), joins.find((join) => join.shard === shard)];
      const isCanceled = stored.split !== undefined && canceled.includes(stored.split);
      // Until it has stopped, a member may still adopt its slots or complete its join.
      if (isCanceled && (stored.cluster ?? cluster) === cluster)
        this.#erasures.set(shard, {
          reason: "was started for a split that is canceled",
          isNeeded: ({ split }) => split === undefined,
        });
      else if (stored.cluster === cluster && removed.includes(stored.incarnation!))
        this.#erasures.set(shard, {
          reason: "is no longer a member",
          isNeeded: ({ incarnation }) => incarnation !== stored.incarnation,
        });
      else if (merged.includes(shard) && stored.cluster === cluster)
        this.#erasures.set(shard, { reason: "belongs to a shard that was merged", isNeeded: undefined });
      else if (stored.cluster === undefined && current && JSON.stringify(current) !== JSON.stringify(next)) {
        if (next !== undefined && next.split === current.split) await this.#redirect(next);
        else this.#erasures.set(shard, { reason: undefined, isNeeded: (now) => now.cluster !== undefined });
      }
    }
    await this.#executeErasures();
    for (const join of joins) if (!members.processes.has(join.shard)) await this.#join(join);
  }

  #logRetirement(): void {
    const { config, logger } = this.#options;
    const hasRetired = this.isRetiring && this.members.processes.size === 0;
    if (hasRetired && !this.#hasRetired)
      logger.info(`${config.id} is retired: stop it, or run kvorum shard rebalance to use it again`);
    this.#hasRetired = hasRetired;
  }

  async #join(join: Join): Promise<void> {
    const { shard, split } = join;
    if (shard === homeShard) await this.#options.relay?.close();
    // A directory may have appeared since the start, and must not be marked as the copy for a split.
    if (await this.#files.hasData(shard)) return this.members.start(shard);
    await this.#files.prepare(shard, split);
    if (shard === homeShard) await this.#files.setHomeProvisional(join.isProvisional === true);
    this.members.start(shard, join);
  }

  /** Restarts a member that must ask another peer to add it. */
  async #redirect(join: Join): Promise<void> {
    await this.members.processes.get(join.shard)!.stop();
    this.members.start(join.shard, join);
  }

  /** Executes the planned erasures, and those of members whose shard has confirmed their removal. Returns whether any has ended. */
  async #executeErasures(): Promise<boolean> {
    const { config, logger, onChange } = this.#options;
    for (const [shard, { removal }] of this.members.processes)
      if (removal === "erase" && !this.#erasures.has(shard))
        this.#erasures.set(shard, { reason: "is no longer a member", isNeeded: undefined });
    const count = this.#erasures.size;
    for (const [shard, erasure] of this.#erasures)
      try {
        await this.#erase(shard, erasure);
        this.#erasures.delete(shard);
        onChange?.();
      } catch (error) {
        const problem = `its old directory cannot be erased: ${(error as Error).message}`;
        if (erasure.problem === undefined)
          logger.error(`${memberIdOf(config.id, shard)}: ${problem}; retrying`);
        erasure.problem = problem;
      }
    return this.#erasures.size < count;
  }

  async #erase(shard: number, erasure: Erasure): Promise<void> {
    const { config, logger } = this.#options;
    const { members } = this;
    await members.processes.get(shard)?.stop();
    if (erasure.isNeeded !== undefined) {
      const stored = await this.#files.readIfIntact(shard);
      if (stored === undefined || erasure.isNeeded(stored))
        return members.start(shard, members.joins.get(shard));
      // A directory that is partly erased must never be opened again.
      erasure.isNeeded = undefined;
    }
    assert(members.processes.get(shard)?.isStopped !== false, "a member is erased only after it has stopped");
    await this.#files.erase(shard);
    await members.stop(shard);
    if (erasure.reason !== undefined)
      logger.info(`${memberIdOf(config.id, shard)} ${erasure.reason}: its data was erased`);
  }
}
