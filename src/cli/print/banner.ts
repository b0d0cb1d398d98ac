import { basename, relative } from "node:path";
import type { Colors } from "picocolors/types.js";
import { isLoopback, parseAddress } from "../../base/address.ts";
import { version } from "../../base/version.ts";
import type { NodeConfig } from "../../node/node-config.ts";
import { LossyOutput } from "../../platform/lossy-output.ts";
import { requiresPassword } from "../../settings/acl-file.ts";
import { type OpenPort, portLines } from "../cluster/open-ports.ts";
import { shellQuote } from "./shell-quote.ts";

export interface BannerInfo {
  readonly config: NodeConfig;
  /** The node's client address as HOST:PORT. */
  readonly address: string;
  readonly ports: Iterable<OpenPort>;
  readonly pid: number;
  /** The command that invokes this program, such as "kvorum" or "node bin/kvorum.js". */
  readonly program: string;
}

/** Returns the text that `kvorum start` prints once the node is ready: its ports, and commands to try. */
export function banner({ config, address, ports, pid, program }: BannerInfo, colors: Colors): string {
  const { host, port } = parseAddress(address) ?? config;
  const reachable = host === "0.0.0.0" ? "127.0.0.1" : host === "::" ? "::1" : host;
  const password = config.server.requirepass === "" ? "" : " --askpass";
  const server = [
    reachable === "127.0.0.1" ? "" : ` -h ${reachable}`,
    port === 6379 ? "" : ` -p ${port}`,
  ].join("");
  const socket = config.server.unixSocket ? ` and ${config.server.unixSocket}` : "";
  const greeting = password === "" ? "" : "AUTH <password>\\n";
  const connect = server === "" ? "" : ` -c ${address.replace(host, reachable)}`;
  const tls = tlsOptionsOf(config, reachable);
  const netcat = `\n  printf '${greeting}GET greeting\\nQUIT\\n' | nc ${reachable} ${port}`;
  return `
${colors.bold(`kvorum ${version}`)} serves on ${colors.bold(address)}${socket} (node ${config.id}, pid ${pid})
${whereKept(config)}${portLines(ports, [{ host, port }])}

Try next:
  redis-cli${server}${tls?.redisCli ?? ""}${password} set greeting "hello world"${tls ? "" : netcat}
  ${program} cli${connect}${tls?.kvorum ?? ""}
`;
}

/** Prints a banner. `stopHint` says what Ctrl-C does, so only a terminal gets it. */
export function printBanner(text: string, stopHint: string): void {
  new LossyOutput(process.stdout).write(process.stdout.isTTY ? `${text}\n${stopHint}\n` : text);
}

/** Returns the TLS options that each program needs to connect to `host`, or undefined if plaintext is allowed. */
function tlsOptionsOf(
  { tls, server }: NodeConfig,
  host: string,
): Record<"redisCli" | "kvorum", string> | undefined {
  if (tls === undefined || tls.files.key === "") return undefined;
  const plain = tls.plain ?? (tls.clients === "yes" && !requiresPassword(server) ? "no" : "local");
  if (plain === "yes" || (plain === "local" && isLoopback(host))) return undefined;
  const format = (ca: string, cert: string, key: string): string =>
    " --tls" +
    (tls.files.ca === "" ? "" : ` ${ca} ${shellQuote(tls.files.ca)}`) +
    (tls.clients === "yes" ? ` ${cert} <client.crt> ${key} <client.key>` : "");
  return {
    redisCli: format("--cacert", "--cert", "--key"),
    kvorum: format("--tls-ca", "--tls-cert", "--tls-key"),
  };
}

function whereKept({ memory, data, fsync }: NodeConfig): string {
  if (memory) return "Everything is kept in memory: it is gone when the node stops.";
  const when = fsync === "always" ? "before it is acknowledged" : "within a second";
  return `Data is kept in ${data}: every write is on the disk ${when}.`;
}

/** Returns the command with which the user can invoke this program from the current directory. */
export function ownCommand(
  script: string | undefined = process.argv[1],
  directory: string = process.cwd(),
  environment: Readonly<Record<string, string | undefined>> = process.env,
): string {
  if (script === undefined) return "kvorum";
  const path = relative(directory, script).replaceAll("\\", "/");
  // `kvorum` is not on the PATH if it is installed locally in a project or was fetched by npx.
  const isForProject = /^node_modules\//.test(path) || /[\\/]_npx[\\/]/.test(script);
  if (isForProject || environment.npm_command === "exec") return "npx kvorum";
  const isInstalled = basename(script) === "kvorum" || /\/node_modules\/kvorum\/bin\/kvorum\.js$/.test(path);
  return isInstalled ? "kvorum" : `node ${shellQuote(path)}`;
}
