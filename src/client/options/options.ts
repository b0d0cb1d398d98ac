import { type Address, formatAddress, parseAddress } from "../../base/address.ts";
import type { TlsOptions } from "../../platform/net/net-connect.ts";
import { type PoolOptions, poolDefaults } from "../connection/pool.ts";
import type { ConsistencyOptions } from "./consistency.ts";
import { OptionNames, wrongOption } from "./option-names.ts";
import type { OtherClientsOptions, Place } from "./other-clients.ts";
import { inOwnNames } from "./own-names.ts";
import { tlsOf } from "./tls-options.ts";

/** How the client chooses a node for a read. */
export type ReadPolicy = "least-in-flight" | "random" | "round-robin" | "leader" | "nearest";

/** The options of a KvClient. All are optional; all times are in ms. */
export interface KvClientOptions extends OwnOptions, OtherClientsOptions {}

export interface OwnOptions extends ConsistencyOptions {
  /**
   * Addresses of some members, "HOST:PORT" each; the client learns the others from them. "127.0.0.1:6379" by default. A URL such as
   * "rediss://user:password@host:6379/2" also gives user, password, database and TLS.
   */
  readonly addresses?: string | readonly (string | Place)[];
  /** The user to log in as; "default" by default. */
  readonly username?: string;
  readonly password?: string;
  /** Name of the connections in CLIENT LIST; "kvorum-client" by default. */
  readonly name?: string;
  /** The database, from 0 to 15; 0 by default. */
  readonly database?: number;
  /** True for TLS, or options of Node.js' tls.connect (ca, cert, key, servername …). */
  readonly tls?: boolean | TlsOptions;
  /** The timeout for an operation including its retries. Defaults to 10 s; 0 disables it. */
  readonly timeout?: number;
  /** The timeout for opening a connection, including the handshake. Defaults to 3 s. */
  readonly connectTimeout?: number;
  /**
   * If replies are pending and no data arrives for this long, the connection is closed and its operations are
   * retried. Defaults to 2 s.
   */
  readonly silence?: number;
  /** An unused connection is tested with PING after this long; 5 s by default. */
  readonly heartbeat?: number;
  /** How to choose a node for a read; "least-in-flight" by default. */
  readonly readFrom?: ReadPolicy;
  /** For NAT and containers: returns the address at which this client reaches a member, given the one that the member reports. */
  readonly translateAddress?: (address: string) => string;
  /** The interval of routine topology refreshes. Defaults to 15 s. */
  readonly refreshInterval?: number;
  /** Whether writes are numbered, so that a write that is sent again is applied only once; true by default. */
  readonly exactlyOnce?: boolean;
  /**
   * Enables client-side caching, with invalidation by the server. Defaults to false. Single-key reads such as
   * `get` are then mostly served locally. They see other clients' writes after a few milliseconds, and this
   * client's writes immediately.
   */
  readonly cache?: boolean;
  /** Connect at the first operation instead of at once; false by default. */
  readonly lazyConnect?: boolean;
  /** The pool of connections for `acquire`. Each node has its own. */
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

/** Reads the arguments of KvClient: addresses, options, or both. Throws KvClientError ERR for a wrong or unknown option. */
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
/** Node.js' timers count ms in 31 bits. */
const longestMs = 2 ** 31 - 1;
const readPolicies: readonly ReadPolicy[] = ["least-in-flight", "random", "round-robin", "leader", "nearest"];

/** Wraps `translateAddress`. Names are in lower case, so that each node has only one. If the function throws, warns and keeps the address. */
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
  const address = parseAddress(trimmed) ?? parseAddress(`${trimmed}:6379`);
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

/** Reads an option that is true or false. Refuses text, since "false" would count as true. */
function flag<N extends string>(
  options: { readonly [name in N]?: unknown },
  name: N,
  otherwise: boolean,
): boolean {
  const value = options[name] ?? otherwise;
  if (typeof value === "string") throw wrongOption(name, "true or false", value);
  return Boolean(value);
}

/** The name of a node: its address in lower case, so that "a:1" and "A:1" are the same node. */
export function nameOf(address: Address): string {
  return formatAddress(address).toLowerCase();
}
