import type { TlsOptions } from "../../platform/net/net-connect.ts";
import { KvClientError } from "../errors.ts";
import { OptionNames, wrongOption } from "./option-names.ts";
import type { OwnOptions } from "./options.ts";
import { type HostAndPort, sameAs } from "./other-clients.ts";
import { optionsOfTls } from "./tls-options.ts";

type Options = Record<string, unknown> & { addresses?: unknown; tls?: unknown };
/**
 * Options translated to `KvClient`'s native names. Only the addresses have been normalized so far, each to
 * HOST:PORT or HOST.
 */
export type Renamed = Omit<OwnOptions, "addresses"> & { readonly addresses?: readonly string[] };
type Add = (name: string, value: unknown) => void;

/**
 * Translates other clients' option names to `KvClient`'s, and expands URLs into options. Throws
 * `KvClientError` ERR if an option is unknown or is given twice with different values.
 */
export function inOwnNames(given: readonly object[], names: readonly string[]): Renamed {
  const own: Options = {};
  const add: Add = (name, value) => {
    if (value === undefined || value === null) return;
    if (own[name] !== undefined && own[name] !== value)
      throw new KvClientError("ERR", `${name}: two different values were given`);
    own[name] = value;
  };
  const known = new OptionNames(names);
  for (const options of given) {
    // Read the options by name, because `for…in` would miss getters inherited from a class.
    for (const name of names) add(name, (options as Options)[name]);
    const { host, port, socket, ...others } = options as HostAndPort & { socket?: SocketOptions } & Options;
    addAddress({ host, port }, add);
    if (socket !== undefined) addSocket(socket, known, add);
    for (const name in others) {
      if (names.includes(name) || others[name] === undefined) continue;
      if (!Object.hasOwn(sameAs, name)) throw known.unknown(name);
      add(sameAs[name as keyof typeof sameAs], others[name]);
    }
  }
  if (own.addresses !== undefined)
    own.addresses = listOf(own.addresses).map((address) => plainAddress(address, own, add));
  return own as Renamed;
}

interface SocketOptions extends HostAndPort, TlsOptions {
  readonly tls?: boolean;
  readonly connectTimeout?: number;
}

function addSocket(socket: SocketOptions, known: OptionNames, add: Add): void {
  const { host, port, connectTimeout, tls, ...others } = socket;
  addAddress({ host, port }, add);
  add("connectTimeout", connectTimeout);
  const unknown = Object.keys(others).find((name) => tls !== true || !optionsOfTls.has(name));
  if (unknown !== undefined) throw known.unknown(unknown);
  add("tls", tls === true ? others : tls);
}

function addAddress(address: Partial<Record<keyof HostAndPort, unknown>>, add: Add): void {
  if (address.host !== undefined || address.port !== undefined) add("addresses", addressOf(address));
}

/**
 * Formats HOST:PORT, or HOST if there is no port. A host with several colons is an IPv6 address and gets
 * brackets; one with a single colon already includes its port.
 */
function addressOf({ host = "127.0.0.1", port }: Partial<Record<keyof HostAndPort, unknown>>): string {
  const name = /^[^[]*:[^[]*:/.test(String(host)) ? `[${host}]` : String(host);
  return port === undefined || port === null ? name : `${name}:${port}`;
}

function listOf(addresses: unknown): readonly unknown[] {
  if (typeof addresses !== "string") return addresses as readonly unknown[];
  // The password in a URL may contain a comma.
  return addresses.split(addresses.includes("://") ? /,(?=\w+:\/\/)/ : ",");
}

/**
 * Returns the HOST:PORT of an address. For a URL such as `rediss://user:password@host:6379/2`, also adds the
 * other parts as options.
 */
function plainAddress(address: unknown, own: Options, add: Add): unknown {
  if (typeof address === "object" && address !== null && "host" in address) return addressOf(address);
  if (typeof address !== "string" || !address.includes("://")) return address;
  const url = URL.canParse(address) ? new URL(address) : undefined;
  const scheme = /^(?:redis|valkey)(s?):$/.exec(url?.protocol ?? "");
  const database = /^\/?(\d*)$/.exec(url?.pathname ?? "");
  if (url === undefined || scheme === null || database === null || url.search !== "" || url.hash !== "") {
    const shown = address.replace(/\/\/.*@/, "//…@");
    throw wrongOption("addresses", "HOST:PORT or redis://USER:PASSWORD@HOST:PORT/DATABASE", shown);
  }
  if (url.username !== "") add("username", decoded(url.username));
  if (url.password !== "") add("password", decoded(url.password));
  if (database[1] !== "") add("database", Number(database[1]));
  // With rediss://, `tls` may hold options, but must not be false.
  if (scheme[1] === "s" && typeof own.tls !== "object") add("tls", true);
  return `${url.hostname || "127.0.0.1"}:${url.port || 6379}`;
}

/** Decodes percent-encoding. Text with an invalid escape is returned unchanged. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
