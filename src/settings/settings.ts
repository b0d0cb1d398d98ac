import { limits } from "../base/limits.ts";
import { acceptedMax } from "../platform/net/accepted.ts";
import type { ListenOptions } from "../platform/net/net.ts";
import type { ConfiguredUser } from "./acl-file.ts";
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
  > & {
    /** Whether a `maxmemoryBytes` of 0 is the default, which a container's memory limit replaces. */
    readonly allowsDefaultMaxmemory?: boolean;
    /** The names of the listen settings that have no address of their own, and have taken that of `bind` at startup. */
    readonly boundPorts?: readonly string[];
    readonly hasConfigFile?: boolean;
    /** The absolute path of the configuration file, for INFO. */
    readonly configFile?: string | undefined;
    /** The users of `aclfile` or of the `user` lines in a redis.conf. */
    readonly users?: readonly ConfiguredUser[];
  };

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
  /** Whether `maxmemory` was neither configured nor changed with CONFIG SET. */
  isMaxmemoryDefault: boolean;
  /** The memory of the machine, or this node's share of its container. */
  memoryBytes: number;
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
    this.memoryBytes = memoryBytes;
    this.isMaxmemoryDefault = this.startedWithDefaultMaxmemory;
    this.maxclientsMax = clientsMax(openFilesMax);
    this.maxclients = Math.min(this.maxclients, this.maxclientsMax);
  }

  /** Applies validated values, then notifies the listeners. */
  update(changes: SettingChanges): void {
    Object.assign(this, changes);
    if (changes.maxmemoryBytes !== undefined) this.isMaxmemoryDefault = false;
    for (const listener of this.#listeners) listener(changes);
  }

  /** Sets `maxmemory` to a default value, then notifies the listeners. */
  useDefaultMaxmemory(maxmemoryBytes: number): void {
    this.maxmemoryBytes = maxmemoryBytes;
    this.isMaxmemoryDefault = true;
    for (const listener of this.#listeners) listener({ maxmemoryBytes });
  }

  get startedWithDefaultMaxmemory(): boolean {
    return this.initial.allowsDefaultMaxmemory === true && this.initial.maxmemoryBytes === 0;
  }

  /** Whether `maxmemory` is derived from the memory limit of a container. */
  get hasDefaultLimit(): boolean {
    return this.isMaxmemoryDefault && this.maxmemoryBytes > 0;
  }

  /** Registers a listener for components that copy a setting or must react to a change. It must not throw. */
  onChange(listener: (changes: SettingChanges) => void): void {
    this.#listeners.push(listener);
  }

  /** `maxmemory-clients` in bytes, or Infinity if there is no limit. */
  get clientBytesMax(): number {
    const value = this.maxmemoryClients;
    if (value === 0) return Number.POSITIVE_INFINITY;
    return Math.max(value < 0 ? (this.memoryBytes * -value) / 100 : value, limits.clientsBytesMin);
  }

  /**
   * The limit on Redis clients: `maxclients`, or fewer if they would use too much memory while idle. They
   * may use as much as the default of `maxmemory-clients`, or its value if that is higher.
   */
  get clientsMax(): number {
    const bytes = Math.max(this.clientBytesMax, (this.memoryBytes * -defaults.maxmemoryClients) / 100);
    return Math.min(this.maxclients, Math.floor(bytes / limits.clientBytes));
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
