import { join } from "node:path";
import type { Platform } from "../../platform/platform.ts";
import { ConfigError } from "../../settings/config-error.ts";
import { formatListenAddress } from "../../settings/listen-addresses.ts";
import { nodeListens, singleNodeSettings } from "../../settings/member-settings.ts";
import type { NodeConfig } from "../node-config.ts";
import type { Ports } from "../ports.ts";
import type { ClusterOptions } from "./options.ts";
import { checkIsObject, readOptions } from "./read-options.ts";
import { reservePort } from "./reserve-port.ts";

export interface PlannedMember {
  readonly config: NodeConfig;
  readonly ports: Ports;
  /** Likely mistakes in the settings. */
  readonly warnings: readonly string[];
}

const nodesMax = 9;

/**
 * Derives each member's configuration from the options of `startCluster`, and reserves its ports on
 * `platform`. Throws ConfigError if the options are invalid.
 */
export async function planMembers(options: ClusterOptions, platform: Platform): Promise<PlannedMember[]> {
  checkIsObject(options);
  const { nodes = 3, ...settings } = options;
  const { config: shared, refusals } = readOptions(settings, { defaults: { "peer-listen": "127.0.0.1:0" } });
  const problems = problemsOf(nodes, shared);
  if (problems.length + refusals.length > 0) throw new ConfigError(problems.length > 0 ? problems : refusals);
  const members: { readonly id: string; readonly listens: Listens }[] = [];
  for (let i = 0; i < nodes; i++)
    members.push({ id: `n${i + 1}`, listens: await listensOf(shared, i, platform) });
  const cluster = members.map(({ id, listens }) => `${id}=${listens["peer-listen"]}`).join();
  return members.map(({ id, listens }) => {
    const data = shared.sources.data === "default" ? undefined : join(shared.data, id);
    // A member needs a log even with `memory`. Without `data`, that log is in memory.
    const fixed = { id, cluster, data, memory: false, ...listens };
    const { config, refusals, warnings } = readOptions(settings, { fixed });
    if (refusals.length > 0) throw new ConfigError(refusals);
    const ports = {
      client: config.port,
      etcd: config.etcdListen?.port,
      http: config.httpListen?.port,
      rest: config.restListen?.port,
      sentinel: config.sentinelListen?.port,
      peer: config.peerListen.port,
    };
    return { config, ports, warnings };
  });
}

function problemsOf(nodes: number, { sources }: NodeConfig): string[] {
  // A cache has no log, which every member needs.
  const unshared = [...singleNodeSettings.map(({ name }) => name), "cache"];
  const problems = Object.entries(sources)
    .filter(([name, source]) => source !== "default" && unshared.includes(name))
    .map(([name, source]) => {
      const advice = name === "cache" ? "set maxmemory and maxmemoryPolicy" : "use startNode";
      return `${name} (${source}): the members of a cluster cannot share this setting; remove it, or ${advice}`;
    });
  if (!Number.isInteger(nodes) || nodes < 1 || nodes > nodesMax)
    problems.push(
      `nodes (option): expected a whole number from 1 to ${nodesMax}, got ${JSON.stringify(nodes)}`,
    );
  return problems;
}

/** A member's listen addresses, by the name of their setting. */
type Listens = Readonly<Record<string, string>>;

/** Returns the addresses of the member with this index. Port 0 gives each a free port, others consecutive ones. */
async function listensOf(shared: NodeConfig, index: number, platform: Platform): Promise<Listens> {
  const listens: Record<string, string> = {};
  for (const [name, value] of nodeListens(
    { ...shared.server, peerListen: shared.peerListen },
    `n${index + 1}`,
    index,
  ))
    if (typeof value === "string") listens[name] = value;
    else {
      const port = value.port || (await reservePort(platform, value.host, `--${name}`));
      listens[name] = formatListenAddress({ ...value, port });
    }
  return listens;
}
