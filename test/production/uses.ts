import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { request } from "node:https";
import { text } from "node:stream/consumers";
import { Etcd3 } from "etcd3";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { KvClient } from "../../src/client/api/client.ts";
import type { Job } from "../../src/client/jobs/job.ts";
import { restTokenOf } from "../../src/server/access/rest-token.ts";

/** What an application is given: the addresses of all members, the CA, and its own user. */
export interface Access {
  readonly redis: readonly string[];
  readonly etcd: readonly string[];
  readonly rest: readonly string[];
  readonly ca: Buffer;
  readonly database: number;
  readonly username: string;
  readonly password: string;
  /** Reports an error that the client emits outside of a request. */
  readonly onError: (error: Error) => void;
}

export interface Application {
  /** Each one performs and checks a unit of work, and is repeated independently of the others. */
  readonly workers: readonly ((round: number) => Promise<void>)[];
  close(): unknown;
}

export interface Use {
  /** Its database in the configuration of the production page. */
  readonly database: number;
  /** The other ACL rules of its user. */
  readonly rules: string;
  /** Matches the errors of a broken connection, if the client does not retry after them. */
  readonly brokenConnection?: RegExp;
  open(access: Access): Promise<Application>;
}

export const socketErrors: RegExp =
  /^(?:connect |read |write )?E(?:CONNREFUSED|CONNRESET|PIPE)|^Socket closed unexpectedly|socket (?:hang up|disconnected)/;

/** The uses of a cluster, by the name of the user. Clients that know only one address connect to each member. */
export const uses: Readonly<Record<string, Use>> = {
  cache: {
    database: 0,
    rules: "+@all -@dangerous +info ~cache:*",
    async open({ redis, ca, username, password, onError }) {
      const options = { username, password, tls: { ca }, maxRetriesPerRequest: null };
      const clients = redis.map((address) => new Redis(`redis://${address}`, options));
      for (const client of clients)
        client.on("error", (error) => socketErrors.test(error.message) || onError(error));
      const workers = clients.map((client, n) => async (round: number) => {
        await client.set(`cache:${n}`, round, "EX", 600);
        assert.ok([String(round), null].includes(await client.get(`cache:${n}`)));
      });
      return { workers, close: () => clients.map((client) => client.disconnect()) };
    },
  },

  sessions: {
    database: 1,
    rules: "+@read +@write +select ~session:*",
    brokenConnection: socketErrors,
    async open({ redis, ca, database, username, password, onError }) {
      const clients = redis.map((address) =>
        createClient({
          url: `rediss://${address}/${database}`,
          username,
          password,
          socket: { tls: true, ca },
          commandOptions: { timeout: 0 },
        }).on("error", onError),
      );
      await Promise.all(clients.map((client) => client.connect()));
      for (const [n, client] of clients.entries()) await client.hSet(`session:${n}`, "user", "ada");
      const workers = clients.map((client, n) => async (round: number) => {
        await client.hSet(`session:${n}`, { round });
        assert.deepEqual(await client.hmGet(`session:${n}`, ["round", "user"]), [String(round), "ada"]);
      });
      return { workers, close: () => clients.map((client) => client.destroy()) };
    },
  },

  configuration: {
    database: 3,
    rules: "+@all -@dangerous ~shop/*",
    async open(access) {
      const [writer, reader] = [kvClient(access, 0), kvClient(access, 1)];
      const changes = reader.watch("shop/burst");
      await changes.ready;
      const config = await writer.config("shop/");
      const work = async (round: number): Promise<void> => {
        await config.set("burst", round);
        assert.deepEqual({ ...config.current }, { burst: round });
        assert.equal((await changes.next()).value?.value, String(round));
      };
      return { workers: [work], close: () => [writer.destroy(), reader.destroy()] };
    },
  },

  discovery: {
    database: 3,
    rules: "+@all -@dangerous ~services/*",
    async open(access) {
      const client = kvClient(access, 1);
      const service = client.service("api");
      await service.register({ address: "permanent" }, { ttl: 30_000 });
      const work = async (): Promise<void> =>
        assert.deepEqual(await service.list(), [{ address: "permanent" }]);
      return { workers: [work], close: () => client.destroy() };
    },
  },

  locks: {
    database: 3,
    rules: "+@all -@dangerous ~report*",
    async open(access) {
      const clients = [0, 1, 2].map((n) => kvClient(access, n));
      let count = 0;
      const workers = clients.map((client) => async () => {
        await client.withLock("report/lock", async () =>
          assert.equal(await client.increment("reports"), ++count),
        );
      });
      return { workers, close: () => clients.map((client) => client.destroy()) };
    },
  },

  jobs: {
    database: 2,
    rules: "+@all -@dangerous ~mails*",
    async open(access) {
      const [producer, worker] = [kvClient(access, 0), kvClient(access, 2)];
      const finished = new EventEmitter();
      const stop = new AbortController();
      const handle = (job: Job<number>): void => void finished.emit(String(job.payload));
      const options = { signal: stop.signal, onError: (error: unknown) => access.onError(error as Error) };
      worker.consume("mails", "senders", handle, options).catch(options.onError);
      const work = async (round: number): Promise<void> => {
        await Promise.all([once(finished, String(round)), producer.jobs<number>("mails").add(round)]);
      };
      return { workers: [work], close: () => [stop.abort(), producer.destroy(), worker.destroy()] };
    },
  },

  flags: {
    database: 3,
    rules: "+@read +@write +select ~flag:*",
    brokenConnection: socketErrors,
    async open({ rest, ca, database, username, password }) {
      const authorization = `Bearer ${restTokenOf({ user: username, password: Buffer.from(password) })}`;
      const post = (address: string, ...command: string[]): Promise<string> =>
        new Promise((resolve, reject) => {
          request(
            `https://${address}/${database}`,
            { method: "POST", ca, headers: { authorization } },
            (response) => resolve(text(response)),
          )
            .on("error", reject)
            .end(JSON.stringify(command));
        });
      const workers = rest.map((address, n) => async (round: number) => {
        assert.equal(await post(address, "SET", `flag:${n}`, `on ${round}`), '{"result":"OK"}');
        assert.equal(await post(address, "GET", `flag:${n}`), `{"result":"on ${round}"}`);
      });
      return { workers, close() {} };
    },
  },

  metadata: {
    database: 15,
    rules: "role:metadata",
    brokenConnection:
      /^14 UNAVAILABLE: (?:Connection dropped|No connection established|read ECONNRESET|write EPIPE)/i,
    async open({ etcd, ca, username, password }) {
      const clients = etcd.map((address) => etcdClient(address, ca, username, password));
      const workers = clients.map((client, n) => async (round: number) => {
        await client.put(`files/${n}`).value(round);
        assert.equal(await client.get(`files/${n}`).number(), round);
      });
      return { workers, close: () => clients.map((client) => client.close()) };
    },
  },
};

/** Returns a client that has to discover the members other than the one with the index `n`. */
export function kvClient({ redis, ca, database, username, password }: Access, n: number): KvClient {
  return new KvClient({ addresses: [redis[n]!], database, username, password, tls: { ca }, timeout: 60_000 });
}

export function etcdClient(address: string, ca: Buffer, username: string, password: string): Etcd3 {
  // Without a circuit breaker, each error is that of its own request.
  const direct = { execute: (call: () => unknown) => call() } as never;
  return new Etcd3({
    // This library sends an IP address as the TLS server name, which Node.js rejects.
    hosts: `https://${address.replace("127.0.0.1", "localhost")}`,
    credentials: { rootCertificate: ca },
    auth: { username, password },
    faultHandling: { host: () => direct, global: direct },
    grpcOptions: {
      "grpc.max_reconnect_backoff_ms": 200,
      "grpc.initial_reconnect_backoff_ms": 100,
    },
  });
}
