import type { Address } from "../../base/address.ts";
import { KvorumError } from "../../base/errors.ts";
import { systemClock } from "../../platform/clock.ts";
import { poll } from "../../platform/retry.ts";
import { advanceTime, applySentCommands } from "./advance-time.ts";
import { type PlannedMember, planMembers } from "./cluster-plan.ts";
import { embeddedLogger } from "./logger.ts";
import { ClusterMember, type Member } from "./member.ts";
import { dataDiskFor, pollMs } from "./node-run.ts";
import type { ClusterOptions, HostOptions, PolicyOptions } from "./options.ts";
import { Resources } from "./resources.ts";

/** A member of the cluster, or its ID. */
type MemberOrId = Member | string;

/** How long to wait for a leader or for members to catch up, as a multiple of the election timeout. */
const waitElections = 100;

/**
 * Starts a cluster in this process, and resolves when every member serves reads and writes. By default it has
 * three members on free ports of 127.0.0.1, writes no files and logs nothing.
 */
export function startCluster<Policy extends string = string>(
  options: ClusterOptions & PolicyOptions<Policy> = {},
): Promise<EmbeddedCluster> {
  return EmbeddedCluster.start(options);
}

/** A cluster whose members run in this process. */
export class EmbeddedCluster implements AsyncDisposable {
  /** All members, running or not. Their IDs are "n1", "n2" and so on. */
  readonly members: readonly Member[];
  /** HOST:PORT of each member, for Redis clients. */
  readonly addresses: readonly string[];
  readonly #members: readonly ClusterMember[];
  /** Holds the reservations of the members' ports. */
  readonly #resources: Resources;
  readonly #waitMsMax: number;
  /** The side of the partition on which each member is. Members that are absent form one more side. */
  #sides: ReadonlyMap<ClusterMember, number> = new Map();
  /** The number of members that are being restarted. */
  #restarts = 0;
  #isStopped = false;

  private constructor(plan: readonly PlannedMember[], resources: Resources, { logger }: HostOptions) {
    this.#members = plan.map((planned) => this.#createMember(planned, logger));
    this.#resources = resources;
    this.#waitMsMax = waitElections * plan[0]!.config.electionTimeoutMs;
    this.members = [...this.#members];
    this.addresses = this.#members.map(({ address }) => address);
  }

  static async start(options: ClusterOptions): Promise<EmbeddedCluster> {
    const resources = new Resources();
    let cluster: EmbeddedCluster | undefined;
    try {
      cluster = new EmbeddedCluster(await planMembers(options, resources.platform), resources, options);
      const runs = await Promise.all(cluster.#members.map((member) => member.start()));
      await Promise.all(runs.map((run) => run.loaded()));
      await cluster.#settle();
      return cluster;
    } catch (error) {
      await (cluster?.stop() ?? resources.release());
      throw error;
    }
  }

  /**
   * Resolves with the leader, after an election if one is needed. A leader that is cut off from the majority
   * does not count. Rejects if no majority of the members is running and connected.
   */
  async leader(): Promise<Member> {
    return this.#waitFor("no leader was elected", () => {
      const eligible = this.#members.filter((member) => this.#hasQuorum(member));
      if (eligible.length === 0 && this.#restarts === 0)
        throw this.#error("there can be no leader without a majority: restart members or call heal()");
      return eligible.find((member) =>
        this.#reachableFrom(member).every(({ status }) => status?.leaderId === member.id),
      );
    });
  }

  /** Ends a member like SIGKILL: its connections close, and a leader does not transfer its leadership. */
  async kill(member: MemberOrId): Promise<void> {
    await this.#find(member).kill();
  }

  /** Shuts a member down like SIGTERM: it transfers its leadership and finishes the accepted commands. */
  async shutdown(member: MemberOrId): Promise<void> {
    await this.#find(member).shutDown();
  }

  /**
   * Starts a member again with its data and addresses, after killing it if it is running. If it can reach a
   * majority, resolves when it has caught up.
   */
  async restart(member: MemberOrId): Promise<void> {
    const found = this.#find(member);
    this.#restarts++;
    try {
      await (await found.start()).loaded();
    } finally {
      this.#restarts--;
    }
    await this.#settle();
  }

  /**
   * Cuts the network between members, replacing any earlier partition. Each argument is one side, and the
   * remaining members form another. Clients can still reach every member.
   */
  partition(
    side: MemberOrId | readonly MemberOrId[],
    ...others: (MemberOrId | readonly MemberOrId[])[]
  ): void {
    const sides = new Map<ClusterMember, number>();
    for (const [index, members] of [side, ...others].entries()) {
      for (const member of [members].flat().map((one) => this.#find(one))) {
        if ((sides.get(member) ?? index) !== index)
          throw new KvorumError("ERR", `${member.id} is on two sides of the partition: name it only once`);
        sides.set(member, index);
      }
    }
    this.#sides = sides;
    for (const { run } of this.#members) run?.resources.closeUnreachable();
  }

  /** Ends the partition. If a majority is running, resolves when all running members have caught up. */
  async heal(): Promise<void> {
    this.#sides = new Map();
    await this.#settle();
  }

  /**
   * Moves the clock of the store forward, so that TTLs, leases and blocking timeouts expire without waiting.
   * Resolves when all members that can reach a majority have the new time. The others get it when they catch up.
   */
  readonly advanceTime: (ms: number) => Promise<void> = async (ms) => {
    const leader = this.#find(await this.leader());
    const { run } = leader;
    if (run === undefined) return this.advanceTime(ms);
    await applySentCommands(this.#reachableFrom(leader).map((member) => member.run!));
    await advanceTime(run, ms);
    await this.#settle();
  };

  /** Ends all members, closes their connections, and releases every handle. Can be called again. */
  readonly stop: () => Promise<void> = async () => {
    this.#isStopped = true;
    const results = await Promise.allSettled(this.#members.map((member) => member.kill()));
    await this.#resources.release();
    for (const result of results) if (result.status === "rejected") throw result.reason;
  };

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #createMember({ config, ports, warnings }: PlannedMember, target: HostOptions["logger"]): ClusterMember {
    const logger = embeddedLogger(config, target);
    for (const warning of warnings) logger.error(warning);
    const isReachable = ({ port }: Address): boolean => {
      const other = this.#members.find(({ peerAddress }) => peerAddress.endsWith(`:${port}`));
      return other === undefined || this.#sides.get(member) === this.#sides.get(other);
    };
    const member = new ClusterMember({ config, logger, dataDisk: dataDiskFor(config), isReachable }, ports);
    return member;
  }

  #find(given: MemberOrId): ClusterMember {
    this.#checkNotStopped();
    const found = this.#members.find((member) => member === given || member.id === given);
    if (found !== undefined) return found;
    const ids = this.#members.map(({ id }) => id).join(", ");
    const isPromise = (given as unknown) instanceof Promise;
    const advice = isPromise ? "await the result of leader()" : `pass one of its members, or an ID (${ids})`;
    const name = typeof given === "string" ? given : "the argument";
    throw new KvorumError("ERR", `${name} is not a member of this cluster: ${advice}`);
  }

  #checkNotStopped(): void {
    if (this.#isStopped) throw new KvorumError("ERR", "the cluster has been stopped");
  }

  /** The running members on the same side of the partition as `member`, including itself. */
  #reachableFrom(member: ClusterMember): ClusterMember[] {
    return this.#members.filter(
      (other) => other.isRunning && this.#sides.get(other) === this.#sides.get(member),
    );
  }

  /** Whether a member is running and can reach a majority. Voters that joined from outside count as reachable. */
  #hasQuorum(member: ClusterMember): boolean {
    const voters = member.status?.configuration.members.filter(({ isVoter }) => isVoter) ?? [];
    const reachable = this.#reachableFrom(member);
    const missing = this.#members.filter(
      (other) => !reachable.includes(other) && voters.some(({ id }) => id === other.id),
    );
    return 2 * missing.length < voters.length;
  }

  /** Waits until every member that can reach a majority has caught up with the leader. */
  async #settle(): Promise<void> {
    await this.#waitFor("the members did not catch up", async () => {
      const eligible = this.#members.filter((member) => this.#hasQuorum(member));
      const results = await Promise.all(eligible.map(({ run }) => run!.isCurrent()));
      return results.includes(false) ? undefined : true;
    });
  }

  /** Polls `attempt` until it returns a value. `failure` is the beginning of the error message after a timeout. */
  async #waitFor<T>(failure: string, attempt: () => T | undefined | Promise<T | undefined>): Promise<T> {
    const result = await poll(systemClock, { timeoutMs: this.#waitMsMax, backoff: { minMs: pollMs } }, () => {
      this.#checkNotStopped();
      return attempt();
    });
    if (result !== undefined) return result;
    throw this.#error(`${failure} within ${this.#waitMsMax} ms: set loglevel to "info" to see why`);
  }

  /** Returns an error whose message ends with the state of each member. */
  #error(message: string): KvorumError {
    const states = this.#members.map((member) => {
      const others = this.#reachableFrom(member).filter((other) => other !== member);
      const reached = others.map(({ id }) => id).join(" and ") || "no other member";
      if (member.isRunning) return `${member.id} reaches ${reached}`;
      return `${member.id} is not running: ${member.stopReason ?? "it was shut down"}`;
    });
    return new KvorumError("CLUSTERDOWN", `${message} (${states.join("; ")})`);
  }
}
