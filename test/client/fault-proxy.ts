import { once } from "node:events";
import net from "node:net";
import type { Address } from "../../src/base/address.ts";

/**
 * The faults: connections are killed, closed in the middle of a reply, or refused; replies are garbage, late
 * or missing; or requests are dropped too, as on a cut link.
 */
export type ProxyFault = "kill" | "hold" | "cut" | "slow" | "garbage" | "halve" | "refuse" | "none";

/** The pause after each chunk in slow mode. */
const slowMs = 40;

/** A proxy between a client and a node that injects faults into all traffic. */
export class FaultProxy implements AsyncDisposable {
  readonly port: number;
  fault: ProxyFault = "none";
  /** The node that receives new connections. */
  target: Address;
  readonly #server: net.Server;
  readonly #pairs = new Set<[net.Socket, net.Socket]>();

  private constructor(server: net.Server, target: Address) {
    this.target = target;
    this.#server = server;
    this.port = (server.address() as net.AddressInfo).port;
  }

  static async before(port: number, host: string = "127.0.0.1"): Promise<FaultProxy> {
    const server = net.createServer((client) => proxy.#join(client, net.connect(proxy.target)));
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    const proxy: FaultProxy = new FaultProxy(server, { host, port });
    return proxy;
  }

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  /** Sets the fault that applies from now on. */
  begin(fault: ProxyFault): void {
    this.fault = fault;
    for (const pair of this.#pairs) this.#hold(pair);
    if (fault === "kill") this.#killAll();
    if (fault === "garbage") for (const [client] of this.#pairs) client.write("\u0000garbage\r\n+PONG\r\n");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#killAll();
    this.#server.close();
    await once(this.#server, "close");
  }

  /** Held data is delivered later, as with TCP retransmission, so the stream never has a gap. */
  #hold([client, node]: readonly [net.Socket, net.Socket]): void {
    const isCut = this.fault === "cut";
    for (const [socket, isHeld] of [
      [client, isCut],
      [node, isCut || this.fault === "hold"],
    ] as const) {
      if (isHeld) socket.pause();
      else socket.resume();
    }
  }

  #killAll(): void {
    for (const pair of this.#pairs) for (const socket of pair) socket.destroy();
  }

  #join(client: net.Socket, node: net.Socket): void {
    const pair: [net.Socket, net.Socket] = [client, node];
    this.#pairs.add(pair);
    for (const socket of pair) {
      socket
        .on("error", () => {})
        .on("close", () => {
          for (const one of pair) one.destroy();
          this.#pairs.delete(pair);
        });
    }
    if (this.fault === "refuse") client.resetAndDestroy();
    client.on("data", (bytes: Buffer) => node.write(bytes));
    node.on("data", (bytes: Buffer) => this.#pass(bytes, pair));
    this.#hold(pair);
  }

  #pass(bytes: Buffer, pair: readonly [net.Socket, net.Socket]): void {
    const [client, node] = pair;
    if (this.fault === "halve") {
      client.write(bytes.subarray(0, bytes.length >> 1));
      client.destroy();
      return;
    }
    client.write(bytes);
    if (this.fault !== "slow") return;
    node.pause();
    setTimeout(() => this.#hold(pair), slowMs);
  }
}
