import { once } from "node:events";
import net from "node:net";
import { Etcd3 } from "etcd3";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { KvClient } from "../../src/client/index.ts";

/** The requests that every client supports. Each resolves with its reply. */
export interface Calls {
  set(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<unknown>;
}

/** The requests that only kvorum and etcd clients support. */
interface CoordinationCalls extends Calls {
  /** Reads the keys with a prefix. */
  range(prefix: string): Promise<readonly unknown[]>;
  /** Writes a key if it exists, and reads it. Resolves with whether it existed. */
  transaction(key: string, value: string): Promise<boolean>;
  /** Resolves when the watch is established. */
  watch(key: string, onEvent: () => void): Promise<void>;
}

type ConnectedClient = Calls & Partial<CoordinationCalls> & AsyncDisposable;

export type ClientKind =
  | "kvorum"
  | "kvorum-stale"
  | "kvorum-stale-leader"
  | "ioredis"
  | "ioredis-shared"
  | "ioredis-split"
  | "node-redis"
  | "etcd3"
  | "unpooled";

/**
 * Connects a client for `callers` concurrent callers, to all ports or, if it supports only one, to the first.
 */
type Connect = (ports: readonly number[], callers: number) => Promise<ConnectedClient>;

const clients: Readonly<Record<ClientKind, Connect>> = {
  kvorum: async (ports) => {
    const client = new KvClient(ports.map((port) => `127.0.0.1:${port}`));
    const calls: CoordinationCalls = {
      set: (key, value) => client.set(key, value),
      get: (key) => client.get(key),
      range: (prefix) => client.range(prefix).toArray(),
      async transaction(key, value) {
        const checked = client.transaction().if(key, "present");
        return (await checked.do((tx) => tx.set(key, value).get(key)).commit()).held;
      },
      async watch(key, onEvent) {
        const changes = client.watch(key);
        await changes.ready;
        void (async () => {
          for await (const _ of changes) onEvent();
        })();
      },
    };
    return { ...calls, [Symbol.asyncDispose]: () => client.close() };
  },
  "kvorum-stale": (ports) => staleClient(ports, "least-in-flight"),
  "kvorum-stale-leader": (ports) => staleClient(ports, "leader"),
  ioredis: async ([port], callers) => {
    // Auto-pipelining helps with concurrent callers, but only adds delay for a single one.
    const client = new Redis({ port: port!, enableAutoPipelining: callers > 1 });
    return withEnd(client, () => client.quit());
  },
  // These two have the default options, without auto-pipelining.
  "ioredis-shared": async ([port]) => {
    const client = new Redis({ port: port! });
    return withEnd(client, () => client.quit());
  },
  "ioredis-split": async ([port]) => {
    const writer = new Redis({ port: port! });
    const reader = writer.duplicate();
    const calls: Calls = { set: (key, value) => writer.set(key, value), get: (key) => reader.get(key) };
    return withEnd(calls, () => Promise.all([writer.quit(), reader.quit()]));
  },
  "node-redis": async ([port]) => {
    const client = createClient({ socket: { port: port! } });
    await client.connect();
    return withEnd(client, () => client.close());
  },
  etcd3: async (ports) => {
    const client = new Etcd3({ hosts: ports.map((port) => `http://127.0.0.1:${port}`) });
    const calls: CoordinationCalls = {
      set: async (key, value) => client.put(key).value(value),
      get: async (key) => client.get(key),
      range: async (prefix) => Object.values(await client.getAll().prefix(prefix)),
      async transaction(key, value) {
        const checked = client.if(key, "Version", ">", 0);
        return (await checked.then(client.put(key).value(value), client.get(key)).commit()).succeeded;
      },
      async watch(key, onEvent) {
        (await client.watch().key(key).create()).on("put", onEvent);
      },
    };
    return { ...calls, [Symbol.asyncDispose]: async () => client.close() };
  },
  unpooled: async ([port]) => {
    const calls = {
      set: (key: string, value: string) => connectAndCall(port!, ["SET", key, value]),
      get: (key: string) => connectAndCall(port!, ["GET", key]),
    };
    return withEnd(calls, async () => {});
  },
};

export function connectClient(
  kind: ClientKind,
  ports: readonly number[],
  callers: number,
): Promise<ConnectedClient> {
  return clients[kind](ports, callers);
}

async function staleClient(
  ports: readonly number[],
  readFrom: "least-in-flight" | "leader",
): Promise<ConnectedClient> {
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const client = new KvClient({ addresses, consistency: "stale", readFrom });
  return withEnd(client, () => client.close());
}

function withEnd(calls: Calls, end: () => Promise<unknown>): ConnectedClient {
  return {
    set: (key, value) => calls.set(key, value),
    get: (key) => calls.get(key),
    [Symbol.asyncDispose]: async () => {
      await end();
    },
  };
}

/** Sends one request on a new connection. */
async function connectAndCall(port: number, words: readonly string[]): Promise<Buffer> {
  const socket = net.connect({ port, host: "127.0.0.1", noDelay: true });
  const request = words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join("");
  socket.write(`*${words.length}\r\n${request}`);
  const [answer] = (await once(socket, "data")) as [Buffer];
  socket.destroy();
  return answer;
}
