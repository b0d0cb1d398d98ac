import { limits } from "../base/limits.ts";
import { type FormLimits, usualForms } from "../engine/structures/collections/forms.ts";
import { acceptedMax } from "../platform/net/accepted.ts";
import type { Protocol } from "../protocol/opening.ts";
import type { ReadMode } from "../replica/contract.ts";

/** Settings of the server: set at the start, and some of them later by CONFIG SET. */
export interface ServerSettings {
  /** What a follower does with commands that need the leader: forward them, or answer MOVED with the leader's address. */
  readonly redirect: "forward" | "moved";
  /** The protocol of connections that begin with lines. Absent or "auto": as their first lines tell. */
  readonly inlineProtocol?: Protocol | "auto";
  /** Read mode of a new connection. */
  readonly readMode: ReadMode;
  /** Voters that a read in "quorum" mode asks; 0: a majority. */
  readonly readQuorum: number;
  /** The password that clients must give; "": none. */
  requirepass: string;
  maxclients: number;
  /** Connections from one address; 0: no limit but maxclients. */
  maxclientsPerAddress: number;
  /** Clients that have not logged in for so long are disconnected, where there is a password; 0: never. */
  loginMsMax: number;
  /** Clients that send nothing for longer are disconnected; 0: never. */
  idleMsMax: number;
  tcpKeepAliveMs: number;
  /** Commands that may take memory are refused above this; 0: no limit. */
  maxmemoryBytes: number;
  /** Which keys make room above `maxmemoryBytes`, in Redis' words; "noeviction": none, and writes are refused. */
  maxmemoryPolicy: string;
  /** Changes of keys that are kept for watches and for earlier revisions: bytes of memory, and their age; 0: any age. */
  historyBytesMax: number;
  historyMsMax: number;
  /** Memory limit for all clients together. Negative: percent of the machine's memory; 0: no limit. */
  maxmemoryClients: number;
  /** Commands that take at least this long are noted in the slow log; negative: none. */
  slowlogMicros: number;
  slowlogEntries: number;
  /** Events that take at least this long are noted for LATENCY; 0: none. */
  latencyThresholdMs: number;
  /** Of which events subscribers are told: notify-keyspace-events. */
  readonly notifyClasses: string;
  /** Who may use DEBUG beside DEBUG SLEEP: all clients, none, or those of this machine. */
  readonly debugCommand: DebugCommand;
}

/** A client is cut off when more than `hardBytes` wait for it, or more than `softBytes` for longer than `softMs`; 0: no limit. */
export interface OutputLimit {
  readonly hardBytes: number;
  readonly softBytes: number;
  readonly softMs: number;
}

export type DebugCommand = "yes" | "no" | "local";

/**
 * A small request for a fast command takes less than this, so it is timed only if the slow log wants such short times.
 * Exceptions are replies with a large value, and pauses of the machine.
 */
const quickMicros = 1000;

export class Settings implements ServerSettings {
  readonly redirect: "forward" | "moved";
  readonly inlineProtocol: Protocol | "auto";
  readonly readMode: ReadMode;
  readonly readQuorum: number;
  requirepass: string;
  maxclients: number;
  maxclientsPerAddress: number;
  loginMsMax: number;
  idleMsMax: number;
  tcpKeepAliveMs: number;
  maxmemoryBytes: number;
  maxmemoryPolicy: string;
  historyBytesMax: number;
  historyMsMax: number;
  /** Called when CONFIG SET has changed settings. */
  onChange: () => void = () => {};
  /** Entries that ACL LOG keeps. */
  acllogMaxLen = 128;
  /** Keys that are remembered for clients with CLIENT TRACKING; 0: any number. */
  trackedKeysMax = 1_000_000;
  /** Keys that are looked at for each key that is evicted. */
  maxmemorySamples = 5;
  /** How slowly the counter of an LFU policy grows, and after how many minutes of rest it falls by one. */
  lfuLogFactor = 10;
  lfuDecayMinutes = 1;
  slowlogMicros: number;
  slowlogEntries: number;
  latencyThresholdMs: number;
  readonly debugCommand: DebugCommand;
  readonly notifyClasses: string;
  /** How much may wait for a client that takes its replies too slowly, by its class. */
  readonly outputLimits: Record<"normal" | "slave" | "pubsub", OutputLimit> = {
    normal: { hardBytes: limits.outputBytesMax, softBytes: 0, softMs: 0 },
    slave: { hardBytes: 0, softBytes: 0, softMs: 0 },
    pubsub: {
      hardBytes: limits.messageOutputBytesMax,
      softBytes: limits.messageOutputBytesSoft,
      softMs: limits.messageOutputMsMax,
    },
  };
  /** By which limits OBJECT ENCODING answers. */
  readonly forms: FormLimits = { ...usualForms };
  /** Settings that clients have changed and that only CONFIG GET knows, by name. */
  readonly hints: Map<string, string> = new Map();
  /** `maxmemoryClients` in bytes; Infinity: no limit. */
  clientBytesMax: number = Number.POSITIVE_INFINITY;
  /** The highest `maxclients` that the process' limit of open files allows. */
  readonly maxclientsMax: number;
  readonly #memoryBytes: number;
  #maxmemoryClients = 0;

  /** `memoryBytes` is the memory of the machine, `openFilesMax` the process' limit of open files. */
  constructor(initial: ServerSettings, memoryBytes: number, openFilesMax: number = Number.POSITIVE_INFINITY) {
    this.#memoryBytes = memoryBytes;
    this.maxclientsMax = clientsMax(openFilesMax);
    this.maxmemoryClients = initial.maxmemoryClients;
    this.redirect = initial.redirect;
    this.inlineProtocol = initial.inlineProtocol ?? "auto";
    this.readMode = initial.readMode;
    this.readQuorum = initial.readQuorum;
    this.requirepass = initial.requirepass;
    this.maxclients = Math.min(initial.maxclients, this.maxclientsMax);
    this.maxclientsPerAddress = initial.maxclientsPerAddress;
    this.loginMsMax = initial.loginMsMax;
    this.idleMsMax = initial.idleMsMax;
    this.tcpKeepAliveMs = initial.tcpKeepAliveMs;
    this.maxmemoryBytes = initial.maxmemoryBytes;
    this.maxmemoryPolicy = initial.maxmemoryPolicy;
    this.historyBytesMax = initial.historyBytesMax;
    this.historyMsMax = initial.historyMsMax;
    this.slowlogMicros = initial.slowlogMicros;
    this.slowlogEntries = initial.slowlogEntries;
    this.latencyThresholdMs = initial.latencyThresholdMs;
    this.debugCommand = initial.debugCommand;
    this.notifyClasses = initial.notifyClasses;
  }

  get maxmemoryClients(): number {
    return this.#maxmemoryClients;
  }

  set maxmemoryClients(value: number) {
    this.#maxmemoryClients = value;
    const bytes = value < 0 ? (this.#memoryBytes * -value) / 100 : value;
    this.clientBytesMax = value === 0 ? Number.POSITIVE_INFINITY : Math.max(bytes, limits.clientsBytesMin);
  }

  /** Whether small fast commands have to be timed too, for the slow log or LATENCY. */
  get timesFastCommands(): boolean {
    const wantsQuick = this.slowlogMicros >= 0 && this.slowlogMicros < quickMicros;
    return wantsQuick || this.latencyThresholdMs > 0;
  }
}

/** Clients that fit into the limit of open files, less a reserve for other members and for clients that are refused. */
function clientsMax(openFilesMax: number): number {
  const accepted = acceptedMax(openFilesMax);
  return Math.max(1, accepted - Math.min(limits.connectionsKept, Math.ceil(accepted / 4)));
}
