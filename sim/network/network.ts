import { assert } from "../../src/base/assert.ts";
import { engineVersionMax, previousRelease } from "../../src/engine/version.ts";
import type { MemberStatus, PeerListener, Peers } from "../../src/peers/contract.ts";
import type { PeerMessage } from "../../src/peers/message.ts";
import { type Delay, drawMs } from "../chance.ts";
import type { SimProcess } from "../machine/process.ts";
import type { Prng } from "../prng.ts";
import type { FaultCounts } from "../world/fault-counts.ts";
import type { Scheduler } from "../world/scheduler.ts";
import type { Trace } from "../world/trace.ts";
import { Link } from "./link.ts";
import type { Cut } from "./partition.ts";

/** The network conditions of all links. Probabilities are per frame, from 0 to 1. */
export interface NetworkConditions {
  /** The one-way latency. */
  readonly delay: Delay;
  readonly lossChance: number;
  readonly repeatChance: number;
  /** The probability that a frame is held back and overtaken by later ones. */
  readonly reorderChance: number;
  /** The maximum delay of a duplicated or held-back frame. */
  readonly holdMsMax: number;
  /** The probability that a bit is flipped in transit. */
  readonly corruptChance: number;
  /** The probability that a frame arrives in two chunks. */
  readonly splitChance: number;
  readonly bytesPerMs: number;
  /** The queue limit of each connection. Frames beyond it are dropped. */
  readonly queueBytesMax: number;
  /** The timeout after which a stalled connection breaks. */
  readonly stallMsMax: number;
  /** The delay between connection attempts. */
  readonly retry: Delay;
}

/** A fault-free network within one data centre. */
export const calmNetwork: NetworkConditions = {
  delay: { minMs: 0.1, meanMs: 0.3 },
  lossChance: 0,
  repeatChance: 0,
  reorderChance: 0,
  holdMsMax: 0,
  corruptChance: 0,
  splitChance: 0,
  bytesPerMs: 125_000,
  queueBytesMax: 16_777_216,
  stallMsMax: 2_000,
  retry: { minMs: 50, meanMs: 100 },
};

export type Addressee = string | undefined;

/** A message that has arrived. */
export interface Letter {
  readonly sender: SimProcess;
  readonly receiver: SimProcess;
  readonly message: PeerMessage;
  readonly addressee: Addressee;
}

/** A message in flight. */
export interface Frame {
  readonly bytes: Buffer;
  readonly addressee: Addressee;
}

/** The network's view of one node. */
export interface Station {
  readonly id: string;
  /** The node's current or most recent process. */
  process: SimProcess | undefined;
  listener: PeerListener | undefined;
  /** What the process last reported for its liveness thread. */
  status: MemberStatus | undefined;
  /** The highest engine version that the node advertises. */
  engineVersion: number;
  /** A machine that is off does not refuse connections: it does not respond at all. */
  isMachineOn: boolean;
  /** The outgoing links, by node id. */
  readonly links: Map<string, Link>;
}

/**
 * The simulated Peers of all nodes. Each ordered pair of nodes has two connections, one of them for urgent
 * messages, with the production codec at both ends. Each direction independently drops, delays, duplicates,
 * reorders, partitions and corrupts.
 */
export class SimNetwork {
  /** The network conditions, which may be changed at any time. */
  weather: NetworkConditions;
  /** The fraction of nodes that start on the previous release. They are upgraded when they restart. */
  oldReleases = 0.2;
  /** The `engine-version-max` of all nodes, if they have the setting. */
  engineVersionHold: number | undefined;
  /** Returns which incarnation of the destination the sender means, as known from its handshakes. */
  addressee: (sender: SimProcess, message: PeerMessage) => Addressee = () => undefined;
  /** Whether the receiver accepts a message from this sender, as the handshake would decide. */
  admits: (letter: Letter) => boolean = () => true;
  readonly scheduler: Scheduler;
  readonly random: Prng;
  readonly trace: Trace;
  readonly faults: FaultCounts;
  readonly #stations: Map<string, Station> = new Map();

  constructor(
    scheduler: Scheduler,
    random: Prng,
    trace: Trace,
    faults: FaultCounts,
    weather: NetworkConditions = calmNetwork,
  ) {
    this.scheduler = scheduler;
    this.random = random;
    this.trace = trace;
    this.faults = faults;
    this.weather = weather;
  }

  /** Connects a newly started process and returns its interface to the other nodes. */
  join(process: SimProcess): Peers {
    const station = this.#station(process.id);
    assert(station.process?.isAlive !== true, "one process a node");
    station.engineVersion = station.process === undefined ? this.#drawEngineVersion() : engineVersionMax;
    station.process = process;
    station.listener = undefined;
    station.status = undefined;
    station.isMachineOn = true;
    for (const link of station.links.values()) link.renew();
    for (const { links } of this.#stations.values()) links.get(process.id)?.backThere();
    return {
      send: (message) => {
        assert(
          message.from === process.id && message.to !== process.id,
          "a node speaks for itself, to others",
        );
        if (process.isAlive)
          this.#link(message.from, message.to).send(message, this.addressee(process, message));
      },
      // Every node is reachable by its id, so addresses are not needed.
      setMembers() {},
      engineVersionOf: (id) => this.#station(id).engineVersion,
      engineVersionHoldOf: () => this.engineVersionHold,
      report: (status) => {
        if (process.isAlive) station.status = status;
      },
      listen: (listener) => {
        if (process.isAlive) station.listener = listener;
      },
    };
  }

  #drawEngineVersion(): number {
    return this.random.uint32() / 2 ** 32 < this.oldReleases
      ? previousRelease.engineVersion
      : engineVersionMax;
  }

  /** Sends `busy` to all peers of a node, as its liveness thread does. */
  sendBusy(from: string): void {
    const { process, status, links } = this.#station(from);
    const { term = 0, isLeader = false } = status ?? {};
    for (const [to, link] of links) {
      const message: PeerMessage = { type: "busy", from, to, term, isLeader };
      link.send(message, this.addressee(process!, message));
    }
  }

  /**
   * Records that a process died. If its machine is still on, it closes the connections and refuses new ones.
   * A machine that is off stays silent, and its peers have to time out.
   */
  left(id: string, { isMachineOn }: { isMachineOn: boolean }): void {
    const left = this.#station(id);
    assert(left.process?.isAlive !== true, "who leaves is dead");
    left.listener = undefined;
    left.isMachineOn = isMachineOn;
    if (!isMachineOn) return;
    for (const { links } of this.#stations.values()) links.get(id)?.closedThere();
  }

  cut(cuts: readonly Cut[]): void {
    for (const [from, to] of cuts) {
      this.#link(from, to).isCut = true;
      this.faults.count("cut");
    }
    if (cuts.length > 0) this.trace.note(`cut ${cuts.map(([from, to]) => `${from}>${to}`).join(" ")}`);
  }

  heal(cuts: readonly Cut[]): void {
    for (const [from, to] of cuts) this.#link(from, to).heal();
    if (cuts.length > 0) this.trace.note(`healed ${cuts.map(([from, to]) => `${from}>${to}`).join(" ")}`);
  }

  /** Heals all partitioned and slow links. */
  healAll(): void {
    for (const { links } of this.#stations.values()) for (const link of links.values()) link.heal();
    this.trace.note("all links are healed");
  }

  isCut(from: string, to: string): boolean {
    return this.#link(from, to).isCut;
  }

  /** Adds latency to a link and limits its bandwidth until it is healed. */
  slow(from: string, to: string, extraMs: number, bytesPerMs: number): void {
    this.#link(from, to).slow(extraMs, bytesPerMs);
    this.faults.count("slow link");
    this.trace.note(`slow ${from}>${to} +${extraMs}ms ${bytesPerMs}B/ms`);
  }

  /** Makes the existing connections half-open: they look healthy to the sender, but nothing arrives. */
  halfOpen(from: string, to: string): void {
    this.#link(from, to).dropIncoming();
    this.faults.count("half-open");
    this.trace.note(`half-open ${from}>${to}`);
  }

  /** Draws a one-way latency. */
  drawDelayMs(): number {
    return drawMs(this.random, this.weather.delay);
  }

  #station(id: string): Station {
    let station = this.#stations.get(id);
    if (station === undefined) {
      station = {
        id,
        process: undefined,
        listener: undefined,
        status: undefined,
        engineVersion: previousRelease.engineVersion,
        isMachineOn: true,
        links: new Map(),
      };
      this.#stations.set(id, station);
    }
    return station;
  }

  #link(from: string, to: string): Link {
    const station = this.#station(from);
    let link = station.links.get(to);
    if (link === undefined) {
      link = new Link(this, station, this.#station(to));
      station.links.set(to, link);
    }
    return link;
  }
}
