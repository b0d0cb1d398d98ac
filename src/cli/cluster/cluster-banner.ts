import type { Colors } from "picocolors/types.js";
import { type Address, formatAddress } from "../../base/address.ts";
import { version } from "../../base/version.ts";
import type { ListedShard } from "../../remote/shard-client.ts";
import type { PlannedNode } from "../../supervisor/local/plan.ts";
import { shardTable } from "../shards/shard-list.ts";
import { type OpenPort, portLines } from "./open-ports.ts";
import { columns } from "./status-text.ts";

export interface ClusterBannerInfo {
  readonly nodes: readonly (PlannedNode & { readonly pid: number })[];
  /** The leader's ID, or "" if the nodes rejected the password. */
  readonly leader: string;
  /** The command that invokes this program, such as "kvorum" or "node bin/kvorum.js". */
  readonly program: string;
  readonly hasPassword: boolean;
  readonly ports: readonly OpenPort[];
  /** The shards, if there are several. */
  readonly shards?: readonly ListedShard[];
}

/**
 * Returns the text that `kvorum cluster` prints once the cluster is ready: its nodes, the leader, and
 * commands to try.
 */
export function clusterBanner(info: ClusterBannerInfo, colors: Colors): string {
  const { nodes, leader, shards = [] } = info;
  const rows = nodes.map(({ id, client, data, pid }) => [
    ...["", id, formatAddress(client), data, String(pid)],
    id === leader ? "leader" : "",
  ]);
  const [title, ...lines] = columns([["", "NODE", "CLIENTS", "DATA", "PID", ""], ...rows]);
  const majority = Math.floor(nodes.length / 2) + 1;
  const table = [
    colors.dim(title!.trimEnd()),
    ...lines.map((line, i) => (nodes[i]!.id === leader ? colors.bold(line) : line.trimEnd())),
  ];
  const unsplit = nodes.length === 1 ? "a single-node cluster" : `a cluster of ${nodes.length} nodes`;
  const isSharded = shards.length > 1;
  return `
${colors.bold(`kvorum ${version}`)}: ${isSharded ? `a cluster of ${shards.length} shards` : unsplit} is ready

${(isSharded ? shardTable(shards, colors).map((line) => `  ${line}`) : table).join("\n")}

Clients can connect to any node. A write is on ${disksText(majority)} before it is acknowledged.${servicesText(info)}

Try next:
${trialLines(info).join("\n")}
`;
}

function servicesText({ nodes, ports }: ClusterBannerInfo): string {
  const http = ports.find(({ flag }) => flag === "--http-listen");
  const dashboard = http === undefined ? "" : `\nDashboard: http://${formatAddress(http)}`;
  return (
    portLines(
      ports,
      nodes.map(({ client }) => client),
    ) + dashboard
  );
}

function disksText(majority: number): string {
  return majority === 1 ? "the disk" : `${majority} disks`;
}

/**
 * Returns example commands. With three or more nodes, the last one kills the leader to demonstrate failover.
 */
function trialLines({ nodes, leader, program, hasPassword, shards = [] }: ClusterBannerInfo): string[] {
  const password = hasPassword ? " --askpass" : "";
  const [first, last] = [nodes[0]!.client, nodes.at(-1)!.client];
  const own = (command: string, node: Address): string =>
    `${program} ${command} -c ${formatAddress(node)}${hasPassword ? " --password <password>" : ""}`;
  const leading = nodes.find(({ id }) => id === leader);
  const lines: [string, string][] = [
    [`redis-cli${hostText(first.host)} -p ${first.port}${password} set greeting "hello world"`, ""],
    [own("get greeting", last), ""],
    nodes.length < 3 || leading === undefined || shards.length > 1
      ? [own(shards.length > 1 ? "shard split" : "status", first), ""]
      : [`kill -9 ${leading.pid}`, `# ${leader}, the leader: the others take over`],
  ];
  const width = Math.max(...lines.map(([command]) => command.length));
  return lines.map(([command, remark]) => `  ${command.padEnd(width)}  ${remark}`.trimEnd());
}

function hostText(host: string): string {
  return host === "127.0.0.1" ? "" : ` -h ${host}`;
}
