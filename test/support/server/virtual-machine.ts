import { SimDisk } from "../../../sim/disk/disk.ts";
import { Prng } from "../../../sim/prng.ts";
import { readConfig } from "../../../src/node/config.ts";
import { type RunningNode, startNode } from "../../../src/node/node.ts";
import { silentLogger } from "../../../src/platform/logger.ts";
import type { ListenOptions } from "../../../src/platform/net/net.ts";
import { systemProcess } from "../../../src/platform/process.ts";
import type { VirtualTime } from "../virtual-time.ts";
import { MemoryNet } from "./memory-net.ts";

/** A machine on virtual time whose node nN has the client port 700N, the peer port 1700N and the REST port 800N. */
export class Machine {
  /** What has happened to the REST port. */
  readonly events: string[] = [];
  readonly errors: string[] = [];
  readonly disk: SimDisk;
  diskMs = 0;
  isPortTaken = (_port: number): boolean => false;
  readonly #time: VirtualTime;
  readonly #net: MemoryNet;
  readonly #number: number;

  constructor(time: VirtualTime, net: MemoryNet = new MemoryNet(time), number: number = 1) {
    this.#time = time;
    this.#net = net;
    this.#number = number;
    const nextTurn = (task: () => void): void => void time.after(this.diskMs, task);
    this.disk = new SimDisk({ turns: { nextTurn, after: (ms, task) => time.after(ms, task) } });
  }

  start(flags: Readonly<Record<string, string>> = {}): Promise<RunningNode> {
    const number = this.#number;
    const own = {
      id: `n${number}`,
      listen: `127.0.0.1:700${number}`,
      "rest-listen": `127.0.0.1:800${number}`,
    };
    const { config } = readConfig({ flags: { ...own, data: "/data", ...flags }, environment: {} });
    const listen = async (options: ListenOptions) => {
      if (this.isPortTaken(options.port)) throw new Error(`${options.port} is in use`);
      const listener = await this.#net.listen(options);
      if (options.flag !== "--rest-listen") return listener;
      this.events.push("open");
      return { ...listener, close: async () => void this.events.push("close") };
    };
    return startNode(
      config,
      { ...silentLogger, error: (line) => this.errors.push(line) },
      {
        ...{
          clock: this.#time,
          disk: this.disk,
          net: { listen },
          dialer: this.#net,
          random: new Prng(number),
        },
        process: { ...systemProcess, heap: undefined },
      },
    );
  }
}
