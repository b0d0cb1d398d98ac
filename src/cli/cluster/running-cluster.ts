import { join } from "node:path";
import type { Colors } from "picocolors/types.js";
import { formatAddress } from "../../base/address.ts";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { systemFiles } from "../../platform/disk/files.ts";
import { LossyOutput } from "../../platform/lossy-output.ts";
import { systemProcess } from "../../platform/process.ts";
import { systemRandom } from "../../platform/random.ts";
import type { Target } from "../../remote/target.ts";
import { readVariable } from "../../settings/variables.ts";
import { exitCodes, ReportedError } from "../failure.ts";
import { lossText } from "../logger.ts";
import { ownCommand } from "../print/banner.ts";
import { colorsFor } from "../print/output.ts";
import { shellQuote } from "../print/shell-quote.ts";
import { LocalShards } from "../shards/local-shards.ts";
import { stopMsMax } from "../shards/member-process.ts";
import { oncePerInterrupt } from "../single-interrupt.ts";
import { ChildNode } from "./child-node.ts";
import { clusterBanner, type ServicePorts } from "./cluster-banner.ts";
import { type ClusterPlan, listOf, type PlannedNode } from "./cluster-plan.ts";
import { clusterStatus } from "./cluster-status.ts";

const pollIntervalMs = 200;
/** How long shutdown waits to learn which node is the leader. */
const leaderMsMax = 1_000;

/** The processes of `kvorum cluster`. It runs the members of shard 0 itself, and `LocalShards` runs the others. */
export class RunningCluster {
  readonly #plan: ClusterPlan;
  readonly #ports: ServicePorts;
  /** Additional flags for every node. */
  readonly #flags: readonly string[];
  readonly #secretFile: string;
  /** The cluster secret, if it comes from `#secretFile`. */
  readonly #storedSecret: string | undefined;
  readonly #children: readonly ChildNode[];
  readonly #shards: LocalShards;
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
    const ready = new Set<PlannedNode>();
    this.#shards = new LocalShards({
      plan,
      environment,
      argumentsOf: (node) => this.#argumentsOf(node),
      isReady: (node) => ready.has(node),
      print: (text) => this.#print(text),
      onOutput: (node, id, line) => this.#printOutput(node, id, line),
    });
    this.#children = plan.nodes.map((node) => {
      const child = this.#start(node, environment, () => {
        ready.add(node);
        this.#shards.refresh();
        if (ready.size === plan.nodes.length) void this.#printBanner();
      });
      void child.ended.then(({ problem }) => this.#ended(node, problem));
      return child;
    });
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
      process.on(
        signal,
        oncePerInterrupt(() => void this.#stop(signal)),
      );
    for (const id of plan.others)
      this.#print(`${id} in ${directory} joined the cluster later: start it with kvorum start`);
  }

  async untilEnd(): Promise<void> {
    await Promise.all(this.#children.map(({ ended }) => ended));
    if (!(await this.#shards.stop())) this.#hasFailed = true;
    if (!this.#isStopping)
      throw new KvorumError("ERR", "all nodes exited unexpectedly: see their messages above");
    if (this.#hasFailed) throw new ReportedError("a node did not stop cleanly");
    this.#print("all nodes have stopped");
  }

  #start(node: PlannedNode, environment: NodeJS.ProcessEnv, onReady: () => void): ChildNode {
    const { id } = node;
    const args = [...this.#argumentsOf(node), "--supervised"];
    return new ChildNode({
      id,
      args,
      environment,
      onOutput: (line) => this.#printOutput(node, id, line),
      onReady,
    });
  }

  #printOutput(node: PlannedNode, id: string, line: string): void {
    const paint = [this.#err.cyan, this.#err.yellow, this.#err.magenta, this.#err.green, this.#err.blue];
    this.#output.write(`${paint[this.#plan.nodes.indexOf(node) % paint.length]!(id.padEnd(2))} ${line}\n`);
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
        return port === undefined ? [] : [`--${service}-listen`, `127.0.0.1:${port}`];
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
      "KVORUM_SHARDS",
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
      Math.floor(memoryBytes / (this.#plan.nodes.length * this.#plan.shards)),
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
    const shards = this.#plan.shards > 1 && isAuthorized ? await this.#shards.untilReady(this.#target) : [];
    if (this.#isStopping) return;
    const nodes = this.#plan.nodes.map((node, i) => ({ ...node, pid: this.#children[i]!.pid }));
    const program = ownCommand();
    const hasPassword = this.#password !== undefined;
    const greeting = { nodes, leader, program, hasPassword, ports: this.#ports, shards };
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
      this.#shards.kill();
      process.exit(exitCodes.failed);
    }
    this.#isStopping = true;
    this.#print(`${signal}: stopping the nodes one at a time; a second signal kills them all`);
    if (!(await this.#shards.stop())) this.#hasFailed = true;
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
