import { limits } from "../base/limits.ts";
import { acceptedMax } from "../platform/net/accepted.ts";
import type { ListenOptions } from "../platform/net/net.ts";
import { defaults, type SettingValues } from "./table.ts";

/**
 * The initial settings of a server; omitted ones have their defaults. This type is public through
 * `startNode`, so new settings must be optional.
 */
export type ServerSettings = Partial<SettingValues> &
  Pick<
    SettingValues,
    | "redirect"
    | "readMode"
    | "readQuorum"
    | "requirepass"
    | "maxclients"
    | "maxclientsPerAddress"
    | "loginMsMax"
    | "idleMsMax"
    | "tcpKeepAliveMs"
    | "maxmemoryBytes"
    | "maxmemoryPolicy"
    | "historyBytesMax"
    | "historyMsMax"
    | "maxmemoryClients"
    | "slowlogMicros"
    | "slowlogEntries"
    | "latencyThresholdMs"
    | "notifyClasses"
    | "debugCommand"
  >;

/** New values for some settings. */
export type SettingChanges = Readonly<Partial<SettingValues>>;

/**
 * Upper bound on the duration of a fast command with a small request, unless its reply is large or the
 * machine stalls. Such commands are timed for the slow log only if its threshold is lower.
 */
const quickMicros = 1000;

/** Declares a plain property for each setting, so that reading one on a hot path is a single load. */
const Values: new () => SettingValues = class {} as never;

/** The current settings of a running node. Read them as properties, and change them with `update`. */
export class Settings extends Values {
  /** The values with which the node was started. */
  readonly initial: Readonly<ServerSettings>;
  /** The highest `maxclients` that the process' open file limit allows. */
  readonly maxclientsMax: number;
  readonly #memoryBytes: number;
  readonly #listeners: ((changes: SettingChanges) => void)[] = [];

  /** `memoryBytes` is the machine's total memory, and `openFilesMax` is the process' open file limit. */
  constructor(initial: ServerSettings, memoryBytes: number, openFilesMax: number = Number.POSITIVE_INFINITY) {
    super();
    // V8 turns an object with this many properties into a slow dictionary if one is added by a computed key or as a
    // private field. The settings are therefore added last, and with defineProperty.
    for (const [key, fallback] of Object.entries(defaults)) {
      const value = initial[key as keyof SettingValues] ?? fallback;
      Object.defineProperty(this, key, { value, writable: true, enumerable: true, configurable: true });
    }
    this.initial = initial;
    this.#memoryBytes = memoryBytes;
    this.maxclientsMax = clientsMax(openFilesMax);
    this.maxclients = Math.min(this.maxclients, this.maxclientsMax);
  }

  /** Applies validated values, then notifies the listeners. */
  update(changes: SettingChanges): void {
    Object.assign(this, changes);
    for (const listener of this.#listeners) listener(changes);
  }

  /** Registers a listener for components that copy a setting or must react to a change. It must not throw. */
  onChange(listener: (changes: SettingChanges) => void): void {
    this.#listeners.push(listener);
  }

  /** `maxmemory-clients` in bytes, or Infinity if there is no limit. */
  get clientBytesMax(): number {
    const value = this.maxmemoryClients;
    if (value === 0) return Number.POSITIVE_INFINITY;
    return Math.max(value < 0 ? (this.#memoryBytes * -value) / 100 : value, limits.clientsBytesMin);
  }

  /** Whether the slow log or LATENCY requires timing even small, fast commands. */
  get timesFastCommands(): boolean {
    const wantsQuick = this.slowlogMicros >= 0 && this.slowlogMicros < quickMicros;
    return wantsQuick || this.latencyThresholdMs > 0;
  }

  /** Returns the listen options that apply the current `tcp-keepalive` value to a client port. */
  keepAliveOptions(): Pick<ListenOptions, "keepAliveMs" | "currentKeepAliveMs"> {
    return { keepAliveMs: this.tcpKeepAliveMs, currentKeepAliveMs: () => this.tcpKeepAliveMs };
  }
}

/**
 * Returns the maximum number of clients for an open file limit. Some descriptors are reserved for peers and
 * for rejecting clients.
 */
function clientsMax(openFilesMax: number): number {
  const accepted = acceptedMax(openFilesMax);
  return Math.max(1, accepted - Math.min(limits.connectionsKept, Math.ceil(accepted / 4)));
}
