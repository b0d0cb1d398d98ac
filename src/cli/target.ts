import { type Command, Option } from "commander";
import { type Address, parseAddress, parseAddressOrPath } from "../base/address.ts";
import { UsageError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { expandPath, systemFiles } from "../platform/disk/files.ts";
import type { TlsOptions } from "../platform/net/net-connect.ts";
import { withoutCredentials } from "../platform/net/url-credentials.ts";
import type { Target } from "../remote/target.ts";
import { readVariable } from "../settings/variables.ts";
import { expandUrls } from "./connect-url.ts";

const defaultHost = "127.0.0.1";
const defaultPort = "6379";
const defaultAddress = `${defaultHost}:${defaultPort}`;
/**
 * The highest database number that the CLI accepts. The server rejects any database that it does not have.
 */
const databaseMax = 65_535;

/** Adds the server connection options and --db to a command. */
export function addTargetOptions(command: Command): Command {
  return addServerOptions(command).addOption(
    new Option("-n, --db <NUMBER>", "database to select").env("KVORUM_DB").default("0", "0"),
  );
}

/** Adds the server connection options to a command. */
export function addServerOptions(command: Command): Command {
  return command
    .hook("preAction", expandUrls)
    .addOption(
      new Option(
        "-c, --connect <HOST:PORT,...>",
        `servers to try, in this order, or redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE] (rediss:// for TLS); also -h HOST (default: KVORUM_HOST, or ${defaultAddress})`,
      ).env("KVORUM_CONNECT"),
    )
    .addOption(
      new Option(
        "-p, --port <PORT>",
        `port for servers in --connect that have none (default: KVORUM_PORT, or ${defaultPort})`,
      ),
    )
    .addOption(new Option("--user <NAME>", "ACL user to log in as").env("KVORUM_USER"))
    .addOption(
      new Option("--password <PASSWORD>", "password; prefer the environment variable").env("KVORUM_PASSWORD"),
    )
    .addOption(new Option("--tls", "connect with TLS").env("KVORUM_TLS"))
    .addOption(
      new Option("--tls-ca <FILE>", "CA certificate for verifying the servers, in PEM").env(
        "KVORUM_TLS_CA_CERT_FILE",
      ),
    )
    .addOption(new Option("--tls-cert <FILE>", "client certificate that names the user to log in as, in PEM"))
    .addOption(new Option("--tls-key <FILE>", "private key of that certificate, in PEM"));
}

/** Reads the options that `addTargetOptions` or `addServerOptions` has added. */
export function targetOf(options: Readonly<Record<string, unknown>>): Target {
  const { connect: list = process.env.KVORUM_HOST || defaultHost, port, user, password, db = "0" } = options;
  const addresses = readAddresses(String(list), port as string | undefined);
  const number = Number(db);
  if (!/^\d+$/.test(String(db)) || number > databaseMax) {
    const name = db === process.env.KVORUM_DB ? "KVORUM_DB" : "--db";
    throw new UsageError(`${name}: expected the number of a database, got ${JSON.stringify(db)}`);
  }
  return {
    addresses,
    username: user as string | undefined,
    password: (password as string | undefined) ?? readVariable(process.env, "KVORUM_PASSWORD")?.value,
    db: number,
    tls: tlsOf(options),
  };
}

/** Like `targetOf`, for a command that copies all databases and must not ignore the database of a URL. */
export function wholeTargetOf(options: Readonly<Record<string, unknown>>): Target {
  const target = targetOf(options);
  if (target.db === 0) return target;
  throw new UsageError(`--connect: this command copies all databases: remove /${target.db} from the URL`);
}

/**
 * Returns TLS options if --tls or --tls-cert is set. A CA file alone does not enable TLS, because its
 * environment variable may be set for `kvorum start`.
 */
function tlsOf({ tls, tlsCa, tlsCert, tlsKey }: Readonly<Record<string, unknown>>): TlsOptions | undefined {
  if (tls === undefined && tlsCert === undefined) return undefined;
  const read = (path: unknown): string =>
    systemFiles.readText(expandPath(String(path)), limits.certificateBytesMax);
  return {
    ...(tlsCa !== undefined && { ca: read(tlsCa) }),
    ...(tlsCert !== undefined && { cert: read(tlsCert), key: read(tlsKey ?? tlsCert) }),
  };
}

function readAddresses(list: string, given: string | undefined): Address[] {
  const port = given ?? portOfVariable();
  if (list.includes("@") && !list.includes("/"))
    throw new UsageError("--connect: a user or password needs a URL: redis://USER:PASSWORD@HOST:PORT");
  const names = list.split(",").map((name) => name.trim());
  if (!isPort(port)) throw new UsageError(`--port: expected a port, such as ${defaultPort}, got "${port}"`);
  if (
    given !== undefined &&
    port !== defaultPort &&
    names.every((name) => isPort(name) || parseAddress(name) !== undefined)
  ) {
    throw new UsageError(
      `--port ${port}: --connect (or KVORUM_CONNECT) already includes a port, ${list}; omit one of them`,
    );
  }
  return names.map((name) => readAddress(name, port));
}

/**
 * Returns the port in KVORUM_PORT, or the default. Ignores values like tcp://…, which Kubernetes and Docker
 * set automatically for a service named kvorum.
 */
function portOfVariable(): string {
  const port = process.env.KVORUM_PORT ?? "";
  if (port === "" || port.includes("://")) return defaultPort;
  if (isPort(port)) return port;
  throw new UsageError(`KVORUM_PORT: expected a port, such as ${defaultPort}, got "${port}"`);
}

/** Parses HOST:PORT, HOST, PORT or the path of a Unix domain socket. A bare port refers to localhost. */
function readAddress(name: string, port: string): Address {
  const address = isPort(name)
    ? parseAddress(`${defaultHost}:${name}`)
    : (parseAddressOrPath(name) ?? parseAddress(`${name}:${port}`));
  if (address !== undefined) return address;
  throw new UsageError(
    `--connect: expected HOST:PORT, such as ${defaultAddress}, got ${JSON.stringify(withoutCredentials(name))}`,
  );
}

function isPort(text: string): boolean {
  return /^\d{1,5}$/.test(text) && Number(text) > 0 && Number(text) <= 65_535;
}
