import { formatAddress } from "../base/address.ts";
import { homeShard } from "../protocol/shard-map.ts";
import {
  type Assignments,
  type Join,
  type MachineReport,
  type MemberReport,
  memberIdOf,
} from "../shards/control/reports.ts";
import { ControllerLink } from "./controller-link.ts";
import { MachineFiles } from "./machine-files.ts";
import { MachineMembers, type MachineOptions } from "./machine-members.ts";

/** The delay before a failed report is repeated: at first, and after `quietMs`. */
const retryMs = 250;
const slowRetryMs = 1_000;
/** Reports fail during every start and election, so a failure is logged only after it has lasted this long. */
const quietMs = 10_000;

/**
 * Runs the members of one machine. It starts those that have a data directory on its own, and learns from the
 * controller which ones to add. It erases a directory only if the cluster has confirmed that it is not needed.
 */
export class MachineSupervisor {
  readonly members: MachineMembers;
  /** Whether the machine may lack members: it started without data, and has not received its assignments yet. */
  awaitsAssignments = false;
  /** Why the cluster does not add the shards that the `shards` setting asks for, as last reported. */
  refusal: string | undefined;
  readonly #options: MachineOptions;
  readonly #files: MachineFiles;
  readonly #link: ControllerLink;
  /** The cluster ID in the data directories; "" if they have none. */
  #cluster = "";
  #storedSeeds: readonly string[] = [];
  /** Ends the current wait for the controller, because there is something new to report. */
  #interrupt = (): void => {};
  #loop: Promise<void> | undefined;
  #isStopping = false;

  /** Throws KvorumError if the certificate cannot be used. */
  constructor(options: MachineOptions) {
    this.#options = options;
    this.#files = new MachineFiles(options.platform.disk, options.config.data);
    this.#link = new ControllerLink(options.config, options.platform);
    this.members = new MachineMembers(options, () => {
      this.refresh();
      options.onChange?.();
    });
  }

  /** Starts the members that the machine already has, or the first member of a new cluster. */
  async start(): Promise<void> {
    const { config } = this.#options;
    const { members } = this;
    if (config.memory) {
      Object.assign(members, { isNew: true, expected: config.sharding!.shards });
      for (let shard = 0; shard < config.sharding!.shards; shard++) members.start(shard);
      return;
    }
    await this.#files.resumeErasures();
    this.#storedSeeds = await this.#files.readSeeds();
    const shards: number[] = [];
    for (const shard of [homeShard, ...(await this.#files.shards())])
      if (await this.#files.hasData(shard)) shards.push(shard);
    this.awaitsAssignments = shards.length === 0;
    members.isNew = shards.length === 0 && this.#storedSeeds.length === 0;
    // Without --cluster, an empty directory becomes a cluster of its own.
    const founds = config.place.join === undefined && (members.isNew || config.place.listed.size > 1);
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

  /** Stops the members, except that of the shard `kept`. Resolves with whether all of them have stopped cleanly. */
  async stop(kept?: number): Promise<boolean> {
    this.#isStopping = true;
    this.#link.close();
    this.#interrupt();
    const [isClean] = await Promise.all([this.members.stopAll(kept), this.#loop]);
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
      try {
        if (await this.#eraseRemoved()) known = undefined;
        const report = await this.#report();
        // A parent still has all its keys during a split, so a lower maxmemory would reject its writes.
        if (report.members.every(({ split }) => split === undefined)) this.members.shareMemory();
        const reply = this.#link.report(this.members.seeds, this.#cluster, report, known);
        const assignments = await Promise.race([reply, interrupted]);
        if (assignments === undefined || this.#isStopping) continue;
        known = undefined;
        await this.#apply(assignments);
        this.refusal = assignments.refusal;
        this.awaitsAssignments = false;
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
        await this.#pause(isLasting ? slowRetryMs : retryMs);
      }
    }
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
      const { problem } = member;
      // The user may have restarted a member that the supervisor does not restart.
      const isReady =
        shard === homeShard && this.#options.homeRestart === "never" ? member.wasReady : member.isReady;
      const stored = await this.#files.read(shard).catch(() => undefined);
      const isJoining = stored !== undefined && stored.cluster === undefined;
      this.#cluster ||= stored?.cluster ?? "";
      const state = isJoining ? "joining" : isReady ? "ready" : "starting";
      members.push({ shard, state, split: stored?.split, problem });
    }
    return { id: config.id, peer: this.#link.announcedPeer, shards: config.sharding!.shards, members };
  }

  /** Erases the members whose removal their shard has confirmed. Returns whether there were any. */
  async #eraseRemoved(): Promise<boolean> {
    const removed = [...this.members.processes].filter(([, { removal }]) => removal === "erase");
    for (const [shard] of removed) await this.#erase(shard, "is no longer a member");
    return removed.length > 0;
  }

  async #apply({ cluster, seeds, joins, canceled }: Assignments): Promise<void> {
    const { members } = this;
    const hasHome = members.processes.has(homeShard);
    members.seeds = this.#seedsWith(seeds, hasHome);
    // A machine with a member of shard 0 finds the others through it.
    if (!hasHome && seeds.join() !== this.#storedSeeds.join()) {
      await this.#files.saveSeeds(seeds);
      this.#storedSeeds = seeds;
    }
    for (const shard of [...members.processes.keys()]) {
      const stored = await this.#files.read(shard).catch(() => undefined);
      const [current, next] = [members.joins.get(shard), joins.find((join) => join.shard === shard)];
      if (
        stored?.split !== undefined &&
        canceled.includes(stored.split) &&
        (stored.cluster ?? cluster) === cluster
      )
        await this.#eraseCopy(shard);
      else if (
        stored &&
        stored.cluster === undefined &&
        current &&
        JSON.stringify(current) !== JSON.stringify(next)
      )
        await this.#abandonJoin(shard, next !== undefined && next.split === current.split);
    }
    for (const join of joins) if (!members.processes.has(join.shard)) await this.#join(join);
  }

  async #join(join: Join): Promise<void> {
    const { shard, split } = join;
    // A directory may have appeared since the start, and must not be marked as the copy for a split.
    if (await this.#files.hasData(shard)) return this.members.start(shard);
    await this.#files.prepare(shard, split);
    if (shard === homeShard) await this.#files.setHomeProvisional(join.isProvisional === true);
    this.members.start(shard, join);
  }

  /**
   * Stops a member that is no longer wanted or must join elsewhere, unless it has joined at the last moment. An
   * unwanted one is erased now, because a member without a process is not reported and gets no later cancellation.
   */
  async #abandonJoin(shard: number, isWanted: boolean): Promise<void> {
    await this.members.processes.get(shard)?.stop();
    if (await this.#files.hasData(shard)) return this.members.start(shard);
    try {
      if (!isWanted) await this.#files.erase(shard);
    } finally {
      await this.members.stop(shard);
    }
  }

  /** Erases the copy for a canceled split, unless its member has adopted the slots at the last moment. */
  async #eraseCopy(shard: number): Promise<void> {
    await this.members.processes.get(shard)?.stop();
    const stored = await this.#files.read(shard).catch(() => undefined);
    if (stored?.split === undefined) this.members.start(shard);
    else await this.#erase(shard, "was started for a split that is canceled");
  }

  async #erase(shard: number, reason: string): Promise<void> {
    const { config, logger } = this.#options;
    await this.members.processes.get(shard)?.stop();
    await this.#files.erase(shard);
    await this.members.stop(shard);
    logger.info(`${memberIdOf(config.id, shard)} ${reason}: its data was erased`);
    this.#options.onChange?.();
  }
}
