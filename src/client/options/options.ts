import {
  type Address,
  formatAddress,
  isSocketPath,
  parseAddress,
  parseAddressOrPath,
} from "../../base/address.ts";
import type { TlsOptions } from "../../platform/net/net-connect.ts";
import { type PoolOptions, poolDefaults } from "../connection/pool.ts";
import type { ConsistencyOptions } from "./consistency.ts";
import { OptionNames, wrongOption } from "./option-names.ts";
import type { HostAndPort, OtherClientsOptions } from "./other-clients.ts";
import { inOwnNames } from "./own-names.ts";
import { tlsOf } from "./tls-options.ts";

/** How the client chooses a node for a read. */
export type ReadPolicy = "least-in-flight" | "random" | "round-robin" | "leader" | "nearest";

/** Options for `KvClient`. All are optional, and all durations are in milliseconds. */
export interface KvClientOptions extends OwnOptions, OtherClientsOptions {}

export interface OwnOptions extends ConsistencyOptions {
  /**
   * The "HOST:PORT" addresses of one or more members; the client discovers the rest. Defaults to
   * "127.0.0.1:6379". A URL such as "rediss://user:password@host:6379/2" also sets the user, password,
   * database and TLS.
   */
  readonly addresses?: string | readonly (string | HostAndPort)[];
  /** The user to log in as; "default" by default. */
  readonly username?: string;
  readonly password?: string;
  /** Name of the connections in CLIENT LIST; "kvorum-client" by default. */
  readonly name?: string;
  /** The number of the database; 0 by default. */
  readonly database?: number;
  /**
   * Enables TLS. Either true or options for Node.js's `tls.connect`, such as `ca`, `cert`, `key` and
   * `servername`.
   */
  readonly tls?: boolean | TlsOptions;
  /** The timeout for an operation including its retries. Defaults to 10 s; 0 disables it. */
  readonly timeout?: number;
  /** The timeout for opening a connection, including the handshake. Defaults to 3 s. */
  readonly connectTimeout?: number;
  /**
   * If replies are pending and no data arrives for this long, the connection is closed and its operations are
   * retried. By default that happens after 2 s, unless the cluster is only busy with a long command.
   */
  readonly silence?: number;
  /** The idle time after which a connection is checked with PING. Defaults to 5 s. */
  readonly heartbeat?: number;
  /** How to choose a node for a read; "least-in-flight" by default. */
  readonly readFrom?: ReadPolicy;
  /** Maps the address that a member advertises to one that this client can reach, for NAT and containers. */
  readonly translateAddress?: (address: string) => string;
  /** The interval of routine topology refreshes. Defaults to 15 s. */
  readonly refreshInterval?: number;
  /**
   * Whether writes carry a sequence number, so that a retried write is applied only once. Defaults to true.
   */
  readonly exactlyOnce?: boolean;
  /**
   * Enables client-side caching, with invalidation by the server. Defaults to false. Single-key reads such as
   * `get` are then mostly served locally. They see other clients' writes after a few milliseconds, and this
   * client's writes immediately.
   */
  readonly cache?: boolean;
  /** Whether to defer connecting until the first operation. Defaults to false. */
  readonly lazyConnect?: boolean;
  /** Options for the per-node connection pools that `acquire` uses. */
  readonly pool?: PoolOptions;
}

const defaultAddress = "127.0.0.1:6379";

/** The validated options, with defaults filled in. */
export interface Settings {
  readonly seeds: readonly Address[];
  readonly username: string | undefined;
  readonly password: string | undefined;
  readonly name: string;
  readonly database: number;
  readonly tls: TlsOptions | undefined;
  readonly timeoutMs: number;
  readonly connectMs: number;
  readonly silenceMs: number;
  /** Whether a connection stays open beyond `silenceMs` while the cluster is busy with a long command. */
  readonly waitsOutPauses: boolean;
  readonly heartbeatMs: number;
  readonly readFrom: ReadPolicy;
  readonly translate: (address: string) => string;
  readonly refreshMs: number;
  readonly exactlyOnce: boolean;
  readonly pool: Required<PoolOptions>;
  readonly consistency: ConsistencyOptions;
  readonly isLazy: boolean;
  readonly caches: boolean;
}

/** The names of all options. The compiler rejects this list if one is missing. */
export const ownNames: readonly string[] = Object.keys({
  addresses: 0,
  username: 0,
  password: 0,
  name: 0,
  database: 0,
  tls: 0,
  timeout: 0,
  connectTimeout: 0,
  silence: 0,
  heartbeat: 0,
  readFrom: 0,
  consistency: 0,
  r: 0,
  maxLag: 0,
  w: 0,
  translateAddress: 0,
  refreshInterval: 0,
  exactlyOnce: 0,
  cache: 0,
  lazyConnect: 0,
  pool: 0,
} satisfies Record<keyof OwnOptions, 0>);

/**
 * Validates the `KvClient` constructor's arguments: addresses, options, or both. Throws `KvClientError` ERR
 * for an invalid or unknown option.
 */
export function settingsOf(
  given: KvClientOptions["addresses"] | KvClientOptions = {},
  more: KvClientOptions = {},
): Settings {
  const first = typeof given === "string" || Array.isArray(given) ? { addresses: given } : given;
  for (const options of [first, more]) {
    if (typeof options !== "object" || options === null)
      throw wrongOption("addresses", `HOST:PORT, such as ${defaultAddress}`, options);
  }
  const options = inOwnNames([first, more], ownNames);
  const { addresses = [defaultAddress], pool = {}, readFrom = "least-in-flight" } = options;
  if (addresses.length === 0) throw wrongOption("addresses", "at least one HOST:PORT", addresses);
  if (!readPolicies.includes(readFrom)) throw wrongOption("readFrom", readPolicies.join(", "), readFrom);
  return {
    seeds: addresses.map((text) => addressIn("addresses", text)),
    // An empty user name, perhaps from an environment variable, counts as none.
    username: options.username || undefined,
    password: options.password,
    name: options.name ?? "kvorum-client",
    database: number(options, "database", 0, databaseMax, 0),
    tls: tlsOf(options.tls),
    timeoutMs: number(options, "timeout", 0, longestMs, 10_000),
    connectMs: number(options, "connectTimeout", 1, longestMs, 3_000),
    silenceMs: number(options, "silence", 1, longestMs, 2_000),
    waitsOutPauses: options.silence === undefined,
    heartbeatMs: number(options, "heartbeat", 1, longestMs, 5_000),
    readFrom,
    translate: translatorOf(options),
    refreshMs: number(options, "refreshInterval", 100, longestMs, 15_000),
    exactlyOnce: flag(options, "exactlyOnce", true),
    pool: poolOf(pool),
    consistency: options,
    isLazy: flag(options, "lazyConnect", false),
    caches: flag(options, "cache", false),
  };
}

/**
 * The highest database number that the client accepts. The server rejects any database that it does not have.
 */
const databaseMax = 65_535;
/** The maximum delay of a Node.js timer. */
const longestMs = 2 ** 31 - 1;
const readPolicies: readonly ReadPolicy[] = ["least-in-flight", "random", "round-robin", "leader", "nearest"];

/**
 * Wraps `translateAddress` to lowercase its result, so that each node has a single name. If the function
 * throws, the wrapper emits a warning and returns the address unchanged.
 */
function translatorOf({ translateAddress = (address) => address }: OwnOptions): Settings["translate"] {
  if (typeof translateAddress !== "function")
    throw wrongOption("translateAddress", "a function from address to address", translateAddress);
  return (address) => {
    try {
      return translateAddress(address).toLowerCase();
    } catch (error) {
      process.emitWarning(`translateAddress threw: ${String(error)}`, "KvClientWarning");
      return address;
    }
  };
}

/** Parses the address in an option. Throws `KvClientError` ERR if it is invalid. */
export function addressIn(option: string, text: string): Address {
  const trimmed = String(text).trim();
  const address = parseAddressOrPath(trimmed) ?? parseAddress(`${trimmed}:6379`);
  if (address === undefined) throw wrongOption(option, `HOST:PORT, such as ${defaultAddress}`, text);
  return address;
}

/** Checks the timeout and the signal of a call. Throws KvClientError ERR if one is of the wrong type. */
export function checkCall({
  timeout,
  signal,
}: {
  readonly timeout?: unknown;
  readonly signal?: unknown;
}): void {
  if (timeout !== undefined && !(typeof timeout === "number" && timeout >= 0))
    throw wrongOption("timeout", "a number of ms, 0 or more", timeout);
  if (signal !== undefined && !(signal instanceof AbortSignal))
    throw wrongOption("signal", "an AbortSignal", signal);
}

const optionsOfPool = new OptionNames(Object.keys(poolDefaults));

function poolOf(pool: PoolOptions): Required<PoolOptions> {
  optionsOfPool.check(pool);
  const { maxOpen, ...others } = poolDefaults;
  const checked = { maxOpen: number(pool, "maxOpen", 1, longestMs, maxOpen) };
  const rest = Object.entries(others).map(([name, otherwise]) => [
    name,
    number(pool, name as keyof PoolOptions, 0, longestMs, otherwise),
  ]);
  return { ...checked, ...Object.fromEntries(rest) };
}

function number<N extends string>(
  options: { readonly [name in N]?: unknown },
  name: N,
  min: number,
  max: number,
  otherwise: number,
): number {
  const value = options[name] ?? otherwise;
  if (typeof value !== "number" || !Number.isInteger(value) || value < min || value > max)
    throw wrongOption(name, `a whole number from ${min} to ${max}`, value);
  return value;
}

/** Reads a boolean option. Rejects strings, because "false" would be truthy. */
function flag<N extends string>(
  options: { readonly [name in N]?: unknown },
  name: N,
  otherwise: boolean,
): boolean {
  const value = options[name] ?? otherwise;
  if (typeof value === "string") throw wrongOption(name, "true or false", value);
  return Boolean(value);
}

/** The name of a node: its address in lower case, so that "a:1" and "A:1" are the same node, or its socket path. */
export function nameOf(address: Address): string {
  return isSocketPath(address.host) ? address.host : formatAddress(address).toLowerCase();
}
