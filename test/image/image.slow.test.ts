import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chmodSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { parseAllDocuments } from "yaml";
import type { Running } from "../support/command-line.ts";
import { killChildren } from "../support/container.ts";
import { findProgram, requireProgram, requireRight } from "../support/programs.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { buildImage, type Image } from "./image.ts";
import { canRunPods, type PodSpec, Pods } from "./pods.ts";

const instead = "settings/image.test.ts checks the image's variables";
const needs =
  (["bwrap", "ip", "wget", "etcdctl", "redis-server", "redis-cli"] as const)
    .map(requireProgram)
    .find(({ skip }) => skip) ?? requireRight(canRunPods(), "run containers as another user here", instead);
const needsHelm = requireRight(findProgram("helm") !== undefined, "install helm here", instead);

/** Renders the chart, and returns its pods as a kubelet would configure them, and the commands of their probes. */
function renderChart(...values: readonly string[]): { specs: PodSpec[]; probes: string } {
  const yaml = String(
    execFileSync("helm", ["template", "store", "deploy/helm", "--namespace", "default", ...values]),
  );
  const manifests = parseAllDocuments(yaml).map((document) => document.toJS());
  const [{ spec }, secret] = ["StatefulSet", "Secret"].map((kind) =>
    manifests.find((each) => each.kind === kind),
  );
  const {
    securityContext,
    containers: [container],
  } = spec.template.spec;
  assert.deepEqual([container.command, container.args], [undefined, undefined]);
  const specs = Array.from({ length: spec.replicas }, (_, i): PodSpec => {
    const environment: Record<string, string> = {};
    for (const { name, value, valueFrom } of container.env)
      environment[name] =
        value?.replace(/\$\((\w+)\)/, (_: string, other: string) => environment[other]) ??
        (valueFrom.fieldRef ? `store-${i}` : atob(secret.data[valueFrom.secretKeyRef.key] ?? ""));
    return {
      host: `store-${i}.${spec.serviceName}.default.svc`,
      user: `${securityContext.runAsUser}:${securityContext.fsGroup}`,
      environment,
      volumes: container.volumeMounts.map(({ mountPath }: { mountPath: string }) => mountPath),
      memoryBytes: Number(/^(\d+)Gi$/.exec(container.resources.limits.memory)![1]) * 2 ** 30,
    };
  });
  const probes = [container.livenessProbe, container.readinessProbe].map(
    ({ exec, httpGet }) => exec?.command.at(-1) ?? `wget -qO /dev/null http://127.0.0.1:8379${httpGet.path}`,
  );
  return { specs, probes: probes.join(" && ") };
}

/** Starts the pods, and waits until the shell command `check` succeeds in each. */
async function startAll(pods: Pods, specs: readonly PodSpec[], check: string): Promise<Running[]> {
  const members: Running[] = [];
  for (const spec of specs) members.push(await pods.start(spec));
  for (const [i, member] of members.entries())
    await member.untilReady(specs[i]!.host, () => pods.exec(i, `sleep 0.2 && ${check}`));
  return members;
}

function assertNoErrors(members: readonly Running[]): void {
  for (const { stderr } of members) {
    assert.match(stderr, /"level":"info"/);
    assert.doesNotMatch(stderr, /"level":"error"|Warning/);
  }
}

describe("the image, as an ordinary user on a read-only root", needs, () => {
  const folder = new TemporaryFolder();
  let image: Image;
  before(async () => {
    chmodSync(folder.path, 0o755);
    image = await buildImage(folder.path);
  });
  after(() => folder[Symbol.dispose]());

  test("it has the V8 code cache that the tarball omits", () => {
    assert.match(readdirSync(join(image.root, "app/node_modules/kvorum/dist/cli")).join(), /\.cache\b/);
  });

  test(
    "the chart's defaults form a cluster that can import a Redis, and stop on SIGTERM",
    needsHelm,
    async () => {
      await using pods = new Pods(image);
      const { specs, probes } = renderChart();
      const members = await startAll(pods, specs, probes);
      assert.equal(await pods.exec(0, "id -u"), "1000");
      await assert.rejects(pods.exec(0, "touch /app/file"), /Read-only/);
      assert.equal(await pods.exec(0, "node -p 'process.constrainedMemory()'"), `${specs[0]!.memoryBytes}`);
      assert.match(await pods.exec(0, "wget -qO - http://127.0.0.1:8379/"), /<script/);

      await pods
        .spawn(
          0,
          "redis-server",
          "--bind",
          "127.0.0.1",
          "--port",
          "7000",
          "--dir",
          "/tmp",
          "--repl-diskless-sync-delay",
          "0",
        )
        .sees(/Ready to accept/);
      await pods.exec(0, "redis-cli -p 7000 set greeting hello && kvorum import redis://127.0.0.1:7000");
      assert.equal(await pods.exec(2, "kvorum get greeting"), "hello");
      assertNoErrors(members);

      killChildren(members[0]!.pid, "SIGTERM");
      assert.equal(await members[0]!.exited, 0);
      await pods.exec(0, "kvorum recover --force-new-cluster --yes");
    },
  );

  test("the chart runs shards and the REST API", needsHelm, async () => {
    await using pods = new Pods(image);
    const { specs, probes } = renderChart("--set", "members=1,shards=2,rest=true");
    const members = await startAll(pods, specs, probes);
    assert.equal(await pods.exec(0, "kvorum set a 1"), "OK");
    const request = `wget -qO - --header "Authorization: Bearer $KVORUM_REQUIREPASS" http://${specs[0]!.host}:8079/get/a`;
    assert.equal(await pods.exec(0, request), '{"result":"1"}');
    assertNoErrors(members);
  });

  test("three containers with etcd's variables are one store", async () => {
    const { USER, VOLUME, HEALTHCHECK } = image.config;
    const { uid, gid } = statSync(join(image.root, VOLUME!));
    assert.equal(`${uid}:${gid}`, USER);
    await using pods = new Pods(image);
    const hosts = ["etcd1", "etcd2", "etcd3"];
    const specs = hosts.map(
      (host): PodSpec => ({
        host,
        user: USER!,
        volumes: [VOLUME!],
        environment: {
          KVORUM_REQUIREPASS: "password",
          KVORUM_CLUSTER_SECRET: "secret",
          ETCD_NAME: host,
          ETCD_LISTEN_CLIENT_URLS: "http://0.0.0.0:2379",
          ETCD_ADVERTISE_CLIENT_URLS: `http://${host}:2379`,
          ETCD_LISTEN_PEER_URLS: "http://0.0.0.0:2380",
          ETCD_INITIAL_ADVERTISE_PEER_URLS: `http://${host}:2380`,
          ETCD_INITIAL_CLUSTER: hosts.map((each) => `${each}=http://${each}:2380`).join(","),
        },
      }),
    );
    const members = await startAll(
      pods,
      specs,
      `${HEALTHCHECK!.split("CMD ")[1]} && wget -qO - http://127.0.0.1:2379/health`,
    );
    const etcdctl = "etcdctl --user root:password --endpoints";
    await pods.exec(0, `${etcdctl} etcd2:2379 put a 1`);
    assert.equal(await pods.exec(0, `${etcdctl} etcd3:2379 get a`), "a\n1");
    assertNoErrors(members);
  });
});
