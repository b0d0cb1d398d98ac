import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import type { Reply } from "../../src/protocol/reply.ts";
import type { RequestArgument } from "../../src/protocol/request-encoder.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { ports, type Site } from "./site.ts";

export type Command = readonly RequestArgument[];

export const mib: number = 2 ** 20;

let groups = 0;

/** Connections that end together. Each group comes from its own loopback address, and every second one ends with resets. */
export class Clients {
  readonly site: Site;
  /** A number that no other group has, for names. */
  readonly id: number = groups++;
  readonly #sockets: net.Socket[] = [];

  constructor(site: Site) {
    this.site = site;
  }

  async socket(port: number, host: string = this.site.host): Promise<net.Socket> {
    const localAddress = `127.0.${1 + ((this.id >> 7) % 254)}.${1 + (this.id % 128)}`;
    const socket = net.connect({ port, host, localAddress, noDelay: true }).on("error", () => {});
    this.#sockets.push(socket);
    await once(socket, "connect");
    return socket;
  }

  /** Connects to the Redis port, and sends commands that must succeed. */
  async redis(...commands: readonly Command[]): Promise<RawClient> {
    const client = new RawClient(await this.socket(ports.redis));
    const { password } = this.site;
    await succeed(client, password ? [["AUTH", password], ...commands] : commands);
    return client;
  }

  [Symbol.dispose](): void {
    // A reset during a shutdown fails. Node.js then never closes the socket, and hangs when it exits.
    for (const socket of this.#sockets)
      if (this.id % 2 === 0 || !socket.writable) socket.destroy();
      else socket.resetAndDestroy();
  }
}

export function times<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

function isError(reply: Reply): boolean {
  return typeof reply === "string" && /^-[A-Z]/.test(reply);
}

/** Pipelines commands, none of which may fail. */
export async function succeed(client: RawClient, commands: readonly Command[]): Promise<Reply[]> {
  const replies = commands.length === 0 ? [] : await client.pipeline(commands);
  assert.deepEqual(replies.flat().filter(isError), []);
  return replies;
}

/** Pipelines numbered commands in batches until one fails with `refusal`, and returns the replies of the others. */
export async function untilRefused(
  client: RawClient,
  refusal: RegExp,
  commandOf: (i: number) => Command,
  batch = 200,
): Promise<Reply[]> {
  const accepted: Reply[] = [];
  while (accepted.length < 1_000_000) {
    const replies = await client.pipeline(times(batch, (i) => commandOf(accepted.length + i)));
    accepted.push(...replies.filter((reply) => !isError(reply)));
    const error = replies.find(isError);
    if (error === undefined) continue;
    assert.match(String(error), refusal);
    return accepted;
  }
  assert.fail(`no command was refused with ${refusal}`);
}

/** Opens connections in batches until `open` reports a refusal, and returns the number of the others. */
export async function untilFull(open: (i: number) => Promise<boolean>): Promise<number> {
  for (let opened = 0; ; opened += 50) {
    const accepted = (await Promise.all(times(50, (i) => open(opened + i)))).filter(Boolean).length;
    if (accepted < 50) return opened + accepted;
  }
}
