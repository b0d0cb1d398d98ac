import { parseAddress } from "../../base/address.ts";
import { type Alarm, isShutdownAlarm } from "../../base/health.ts";
import { limits } from "../../base/limits.ts";
import type { PeerNetwork } from "../../peers/network.ts";
import type { PeerRequest } from "../../peers/requests.ts";
import type { Clock, Timer } from "../../platform/clock.ts";
import type { NodeId } from "../../raft/types.ts";
import type { HealthView, Readings, ServerContext } from "../../server/context.ts";
import { IdleThrottle } from "../../server/idle-throttle.ts";
import { LocalAlarms } from "./alarms.ts";
import { type Fitness, SlowLeader } from "./slow-leader.ts";
import { Vitals } from "./vitals.ts";

const checkMs = 200;
/** Active alarms are sent again at this interval, so that a member that has restarted learns of them. */
const repeatMs = 2_000;
/** Received alarms expire if their member has not resent them within this time. */
const expiryMs = 10_000;

/** A member whose main thread is blocked can send no alarm, so the others raise this one for it. */
const blockedAlarm: Alarm = {
  severity: "critical",
  summary: "blocked by a long command",
  detail:
    "The member cannot complete requests, and is not ready. Check its SLOWLOG afterwards, and busy-reply-threshold.",
};

/** The alarms of one member, and when they were sent or received (monotonic ms). */
interface Report {
  readonly alarms: readonly Alarm[];
  readonly atMs: number;
}

/**
 * Exchanges alarms with the other members, so that every member can report the health of the whole cluster, including members
 * that the operator cannot reach directly. A member without alarms sends nothing.
 */
export class HealthMonitor implements HealthView {
  readonly #id: NodeId;
  readonly #clock: Clock;
  readonly #received = new Map<NodeId, Report>();
  readonly #sent = new Map<NodeId, Report>();
  readonly #sending = new Set<NodeId>();
  #server: ServerContext | undefined;
  #local: LocalAlarms | undefined;
  #network: PeerNetwork | undefined;
  #leaderId: NodeId | undefined;
  #vitals: Vitals | undefined;
  #slowLeader: SlowLeader | undefined;
  #timers: readonly Timer[] = [];

  constructor(id: NodeId, clock: Clock) {
    this.#id = id;
    this.#clock = clock;
  }

  /** Starts checking and sending alarms. `network` is undefined for a node that cannot have peers. */
  start(server: ServerContext, network: PeerNetwork | undefined): void {
    this.#server = server;
    this.#local = new LocalAlarms(server, network);
    this.#network = network;
    const vitals = new Vitals(server);
    this.#vitals = vitals;
    this.#slowLeader = network && new SlowLeader(server, network, vitals.writeDelay);
    void vitals.measureSpace();
    let logged: readonly Alarm[] = [];
    const measuring = this.#clock.every(limits.vitalsPeriodMs, () => {
      const delay = vitals.measure();
      const active = vitals.alarms();
      for (const { summary, detail } of active)
        if (!logged.some((alarm) => alarm.summary === summary))
          server.parts.logger.error(`${summary}. ${detail}`);
      logged = active;
      void this.#slowLeader?.check(delay);
    });
    const throttle = new IdleThrottle(1_000 / checkMs);
    let alarms: readonly Alarm[] = [];
    const checking = this.#clock.every(checkMs, () => {
      vitals.writeDelay.watch();
      this.#forgetStopped();
      void this.#slowLeader?.leaveWhileIndexing();
      const isHealthy = alarms.length === 0 && server.replica.stall === undefined;
      if (!throttle.isDue(isHealthy ? server.activityCount : undefined)) return;
      alarms = this.alarmsOf(this.#id);
      this.#leaderId = server.replica.status?.leaderId;
      void this.#sendToAll(alarms);
    });
    this.#timers = [measuring, checking];
  }

  /**
   * Stops measuring, and sends the current alarms until `close`. Call this once the server's shutdown has begun.
   * Resolves when the connected members have replied.
   */
  async announceShutdown(): Promise<void> {
    this.close();
    const alarms = this.alarmsOf(this.#id);
    this.#timers = [this.#clock.every(checkMs, () => void this.#sendToAll(alarms))];
    await this.#sendToAll(alarms);
  }

  close(): void {
    for (const timer of this.#timers) timer.cancel();
    this.#vitals?.writeDelay.stop();
  }

  get readings(): Readings | undefined {
    return this.#vitals;
  }

  /** The reply to the request "fitness" from the leader. */
  get fitness(): Fitness {
    return this.#slowLeader?.fitness ?? { wasSlow: false };
  }

  async isSlow(id: NodeId): Promise<boolean> {
    return (await this.#slowLeader?.isSlow(id)) ?? false;
  }

  alarmsOf(id: NodeId): readonly Alarm[] {
    if (id === this.#id) return [...(this.#local?.current() ?? []), ...(this.#vitals?.alarms() ?? [])];
    const report = this.#received.get(id);
    const alarms = report !== undefined && this.#ageMs(report) < expiryMs ? report.alarms : [];
    return this.#isBlocked(id) ? [blockedAlarm, ...alarms] : alarms;
  }

  /** Two followers cannot tell, because they exchange no heartbeats that would show the end of a command. */
  #isBlocked(id: NodeId): boolean {
    if (this.#leaderId !== id && this.#leaderId !== this.#id) return false;
    return (this.#network?.busyMsOf(id) ?? 0) >= limits.stallMs;
  }

  isConnected(id: NodeId): boolean {
    return id === this.#id || this.#network?.isUp(id) === true;
  }

  /** Handles the request "alarms" from another member. */
  receive({ alarms }: PeerRequest, from: NodeId): Record<string, never> {
    if (this.isConnected(from) && Array.isArray(alarms))
      this.#received.set(from, { alarms: alarms.filter(isAlarm), atMs: this.#clock.monotonicMs() });
    return {};
  }

  /** Drops the alarms of members that have completed their shutdown. After a restart, they would not retract them. */
  #forgetStopped(): void {
    for (const [id, { alarms }] of this.#received)
      if (!this.isConnected(id) && alarms.some(isShutdownAlarm)) this.#received.delete(id);
  }

  async #sendToAll(alarms: readonly Alarm[]): Promise<void> {
    const members = this.#server?.replica.status?.configuration.members ?? [];
    await Promise.all(members.map(({ id }) => this.#send(id, alarms)));
  }

  async #send(id: NodeId, alarms: readonly Alarm[]): Promise<void> {
    const network = this.#network;
    if (network === undefined || !network.isUp(id) || this.#sending.has(id) || !this.#isDue(id, alarms))
      return;
    const address = parseAddress(network.addressOf(id) ?? "");
    if (address === undefined) return;
    this.#sending.add(id);
    this.#sent.set(id, { alarms, atMs: this.#clock.monotonicMs() });
    // Errors can be ignored: active alarms are resent, and cleared ones expire at the receiver.
    await network.ask(address, { type: "alarms", alarms }).catch(() => {});
    this.#sending.delete(id);
  }

  #isDue(id: NodeId, alarms: readonly Alarm[]): boolean {
    const last = this.#sent.get(id);
    if (last === undefined) return alarms.length > 0;
    if (JSON.stringify(last.alarms) !== JSON.stringify(alarms)) return true;
    return alarms.length > 0 && this.#ageMs(last) >= repeatMs;
  }

  #ageMs({ atMs }: Report): number {
    return this.#clock.monotonicMs() - atMs;
  }
}

function isAlarm(value: Partial<Alarm> | null): value is Alarm {
  const { severity, summary, detail } = value ?? {};
  return (
    (severity === "warning" || severity === "critical") &&
    typeof summary === "string" &&
    typeof detail === "string"
  );
}
