import { once } from "node:events";
import net from "node:net";
import { join } from "node:path";
import { ManagedProcess } from "../../test/support/managed-process.ts";
import { pinned, sharedCores } from "../programs.ts";
import { median } from "../statistics.ts";
import type { ClusterKind } from "./cluster.ts";
import type { ProxyCommand } from "./delay-proxy.ts";
import { kvorumBehind } from "./kvorum-cluster.ts";

const program = join(import.meta.dirname, "delay-proxy.js");
const host = "127.0.0.2";
const probeMs = 300;
/** The proxy first runs without a delay, because its overhead falls while V8 optimizes it. */
const warmUpMs = 2_000;
const calibrationRounds = 3;

/** Emulates a network between cluster members with a proxy process. It needs no privileges. */
export class DelayedNetwork implements AsyncDisposable {
  readonly #proxy = new ManagedProcess(pinned(sharedCores, [process.execPath, program]), {
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  });
  readonly #echo = net.createServer({ noDelay: true }, (socket) => socket.on("error", () => {}).pipe(socket));

  /** kvorum voters that reach each other through this network. Clients connect directly. */
  readonly voters: ClusterKind = {
    ...kvorumBehind(host),
    prepare: async (specs) => {
      for (const { peerPort } of specs) await this.#send({ host, port: peerPort });
    },
  };

  /** Starts the proxy and adjusts its delay, so that a round trip takes `roundTripMs` including all overhead. */
  static async start(roundTripMs: number): Promise<DelayedNetwork> {
    const network = new DelayedNetwork();
    await once(network.#echo.listen(0, "127.0.0.1"), "listening");
    await network.#send(network.echoAddress);
    await network.roundTripMs(warmUpMs);
    await network.#send({ delayMs: roundTripMs / 2 });
    // Use the fastest round, since the others include more interference.
    let fastestMs = Number.POSITIVE_INFINITY;
    for (let i = 0; i < calibrationRounds; i++) fastestMs = Math.min(fastestMs, await network.roundTripMs());
    const overheadMs = fastestMs - roundTripMs;
    await network.#send({ delayMs: (roundTripMs - overheadMs) / 2 });
    return network;
  }

  get pid(): number {
    return this.#proxy.pid;
  }

  /** The address of an echo server on the other side of the network. */
  get echoAddress(): { readonly host: string; readonly port: number } {
    return { host, port: (this.#echo.address() as net.AddressInfo).port };
  }

  /** Measures the median round trip to the echo server. */
  async roundTripMs(durationMs: number = probeMs): Promise<number> {
    const socket = net.connect({ ...this.echoAddress, noDelay: true });
    await once(socket, "connect");
    const samples: number[] = [];
    const endMs = performance.now() + durationMs;
    do {
      const sentMs = performance.now();
      socket.write("x");
      await once(socket, "data");
      samples.push(performance.now() - sentMs);
    } while (performance.now() < endMs);
    socket.destroy();
    return median(samples);
  }

  async #send(command: ProxyCommand): Promise<void> {
    this.#proxy.process.send(command);
    await Promise.race([once(this.#proxy.process, "message"), this.#proxy.exited]);
    if (!this.#proxy.isAlive) throw new Error("the delay proxy exited: see its error above");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#proxy.kill();
    this.#echo.close();
  }
}
