import { join } from "node:path";
import { formatAddress } from "../../base/address.ts";
import { limits } from "../../base/limits.ts";
import { replaceTextFile } from "../../log/replace-file.ts";
import { type ConfigReading, readConfig } from "../../node/config.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { systemFiles } from "../../platform/disk/files.ts";
import { systemProcess } from "../../platform/process.ts";
import { systemRandom } from "../../platform/random.ts";
import type { FileReading } from "../../settings/file-entries.ts";
import { formatListenAddress } from "../../settings/listen-addresses.ts";
import { nodeListens, singleNodeSettings } from "../../settings/member-settings.ts";
import { settingWithKey } from "../../settings/table.ts";
import { readVariable, variablesOf } from "../../settings/variables.ts";
import { type ClusterPlan, listOf, type PlannedNode } from "./plan.ts";

/** Settings by name, as on the command line. */
export type Flags = Readonly<Record<string, string>>;

/** The services whose ports the options of `kvorum cluster` choose. */
const services = ["etcd", "sentinel", "http", "rest"] as const;

export interface LocalOptions {
  readonly directory: string;
  readonly plan: ClusterPlan;
  /** Each node's port for each service; none if the service is disabled. */
  readonly ports: Readonly<Record<(typeof services)[number], readonly number[]>>;
  /** Additional arguments for every node. */
  readonly args: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** The configuration file that the environment names. */
  readonly file: FileReading | undefined;
}

/** Derives the settings of the nodes of `kvorum cluster`. */
export class LocalSettings {
  readonly plan: ClusterPlan;
  /** The environment of all nodes. */
  readonly environment: NodeJS.ProcessEnv;
  readonly password: string | undefined;
  /** The file from which the cluster secret comes, if any. */
  secretFile: string | undefined;
  readonly #options: LocalOptions;

  private constructor(options: LocalOptions) {
    this.#options = options;
    this.plan = options.plan;
    this.environment = sharedEnvironment(options);
    this.password = readVariable(options.environment, "KVORUM_REQUIREPASS")?.value;
  }

  static async create(options: LocalOptions): Promise<LocalSettings> {
    const settings = new LocalSettings(options);
    if (readVariable(options.environment, "KVORUM_CLUSTER_SECRET")) return settings;
    const path = join(options.directory, "cluster-secret");
    const secret = await settings.#secret(path);
    if (secret === undefined) return settings;
    settings.secretFile = path;
    settings.environment.KVORUM_CLUSTER_SECRET = secret;
    return settings;
  }

  /** The memory that the members of one node share; Infinity without a container, or if the user has set that of each member. */
  get machineBytes(): number {
    const { memoryBytes, systemBytes } = systemProcess;
    const { environment, args } = this.#options;
    const isSet =
      environment.KVORUM_CONTAINER_MEMORY || args.some((arg) => arg.startsWith("--container-memory"));
    return isSet || memoryBytes >= systemBytes
      ? Number.POSITIVE_INFINITY
      : memoryBytes / this.plan.nodes.length;
  }

  /** Returns the arguments with which `kvorum` runs a node. */
  argumentsOf(node: PlannedNode, more: Flags = {}): string[] {
    const flags = Object.entries({ ...this.#flagsOf(node), ...more });
    return ["start", ...flags.flatMap(([name, value]) => [`--${name}`, value]), ...this.#options.args];
  }

  /** Returns the configuration that those arguments produce. Throws ConfigError if a value is invalid. */
  read(node: PlannedNode, more: Flags): ConfigReading {
    return this.#read({ ...this.#flagsOf(node), ...more });
  }

  #read(flags: Flags): ConfigReading {
    return readConfig({ flags, environment: this.environment, file: this.#options.file });
  }

  #flagsOf(node: PlannedNode): Flags {
    const { id, data, client, peer } = node;
    const index = this.plan.nodes.indexOf(node);
    const flags: Record<string, string> = {
      id,
      data,
      listen: formatAddress(client),
      "peer-listen": formatAddress(peer),
    };
    for (const service of services) {
      const port = this.#options.ports[service][index];
      if (port !== undefined) flags[`${service}-listen`] = `127.0.0.1:${port}`;
    }
    flags.cluster = listOf(this.plan);
    const { server, sources } = this.#read(flags).config;
    for (const [name, value] of nodeListens(server, id, index))
      flags[name] ??= typeof value === "string" ? value : formatListenAddress(value);
    // Only a flag overrides the configuration file.
    for (const { name, default: initial } of singleNodeSettings)
      if (sources[name] !== "default" && this.plan.nodes.length > 1) flags[name] ??= initial;
    return flags;
  }

  /**
   * Returns the cluster secret stored in the directory. Generates one for a new cluster that requires a
   * client password.
   */
  async #secret(path: string): Promise<string | undefined> {
    try {
      return systemFiles.readText(path, 1024).trim();
    } catch (error) {
      if ((error as { cause?: NodeJS.ErrnoException }).cause?.code !== "ENOENT") throw error;
    }
    if (this.password === undefined || !this.plan.isNew) return undefined;
    const secret = systemRandom.bytes(32).toString("hex");
    await replaceTextFile(systemDisk, path, `${secret}\n`);
    return secret;
  }
}

/** Returns the environment without the settings that the plan decides, and with each member's share of the memory. */
function sharedEnvironment({ plan, environment }: LocalOptions): NodeJS.ProcessEnv {
  const planned = [
    ...singleNodeSettings,
    ...services.map((service) => settingWithKey(`${service}Listen`)),
    settingWithKey("shards"),
  ].flatMap(({ variable }) => variablesOf(variable));
  const shared = Object.fromEntries(
    Object.entries(environment).filter(([name]) => !planned.includes(name) && !name.startsWith("ETCD_")),
  );
  const { memoryBytes, systemBytes } = systemProcess;
  const share = Math.floor(memoryBytes / (plan.nodes.length * plan.shards));
  if (memoryBytes < systemBytes)
    shared.KVORUM_CONTAINER_MEMORY ||= String(Math.max(share, limits.containerBytesMin));
  return shared;
}
