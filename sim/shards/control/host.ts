import { readConfig } from "../../../src/node/config.ts";
import type { NodeConfig } from "../../../src/node/node-config.ts";
import type { DiskCall } from "../../../src/platform/disk/disk.ts";
import type { Logger } from "../../../src/platform/logger.ts";
import { failureOf } from "../../../src/supervisor/machine-failure.ts";
import { MachineSupervisor } from "../../../src/supervisor/supervisor.ts";
import type { SimMachine } from "../../machine/machine.ts";
import type { SimSockets } from "../../network/sockets.ts";
import type { SimWorld } from "../../world/world.ts";
import type { Flags } from "../node.ts";
import { SimChild } from "./child.ts";
import { HostProcess } from "./host-process.ts";

export interface HostParts {
  readonly world: SimWorld;
  readonly sockets: SimSockets;
  /** Called when a supervisor starts a member that must join its shard. */
  readonly onJoin: (host: Host) => void;
  /** Called when a supervisor begins a disk call. */
  readonly onDiskCall: (host: Host, call: DiskCall, path: string) => void;
}

/** The time after which the service manager restarts a supervisor. */
const restartMs = 100;

/** A machine that runs `kvorum start --shards` under a service manager. */
export class Host {
  readonly id: string;
  readonly config: NodeConfig;
  readonly machine: SimMachine;
  /** The live supervisor and its process. */
  service: { readonly supervisor: MachineSupervisor; readonly process: HostProcess } | undefined;
  readonly #parts: HostParts;
  #children: SimChild[] = [];

  constructor(id: string, flags: Flags, parts: HostParts) {
    const own = { id, listen: `${id}:7000`, "peer-listen": `${id}:17000`, data: "/data", insecure: true };
    this.id = id;
    this.config = readConfig({ flags: { ...own, ...flags }, environment: {} }).config;
    this.#parts = parts;
    this.machine = parts.world.add(id, () => {
      this.#startSupervisor();
      return () => {
        for (const process of this.processes) process.kill();
        this.service = undefined;
      };
    });
  }

  /** The live members, including those of an earlier supervisor. */
  get children(): SimChild[] {
    return this.#children.filter(({ process }) => process.isAlive);
  }

  get processes(): HostProcess[] {
    return [...this.children, this.service].flatMap((one) => one?.process ?? []);
  }

  /** Returns the process that has opened the directory of a shard. */
  childOf(shard: number): SimChild | undefined {
    return this.#children.find((child) => child.shard === shard && child.running !== undefined);
  }

  /** Kills only the supervisor. Its members stop on their own, while the next supervisor starts. */
  killSupervisor(): void {
    if (this.service === undefined) return;
    this.#parts.world.trace.note(`the supervisor of ${this.id} exits`);
    this.service.process.kill();
    this.service = undefined;
    for (const child of this.children) child.disconnect();
    this.machine.process!.after(restartMs, () => this.#startSupervisor());
  }

  /** Stops the supervisor and its members cleanly, and starts them again. */
  restartService(): void {
    if (this.service === undefined) return;
    const { process, supervisor } = this.service;
    process.after(0, () => supervisor.stop().then(() => process.after(0, () => this.killSupervisor())));
  }

  #startSupervisor(): void {
    const { world, sockets, onDiskCall, onJoin } = this.#parts;
    const { config, machine } = this;
    const parent = new HostProcess(machine, world, sockets);
    parent.platform.disk.onCall = (_, call, path) => onDiskCall(this, call, path);
    const supervisor = new MachineSupervisor({
      config,
      platform: parent.platform,
      launcher: (launch) => {
        const [process, logger] = [new HostProcess(machine, world, sockets), this.#loggerOf(launch.id)];
        logger.info(`is launched: ${JSON.stringify(launch.role.join ?? "with its data")}`);
        const child = new SimChild(launch, { process, parent, config, logger });
        this.#children = [...this.children, child];
        if (launch.role.join !== undefined) onJoin(this);
        return child;
      },
      homeRestart: "always",
      containerBytes: Number.POSITIVE_INFINITY,
      logger: this.#loggerOf(`the supervisor of ${this.id}`),
      onChange: () => {
        if (failureOf(supervisor.members, false, 1) !== undefined) this.restartService();
      },
    });
    this.service = { supervisor, process: parent };
    parent.after(0, () => supervisor.start().catch(() => this.restartService()));
  }

  #loggerOf(name: string): Logger {
    const log = (text: string): void => this.#parts.world.trace.note(`${name}: ${text}`);
    return { error: log, info: log, debug() {} };
  }
}
