import { SimDisk } from "../../../sim/disk/disk.ts";
import { engineVersionMax } from "../../../src/engine/version.ts";
import { EtcdServer } from "../../../src/etcd/server.ts";
import { systemNet } from "../../../src/platform/net/net-system.ts";
import { systemRandom } from "../../../src/platform/random.ts";
import { DurableRun, MortalClock } from "../replica/durable-run.ts";
import { makeServer } from "../server/make-server.ts";
import { until } from "../until.ts";

/** A durable node in this process that serves the etcd API on a free port. Its disk is simulated. */
export class DurableFront implements AsyncDisposable {
  /** The port, which changes at each restart. */
  port = 0;
  #disk = new SimDisk({ seed: 1 });
  #downMs = 0;
  #run!: DurableRun;
  #stop: () => Promise<void> = async () => {};

  static async start(): Promise<DurableFront> {
    const front = new DurableFront();
    await front.#start();
    return front;
  }

  /** Writes a snapshot. */
  async save(): Promise<void> {
    await this.#run.durable.save(true);
  }

  /** Starts the node again from what a power failure leaves, with its clock `downMs` later. */
  async restart(downMs: number): Promise<void> {
    this.#disk = this.#disk.afterCrash("all-lost");
    this.#downMs += downMs;
    await this.#stop();
    await this.#start();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stop();
  }

  async #start(): Promise<void> {
    const clock = new MortalClock();
    clock.jump(this.#downMs);
    // The timers of the node do not keep the process alive until it listens.
    const keepsAlive = setInterval(() => {}, 1_000);
    const run = await DurableRun.start(this.#disk, { clock, writeTimeoutMs: 600_000 }).finally(() =>
      clearInterval(keepsAlive),
    );
    const server = makeServer({ replica: run.durable.replica, clock, net: systemNet }, {});
    const etcd = new EtcdServer(server, systemRandom);
    this.#run = run;
    this.#stop = async () => {
      await etcd.close();
      await server.close();
      run.die();
    };
    this.port = await etcd.listen({ host: "127.0.0.1", port: 0 }, undefined);
    await until(() => run.engine.version === engineVersionMax);
  }
}
