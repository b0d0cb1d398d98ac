import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import { killAsLeader } from "../support/clients/leader.ts";
import { Cluster } from "../support/cluster.ts";
import { Running } from "../support/command-line.ts";
import { endpoint, endpoints, ids } from "../support/etcd/members.ts";
import { findProgram } from "../support/programs.ts";
import { testSize } from "../support/test-size.ts";
import { until, workloadTimeoutMs } from "../support/until.ts";
import { type Answer, ApiServer, apiServer } from "./api-server.ts";

const maps = "/api/v1/namespaces/default/configmaps";
const secrets = "/api/v1/namespaces/default/secrets";
const deployments = "/apis/apps/v1/namespaces/default/deployments";
const pods = "/api/v1/namespaces/default/pods";
/** With four ConfigMaps for each Secret, the long run has 10,000 objects and 200 MB of Secrets. */
const secretCount = testSize(400, 2_000);
const mapsPerSecret = 4;
const secretValue = randomBytes(100_000).toString("base64");
const labels = { app: "shop" };
const selector = "labelSelector=app%3Dshop";
const callers = 8;

function startMember(cluster: Cluster, id: string): Promise<void> {
  cluster.start(
    id,
    ...["--cluster", cluster.list, "--etcd-listen", endpoint(cluster, id), "--etcd-database", "15"],
    ...["--maxmemory", "128mb", "--maxmemory-policy", "allkeys-lru", "--write-timeout", "60000"],
  );
  return cluster.serving(id);
}

async function expect(code: number, request: Promise<Answer>): Promise<Answer> {
  const answer = await request;
  assert.equal(answer.code, code, answer.message);
  return answer;
}

/** Creates Secrets and ConfigMaps, and records their names. No request is retried. */
class Objects {
  readonly secrets: string[] = [];
  readonly maps: string[] = [];
  readonly #server: ApiServer;

  constructor(server: ApiServer) {
    this.#server = server;
  }

  /** Creates objects throughout `fault`, which begins once they flow, and until there are `count` Secrets. */
  async createDuring(fault: () => Promise<void>, count: number): Promise<void> {
    let isOver = false;
    const before = this.secrets.length;
    const create = async (): Promise<void> => {
      while (!isOver || this.secrets.length < count) {
        if (this.secrets.length < count) await this.#create(secrets, this.secrets, secretValue);
        for (let i = 0; i < mapsPerSecret; i++) await this.#create(maps, this.maps, "setting");
      }
    };
    const inject = async (): Promise<void> => {
      await until(() => this.secrets.length > before + 2 * callers);
      await fault();
      isOver = true;
    };
    await Promise.all([inject(), ...Array.from({ length: callers }, create)]);
  }

  async #create(path: string, names: string[], value: string): Promise<void> {
    const name = `object-${names.length}`;
    names.push(name);
    await expect(201, this.#server.call("POST", path, { metadata: { name, labels }, data: { value } }));
  }
}

/** Lists a collection from the API server's cache, and then records what one watch reports about it. */
async function follow(server: ApiServer, path: string) {
  const list = () => server.call("GET", `${path}?${selector}&resourceVersion=0`);
  // The API server refuses such lists until it has filled its cache from the store.
  await until(async () => (await list()).code !== 429, 100);
  const { items, metadata } = await expect(200, list());
  const names = (items ?? []).map((item) => item.metadata.name!);
  const events = server.watch(`${path}?${selector}&watch=1&resourceVersion=${metadata.resourceVersion}`);
  let failure: unknown;
  const record = async (): Promise<void> => {
    for await (const { type, object } of events) {
      assert.equal(type, "ADDED", object.message);
      names.push(object.metadata.name!);
    }
    assert.fail(`the watch of ${path} has ended`);
  };
  record().catch((error) => {
    failure = error;
  });
  return async function assertSees(expected: readonly string[]): Promise<void> {
    await until(() => failure !== undefined || names.length >= expected.length, 5, workloadTimeoutMs);
    assert.ifError(failure);
    assert.deepEqual(names.toSorted(), expected.toSorted());
  };
}

/** Writes new keys to database 0 until it is stopped, and records the errors. */
function startCacheLoad(cluster: Cluster, id: string) {
  const redis = new Redis({ ...cluster.addressOf(id), maxRetriesPerRequest: null });
  // The client reconnects when its member restarts.
  redis.on("error", () => {});
  const value = Buffer.alloc(20_000, "v");
  const errors = new Set<string>();
  let isRunning = true;
  const write = async (): Promise<void> => {
    for (let key = 0; isRunning; await sleep(50)) {
      const sets = Array.from({ length: 16 }, () => redis.set(`page:${key++}`, value));
      await Promise.all(sets).catch((error) => errors.add(String(error)));
    }
  };
  void write();
  return {
    errors,
    /** Writes more than `maxmemory`. */
    async fill(): Promise<void> {
      for (let key = 0; key < 8_000;)
        await Promise.all(Array.from({ length: 100 }, () => redis.set(`fill:${key++}`, value)));
    },
    evicted: async () => Number(/evicted_keys:(\d+)/.exec(await redis.info("stats"))![1]),
    [Symbol.dispose](): void {
      isRunning = false;
      redis.disconnect();
    },
  };
}

/** Starts the controller manager with a Deployment. `assertScales` checks that it still reconciles. */
async function startControllers(server: ApiServer) {
  const manager = new Running(
    findProgram("kube-controller-manager")!,
    [
      ...[`--kubeconfig=${server.writeKubeconfig()}`, "--secure-port=0"],
      // The only API server is down for longer than the default deadline while it restarts.
      ...["--leader-elect-lease-duration=150s", "--leader-elect-renew-deadline=120s"],
    ],
    { runMsMax: 900_000 },
  );
  const template = { metadata: { labels }, spec: { containers: [{ name: "shop", image: "shop" }] } };
  let replicas = 0;
  const spec = { replicas, selector: { matchLabels: labels }, template };
  await expect(201, server.call("POST", deployments, { metadata: { name: "shop" }, spec }));
  return {
    async assertScales(): Promise<void> {
      replicas += 5;
      await expect(200, server.call("PATCH", `${deployments}/shop`, { spec: { replicas } }));
      await until(async () => {
        assert.equal(
          manager.process.exitCode ?? manager.process.signalCode,
          null,
          manager.stderr.slice(-2_000),
        );
        return (await expect(200, server.call("GET", pods))).items?.length === replicas;
      }, 100);
    },
    async [Symbol.asyncDispose](): Promise<void> {
      manager.process.kill("SIGKILL");
      await manager.ended;
    },
  };
}

test(
  `Kubernetes keeps ${secretCount / 10} MB beside a full cache, through a leader kill and restarts`,
  apiServer,
  async () => {
    await using cluster = new Cluster(ids);
    await Promise.all(ids.map((id) => startMember(cluster, id)));
    for (const id of ids) await cluster.call(id, "DEL", "absent");
    using cache = startCacheLoad(cluster, "n2");
    await cache.fill();
    assert.ok((await cache.evicted()) > 0);

    // A write that is in flight at a member when it is killed fails with etcd too, so n1 is not an endpoint.
    await using server = await ApiServer.start(cluster.hostOf("p11"), endpoints(cluster, "n1").slice(1));
    server.isMetadataOnly = true;
    await using controllers = await startControllers(server);
    await controllers.assertScales();
    const objects = new Objects(server);
    let [seesSecrets, seesMaps] = [await follow(server, secrets), await follow(server, maps)];
    const survives = async (fault: () => Promise<void>, count: number): Promise<void> => {
      await objects.createDuring(fault, count);
      await seesSecrets(objects.secrets);
      await seesMaps(objects.maps);
      await controllers.assertScales();
    };

    await survives(async () => {
      await until(() => objects.secrets.length >= secretCount / 2, 5, workloadTimeoutMs);
      await killAsLeader(cluster, "n1");
      await startMember(cluster, "n1");
    }, secretCount * 0.75);
    assert.deepEqual([...cache.errors], []);

    await survives(async () => {
      for (const id of ids) {
        assert.equal(await cluster.stop(id), 0);
        await startMember(cluster, id);
        // A linearizable read succeeds once the member has caught up.
        await cluster.call(id, "DBSIZE");
      }
    }, secretCount);

    await server.restart();
    [seesSecrets, seesMaps] = [await follow(server, secrets), await follow(server, maps)];
    await survives(async () => assert.equal(await cluster.call("n3", "FLUSHALL"), "OK"), secretCount + 50);
    server.isMetadataOnly = false;
    assert.equal((await expect(200, server.call("GET", `${secrets}/object-0`))).data?.value, secretValue);
  },
);
