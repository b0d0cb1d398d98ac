import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type Server as HttpServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { createAdapter } from "@socket.io/redis-adapter";
import { createAdapter as createStreamsAdapter } from "@socket.io/redis-streams-adapter";
import { Redis } from "ioredis";
import { Server } from "socket.io";
import { io, type Socket } from "socket.io-client";
import { until } from "../support/until.ts";
import { allowPendingSubscriptions } from "./pending-subscriptions.ts";
import { type Application, stores } from "./stores.ts";

allowPendingSubscriptions();

const adapters = {
  "redis-adapter": (client: Redis, subscriber: Redis) => createAdapter(client, subscriber),
  "redis-streams-adapter": (client: Redis) => createStreamsAdapter(client),
};

for (const [name, adapterOf] of Object.entries(adapters)) {
  const program: Application = async ({ addresses, loseLeader }) => {
    const http: HttpServer[] = [];
    const servers: Server[] = [];
    const visitors: Socket[] = [];
    const clients: Redis[] = [];
    const received: string[][] = [[], [], []];
    try {
      for (const [i, messages] of received.entries()) {
        const client = new Redis(addresses[i % addresses.length]!);
        const subscriber = client.duplicate();
        clients.push(client, subscriber);
        const listener = createServer().listen(0, "127.0.0.1");
        await once(listener, "listening");
        http.push(listener);
        const server = new Server(listener, { adapter: adapterOf(client, subscriber) });
        servers.push(server);
        server.on("connection", (socket) => {
          socket.on("enter", async (room: string, entered: () => void) => {
            await socket.join(room);
            entered();
          });
          socket.on("say", (room: string, text: string) => socket.to(room).emit("said", text));
        });
        const { port } = listener.address() as AddressInfo;
        const visitor = io(`http://127.0.0.1:${port}`, { transports: ["websocket"] });
        visitors.push(visitor);
        visitor.on("said", (text: string) => messages.push(text));
        visitor.on("question", (answer: (i: number) => void) => answer(i));
        await visitor.emitWithAck("enter", i === 2 ? "cellar" : "hall");
      }
      // The servers must discover each other before a request can reach all of them.
      for (const server of servers)
        await until(async () => (await server.fetchSockets().catch(() => [])).length >= 3, 10);
      const expectMessages = async (expected: readonly string[][]): Promise<void> => {
        await until(() => received.every((messages, i) => messages.length >= expected[i]!.length), 10);
        assert.deepEqual(received, expected);
      };
      servers[2]!.emit("said", "to all");
      await expectMessages([["to all"], ["to all"], ["to all"]]);
      await loseLeader();
      visitors[0]!.emit("say", "hall", "to the hall");
      await expectMessages([["to all"], ["to all", "to the hall"], ["to all"]]);
      const answers = await servers[1]!.timeout(60_000).emitWithAck("question");
      assert.deepEqual(answers.sort(), [0, 1, 2]);
      await servers[1]!.in("cellar").socketsJoin("hall");
      await until(async () => (await servers[0]!.in("hall").fetchSockets()).length >= 3, 10);
      for (let i = 0; i < 50; i++) servers[i % 3]!.to("hall").emit("said", String(i));
      await until(() => received.every((messages) => messages.includes("49") && messages.length >= 51), 10);
      for (const messages of received)
        assert.equal(new Set(messages).size, messages.length, "nothing comes twice");
    } finally {
      for (const visitor of visitors) visitor.disconnect();
      await Promise.all(servers.map((server) => server.close()));
      // The adapter does not wait for the replies to its last commands. One that reads a stream with BLOCK
      // waits a long time for its reply.
      const answered = clients.map((client) => client.ping().catch(() => {}));
      await Promise.race([Promise.all(answered), new Promise((resolve) => setTimeout(resolve, 500))]);
      for (const client of clients) client.disconnect();
    }
  };
  for (const { where, options, lend } of stores)
    test(`socket.io with ${name} reaches visitors of all servers ${where}`, options, () => lend(program));
}
