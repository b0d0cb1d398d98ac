import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { until } from "../support/until.ts";
import { password } from "./rest-cluster.ts";

/** A raw connection that collects what it receives. */
export class Peer {
  text = "";
  readonly socket: Socket;
  readonly closed: Promise<unknown>;

  constructor(socket: Socket) {
    this.socket = socket.on("error", () => {}).on("data", (bytes) => (this.text += bytes));
    this.closed = new Promise((resolve) => socket.once("close", resolve));
  }

  static async open(port: number): Promise<Peer> {
    const peer = new Peer(connect(port, "127.0.0.1"));
    await once(peer.socket, "connect");
    return peer;
  }
}

/** Returns the text of a POST request. */
export function request(path: string, body: string = ""): string {
  return `POST ${path} HTTP/1.1\r\nhost: localhost\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
}

export function post(url: string, body: unknown, token: string = password): Promise<Response> {
  const headers = { "content-type": "application/json", ...(token && { authorization: `Bearer ${token}` }) };
  return fetch(url, { method: "POST", headers, body: JSON.stringify(body) });
}

/** Executes a command at a REST port, and resolves with its result or error. */
export async function call(url: string, ...words: unknown[]): Promise<unknown> {
  const { result, error } = (await (await post(url, words)).json()) as { result: unknown; error?: string };
  return error ?? result;
}

/** Resolves when a stopping node has closed this port. */
export function untilRefused(port: number): Promise<void> {
  const isOpen = (peer: Peer): boolean => peer.socket.destroy() === undefined;
  return until(() => Peer.open(port).then(isOpen, () => true), 50);
}

/** A pipeline of 200 KB. */
export const pages: string[][] = Array.from({ length: 200 }, (_, i) => [
  "SET",
  `page:${i}`,
  "x".repeat(1_000),
]);
