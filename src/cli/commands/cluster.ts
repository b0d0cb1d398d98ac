import { type Command, Option } from "commander";
import type { Address } from "../../base/address.ts";
import { limits } from "../../base/limits.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { systemNet } from "../../platform/net/net-system.ts";
import { type ClusterPlan, defaultPort, planCluster } from "../../supervisor/local/plan.ts";
import { runLocalCluster } from "../cluster/running-cluster.ts";
import { wholeNumberOf } from "../option-values.ts";
import { ownCommand } from "../print/banner.ts";
import { ignoreOutputErrors } from "../print/output.ts";

export function addClusterCommand(program: Command): void {
  program
    .command("cluster")
    .addOption(
      new Option("--nodes <COUNT>", "number of nodes (default: 3, or the number found in the directory)"),
    )
    .option(
      "--shards <COUNT>",
      "number of shards, each with that many nodes (default: 1, or those found in the directory)",
    )
    .addOption(
      new Option("--dir <DIR>", "data directory, with one subdirectory per node").default(
        "./kvorum-data",
        "./kvorum-data",
      ),
    )
    .addOption(
      new Option(
        "--base-port <PORT>",
        "client port of the first node; the others use the next ports (default: 6379)",
      ),
    )
    .addOption(
      new Option(
        "--etcd-port <PORT>",
        "etcd port of the first node; the others use the next ports; 0 disables it (default: 2379 if the base port is 6379)",
      ),
    )
    .addOption(
      new Option(
        "--sentinel-port <PORT>",
        "Sentinel port of the first node; the others use the next ports; 0 disables it (default: 26379 if the base port is 6379)",
      ),
    )
    .addOption(
      new Option(
        "--http-port <PORT>",
        "dashboard and metrics port of the first node; the others use the next ports; 0 disables it (default: 8379 if the base port is 6379)",
      ),
    )
    .option(
      "--rest-port <PORT>",
      "REST API port of the first node, such as 8079; the others use the next ports (default: disabled)",
    )
    .addOption(
      new Option(
        "--redis-mode <MODE>",
        "how the nodes appear to Redis clients: as a Redis Cluster, or each as a single master (default: cluster)",
      ).choices(["cluster", "standalone"]),
    )
    .option(
      "--reset-default-user",
      "reset the default user to all permissions and the password in KVORUM_REQUIREPASS",
    )
    .addHelpText("after", help)
    .action(runCluster);
}

const help = `
KVORUM_… variables, such as KVORUM_REQUIREPASS and KVORUM_MAXMEMORY, apply to all nodes. A node that exits is reported but not restarted, except in the shards after the first.

Examples:
  kvorum cluster
  kvorum cluster --nodes 5 --dir ./five --base-port 7001
  kvorum cluster --shards 4`;

interface ClusterOptions {
  readonly nodes?: string;
  readonly shards?: string;
  readonly dir: string;
  readonly basePort?: string;
  readonly etcdPort?: string;
  readonly sentinelPort?: string;
  readonly httpPort?: string;
  readonly restPort?: string;
  readonly redisMode?: string;
  readonly resetDefaultUser?: true;
}

const nodesMax = 9;
/**
 * The highest base port. Earlier kvorum releases expect the peer port to be the client port + 10000, which
 * must be a valid port even for the last of `nodesMax` nodes.
 */
const basePortMax = 55_527;
/** The optional services. Each node gets one port per service, counting up from the default port. */
const services = {
  etcd: { flag: "--etcd-port", defaultFirstPort: 2379 },
  sentinel: { flag: "--sentinel-port", defaultFirstPort: 26379 },
  http: { flag: "--http-port", defaultFirstPort: 8379 },
  rest: { flag: "--rest-port", defaultFirstPort: undefined },
} as const;

async function runCluster(options: ClusterOptions): Promise<void> {
  const { nodes, dir, basePort, etcdPort, sentinelPort, httpPort, restPort } = options;
  const plan = await planCluster({
    directory: dir,
    program: ownCommand(process.argv[1], process.cwd()),
    nodes: numberOf("--nodes", nodes, nodesMax),
    shards: numberOf("--shards", options.shards, limits.shardsMax),
    basePort: numberOf("--base-port", basePort, basePortMax),
  });
  await refusePortsInUse(plan);
  const ports = {
    etcd: await portsFor("etcd", plan, etcdPort),
    sentinel: await portsFor("sentinel", plan, sentinelPort),
    http: await portsFor("http", plan, httpPort),
    rest: await portsFor("rest", plan, restPort),
  };
  await systemDisk.makeDirectory(dir);
  ignoreOutputErrors();
  const args = [
    ...(options.redisMode === undefined ? [] : ["--redis-mode", options.redisMode]),
    ...(options.resetDefaultUser ? ["--reset-default-user"] : []),
  ];
  await runLocalCluster({ directory: dir, plan, ports, args });
}

function numberOf(flag: string, text: string | undefined, max: number): number | undefined {
  return text === undefined ? undefined : wholeNumberOf(flag, text, 1, max);
}

/** Checks the ports of all nodes first, so that one error is shown instead of one from each node. */
async function refusePortsInUse({ nodes, shards }: ClusterPlan): Promise<void> {
  for (const { host, port } of nodes.flatMap(({ client, peer }) => [client, peer]))
    for (let shard = 0; shard < shards; shard++)
      await refuseIfInUse({ host, port: port + shard * nodes.length }, "--base-port");
}

async function refuseIfInUse(address: Address, flag: string): Promise<void> {
  const accept = (): never => {
    throw new Error("this socket only checks that the port is free");
  };
  const listener = await systemNet.listen({ ...address, keepAliveMs: 0, flag, accept });
  await listener.close();
}

/**
 * Returns one port per node for an optional service, or none if it is disabled. If the default ports are
 * taken, for example by a real etcd, the service is disabled instead of failing the start.
 */
async function portsFor(
  service: keyof typeof services,
  { nodes, shards }: ClusterPlan,
  wanted: string | undefined,
): Promise<readonly number[]> {
  if (wanted === "0") return [];
  const { flag, defaultFirstPort } = services[service];
  const isDefault = wanted === undefined && nodes[0]!.client.port === defaultPort;
  const first = isDefault ? defaultFirstPort : numberOf(flag, wanted, basePortMax);
  if (first === undefined) return [];
  const ports = nodes.map((_, i) => first + i);
  // Only the members of shard 0 serve etcd and Sentinel clients.
  const count = nodes.length * (service === "etcd" || service === "sentinel" ? 1 : shards);
  try {
    for (let port = first; port < first + count; port++)
      await refuseIfInUse({ host: "127.0.0.1", port }, flag);
  } catch (error) {
    if (!isDefault) throw error;
    return [];
  }
  return ports;
}
