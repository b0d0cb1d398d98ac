import { join } from "node:path";
import { type Command, Option } from "commander";
import type { Colors } from "picocolors/types.js";
import { type Address, formatAddress } from "../../base/address.ts";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { systemFiles } from "../../platform/disk/files.ts";
import { LossyOutput } from "../../platform/lossy-output.ts";
import { systemNet } from "../../platform/net/net-system.ts";
import { systemProcess } from "../../platform/process.ts";
import { systemRandom } from "../../platform/random.ts";
import { readVariable } from "../../settings/variables.ts";
import { ChildNode } from "../cluster/child-node.ts";
import { clusterBanner, type ServicePorts } from "../cluster/cluster-banner.ts";
import {
  type ClusterPlan,
  defaultPort,
  listOf,
  type PlannedNode,
  planCluster,
} from "../cluster/cluster-plan.ts";
import { clusterStatus } from "../cluster/cluster-status.ts";
import { exitCodes, ReportedError } from "../failure.ts";
import { lossText } from "../logger.ts";
import { wholeNumberOf } from "../option-values.ts";
import { ownCommand } from "../print/banner.ts";
import { colorsFor, ignoreOutputErrors } from "../print/output.ts";
import { shellQuote } from "../print/shell-quote.ts";
import type { Target } from "../target.ts";

export function addClusterCommand(program: Command): void {
  program
    .command("cluster")
    .description("Run a cluster of several nodes on this machine, until Ctrl-C")
    .addOption(
      new Option("--nodes <COUNT>", "number of nodes (default: 3, or the number found in the directory)"),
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
KVORUM_… variables, such as KVORUM_REQUIREPASS and KVORUM_MAXMEMORY, apply to all nodes. A node that exits is reported but not restarted.

Examples:
  kvorum cluster
  kvorum cluster --nodes 5 --dir ./five --base-port 7001`;

interface ClusterOptions {
  readonly nodes?: string;
  readonly dir: string;
  readonly basePort?: string;
  readonly etcdPort?: string;
  readonly sentinelPort?: string;
  readonly httpPort?: string;
  readonly redisMode?: string;
  readonly resetDefaultUser?: true;
}

/** A node that takes longer than this to stop is killed. No acknowledged write is lost as a result. */
const stopMsMax = 20_000;
const pollIntervalMs = 200;
/** How long shutdown waits to learn which node is the leader. */
const leaderMsMax = 1_000;
const nodesMax = 9;
/**
 * The highest base port. Earlier kvorum releases expect the peer port to be the client port + 10000, which
 * must be a valid port even for the last of `nodesMax` nodes.
 */
const basePortMax = 55_527;
/** The optional services. Each node gets one port per service, counting up from the default port. */
const services = {
  etcd: { flag: "--etcd-port", setting: "--etcd-listen", defaultFirstPort: 2379 },
  sentinel: { flag: "--sentinel-port", setting: "--sentinel-listen", defaultFirstPort: 26379 },
  http: { flag: "--http-port", setting: "--http-listen", defaultFirstPort: 8379 },
} as const;

async function runCluster(options: ClusterOptions): Promise<void> {
  const { nodes, dir, basePort, etcdPort, sentinelPort, httpPort } = options;
  const plan = await planCluster({
    directory: dir,
    nodes: numberOf("--nodes", nodes, nodesMax),
    basePort: numberOf("--base-port", basePort, basePortMax),
  });
  await refusePortsInUse(plan);
  const ports = {
    etcd: await portsFor("etcd", plan, etcdPort),
    sentinel: await portsFor("sentinel", plan, sentinelPort),
    http: await portsFor("http", plan, httpPort),
  };
  await systemDisk.makeDirectory(dir);
  ignoreOutputErrors();
  const running = new RunningCluster(dir, plan, ports, [
    ...(options.redisMode === undefined ? [] : ["--redis-mode", options.redisMode]),
    ...(options.resetDefaultUser ? ["--reset-default-user"] : []),
  ]);
  await running.untilEnd();
}

function numberOf(flag: string, text: string | undefined, max: number): number | undefined {
  return text === undefined ? undefined : wholeNumberOf(flag, text, 1, max);
}

/** Checks the ports of all nodes first, so that one error is shown instead of one from each node. */
async function refusePortsInUse({ nodes }: ClusterPlan): Promise<void> {
  for (const { client, peer } of nodes)
    for (const address of [client, peer]) await refuseIfInUse(address, "--base-port");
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
  { nodes }: ClusterPlan,
  wanted: string | undefined,
): Promise<readonly number[]> {
  if (wanted === "0") return [];
  const { flag, defaultFirstPort } = services[service];
  const isDefault = wanted === undefined && nodes[0]!.client.port === defaultPort;
  const first = isDefault ? defaultFirstPort : numberOf(flag, wanted, basePortMax);
  if (first === undefined) return [];
  const ports = nodes.map((_, i) => first + i);
  try {
    for (const port of ports) await refuseIfInUse({ host: "127.0.0.1", port }, flag);
  } catch (error) {
    if (!isDefault) throw error;
    return [];
  }
  return ports;
}

class RunningCluster {
  readonly #plan: ClusterPlan;
  readonly #ports: ServicePorts;
  /** Additional flags for every node. */
  readonly #flags: readonly string[];
  readonly #secretFile: string;
  /** The cluster secret, if it comes from `#secretFile`. */
  readonly #storedSecret: string | undefined;
  readonly #children: readonly ChildNode[];
  readonly #password: string | undefined = readVariable(process.env, "KVORUM_REQUIREPASS")?.value;
  readonly #err: Colors = colorsFor(process.stderr);
  readonly #output: LossyOutput = new LossyOutput(process.stderr, (lines, code) =>
    this.#print(lossText(lines, code)),
  );
  #isStopping = false;
  #hasFailed = false;

  constructor(directory: string, plan: ClusterPlan, ports: ServicePorts, flags: readonly string[]) {
    this.#flags = flags;
    this.#secretFile = join(directory, "cluster-secret");
    this.#ports = ports;
    this.#plan = plan;
    this.#storedSecret = readVariable(process.env, "KVORUM_CLUSTER_SECRET") ? undefined : this.#secret();
    const environment = this.#environment();
    let ready = 0;
    this.#children = plan.nodes.map((node, i) => {
      const child = this.#start(node, i, environment, () => {
        if (++ready === plan.nodes.length) void this.#printBanner();
      });
      void child.ended.then(({ problem }) => this.#ended(node, problem));
      return child;
    });
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
      process.on(signal, () => void this.#stop(signal));
    for (const id of plan.others)
      this.#print(`${id} in ${directory} joined the cluster later: start it with kvorum start`);
  }

  async untilEnd(): Promise<void> {
    await Promise.all(this.#children.map(({ ended }) => ended));
    if (!this.#isStopping)
      throw new KvorumError("ERR", "all nodes exited unexpectedly: see their messages above");
    if (this.#hasFailed) throw new ReportedError("a node did not stop cleanly");
    this.#print("all nodes have stopped");
  }

  #start(node: PlannedNode, at: number, env: NodeJS.ProcessEnv, onReady: () => void): ChildNode {
    const { id } = node;
    const paint = [this.#err.cyan, this.#err.yellow, this.#err.magenta, this.#err.green, this.#err.blue];
    const prefix = paint[at % paint.length]!(id.padEnd(2));
    return new ChildNode({
      id,
      args: [...this.#argumentsOf(node), "--supervised"],
      environment: env,
      onOutput: (line) => this.#output.write(`${prefix} ${line}\n`),
      onReady,
    });
  }

  /** Returns the arguments with which `kvorum` runs a node. */
  #argumentsOf(node: PlannedNode): string[] {
    const { id, client, peer, data } = node;
    const at = this.#plan.nodes.indexOf(node);
    return [
      ...["start", "--id", id, "--data", data],
      ...["--listen", formatAddress(client), "--peer-listen", formatAddress(peer)],
      ...(["etcd", "sentinel", "http"] as const).flatMap((service) => {
        const port = this.#ports[service][at];
        return port === undefined ? [] : [services[service].setting, `127.0.0.1:${port}`];
      }),
      ...["--cluster", listOf(this.#plan), ...this.#flags],
    ];
  }

  /**
   * Returns the nodes' environment: that of this process, without the settings that must differ between
   * nodes.
   */
  #environment(): NodeJS.ProcessEnv {
    const own = [
      "KVORUM_ETCD_LISTEN",
      "KVORUM_ETCD_ANNOUNCE",
      "KVORUM_SENTINEL_LISTEN",
      "KVORUM_SENTINEL_ANNOUNCE",
      "KVORUM_HTTP_LISTEN",
      "KVORUM_HTTP_ANNOUNCE",
      "KVORUM_JOIN",
      "KVORUM_REPLICA_OF",
      "KVORUM_ANNOUNCE",
      "KVORUM_PEER_ANNOUNCE",
    ];
    const environment = Object.fromEntries(
      Object.entries(process.env).filter(([name]) => !own.includes(name) && !name.startsWith("ETCD_")),
    );
    // The nodes share this process' container.
    const { memoryBytes, systemBytes } = systemProcess;
    const bytesPerNode = Math.max(
      Math.floor(memoryBytes / this.#plan.nodes.length),
      limits.containerBytesMin,
    );
    if (memoryBytes < systemBytes) environment.KVORUM_CONTAINER_MEMORY ||= String(bytesPerNode);
    const secret = this.#storedSecret;
    return secret === undefined ? environment : { ...environment, KVORUM_CLUSTER_SECRET: secret };
  }

  /**
   * Returns the cluster secret stored in the directory. Generates one for a new cluster that requires a
   * client password.
   */
  #secret(): string | undefined {
    const path = this.#secretFile;
    try {
      return systemFiles.readText(path, 1024).trim();
    } catch (error) {
      if ((error as { cause?: NodeJS.ErrnoException }).cause?.code !== "ENOENT") throw error;
    }
    if (this.#password === undefined || !this.#plan.isNew) return undefined;
    const secret = systemRandom.bytes(32).toString("hex");
    systemFiles.writePrivate(path, `${secret}\n`);
    return secret;
  }

  get #target(): Target {
    const addresses = this.#plan.nodes.map(({ client }) => client);
    return { addresses, username: undefined, password: this.#password, db: 0 };
  }

  /**
   * Prints the banner once a leader is known. If the nodes reject the password, prints it without the leader.
   */
  async #printBanner(): Promise<void> {
    let leader = "";
    let isAuthorized = true;
    while (leader === "" && isAuthorized && !this.#isStopping) {
      const status = await clusterStatus(this.#target).catch((error: Error) => error);
      if (status instanceof Error) isAuthorized = !/NOAUTH|WRONGPASS|NOPERM|password/.test(status.message);
      else leader = status.leader;
      if (leader === "") await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
    }
    if (this.#isStopping) return;
    const nodes = this.#plan.nodes.map((node, i) => ({ ...node, pid: this.#children[i]!.pid }));
    const program = ownCommand();
    const hasPassword = this.#password !== undefined;
    const greeting = { nodes, leader, program, hasPassword, ports: this.#ports };
    new LossyOutput(process.stdout).write(clusterBanner(greeting, colorsFor(process.stdout)));
  }

  #ended(node: PlannedNode, problem: string | undefined): void {
    const { id } = node;
    if (this.#isStopping) {
      if (problem === undefined) return;
      this.#hasFailed = true;
      this.#print(`${id} did not stop cleanly (${problem})`);
      return;
    }
    const names = Object.keys(this.#environment()).filter(
      (name) => name.startsWith("KVORUM_") && process.env[name],
    );
    const variables = names.length === 0 ? "" : `set ${names.join(", ")} as for this cluster, and `;
    this.#print(
      `${id} exited (${problem ?? "exit code 0"}): the others keep running; ${variables}start it again with: ${this.#restartCommand(node)}`,
    );
  }

  /** Returns a shell command that starts a node with all of its ports. It names no secret, only the secret's file. */
  #restartCommand(node: PlannedNode): string {
    const args = this.#argumentsOf(node).filter((flag) => flag !== "--reset-default-user");
    const share = this.#environment().KVORUM_CONTAINER_MEMORY;
    if (share && !process.env.KVORUM_CONTAINER_MEMORY) args.splice(1, 0, "--container-memory", share);
    const command = [ownCommand(), ...args.map(shellQuote)].join(" ");
    if (this.#storedSecret === undefined) return command;
    return `env KVORUM_CLUSTER_SECRET="$(cat ${shellQuote(this.#secretFile)})" ${command}`;
  }

  /**
   * Stops the nodes one at a time, with the leader second to last, so that accepted commands get a reply for
   * as long as there is a majority.
   */
  async #stop(signal: string): Promise<void> {
    if (this.#isStopping) {
      for (const child of this.#children) child.kill();
      process.exit(exitCodes.failed);
    }
    this.#isStopping = true;
    this.#print(`${signal}: stopping the nodes one at a time; a second signal kills them all`);
    const leader = await this.#leader();
    const alive = this.#children.filter(({ hasEnded }) => !hasEnded);
    const followers = alive.filter(({ id }) => id !== leader);
    const last = followers.length > 1 ? followers.pop() : undefined;
    const leading = alive.filter(({ id }) => id === leader);
    for (const child of [...followers, ...leading, ...(last === undefined ? [] : [last])])
      await child.stop(stopMsMax);
  }

  async #leader(): Promise<string> {
    const tooLate = new Promise<string>((resolve) => setTimeout(resolve, leaderMsMax, "").unref());
    const asked = clusterStatus(this.#target).then(
      ({ leader }) => leader,
      () => "",
    );
    return Promise.race([asked, tooLate]);
  }

  #print(text: string): void {
    this.#output.write(`${this.#err.bold("kvorum")}: ${text}\n`);
  }
}
