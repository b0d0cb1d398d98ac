import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, test } from "node:test";
import { parseAllDocuments } from "yaml";
import { previousRelease } from "../../src/engine/version.ts";
import { readConfig } from "../../src/node/config.ts";
import { ApiServer, apiServer, memberFlags } from "../etcd/api-server.ts";
import { type Ending, Running } from "../support/command-line.ts";
import { findProgram, requireRight } from "../support/programs.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { reserveSubnet } from "../support/subnet.ts";

/** The chart in deploy/helm, with the real Helm and a real API server. No pods run. */

const program = findProgram("helm");
const needsHelm = requireRight(program !== undefined, "install helm here", "deploy.test.ts reads the chart");

/** The fields of Secrets, Services and StatefulSets that the tests read. */
interface Manifest {
  readonly kind: string;
  readonly immutable?: boolean;
  readonly data: Readonly<Record<string, string>>;
  readonly spec: {
    readonly template: {
      readonly metadata: Readonly<Record<"labels" | "annotations", Readonly<Record<string, string>>>>;
      readonly spec: Readonly<Record<string, unknown>> & {
        readonly containers: readonly {
          readonly image: string;
          readonly env: readonly { readonly name: string; readonly value?: string }[];
        }[];
      };
    };
  };
}

/** Runs Helm with `values` as its values file. */
function helm(args: readonly string[], values: string = ""): Promise<Ending> {
  const running = new Running(program!, args[0] === "uninstall" ? args : [...args, "--values", "-"], {});
  running.process.stdin!.end(values);
  return running.ended;
}

async function render(values: string, ...args: readonly string[]): Promise<Record<string, Manifest>> {
  const { code, stdout, stderr } = await helm(["template", "store", "deploy/helm", ...args], values);
  assert.equal(code, 0, stderr);
  const manifests = parseAllDocuments(stdout).map((document): Manifest => document.toJS());
  return Object.fromEntries(manifests.map((manifest) => [manifest.kind, manifest]));
}

function decoded(data: Manifest["data"] = {}): Record<string, string> {
  return Object.fromEntries(
    Object.entries(data).map(([key, value]) => [key, Buffer.from(value, "base64").toString()]),
  );
}

const usualValues = `
shards: 2
imagePullSecrets: [first, { name: second }]
nodeSelector: { disk: ssd, generation: 20260101, fast: true }
tolerations: [{ key: dedicated, operator: Exists, effect: NoSchedule }]
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchExpressions: [{ key: zone, operator: Exists }] }] }
topologySpreadConstraints: [{ maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule }]
priorityClassName: high
serviceAccountName: store
commonLabels: { team: 7 }
podLabels: { tier: data }
podAnnotations: { prometheus.io/scrape: true }
livenessProbe: { timeoutSeconds: 60 }
initContainers: [{ name: first, image: first }]
sidecars: [{ name: second, image: second }]
service: { type: LoadBalancer, annotations: { internal: true }, loadBalancerSourceRanges: [10.0.0.0/8] }
storage: { size: 20000000000 }
resources: { limits: { memory: 4000000000 } }
tls: { secret: store-tls, cluster: yes }
env: [{ name: NUMBER, value: 12345678 }]
`;

describe("the Helm chart", needsHelm, () => {
  test("passes lint", async () => {
    const { code, stdout } = await helm(
      ["lint", "--strict", "deploy/helm", "--set", "serviceMonitor=true"],
      usualValues,
    );
    assert.equal(code, 0, stdout);
  });

  test("creates a service account with a role, and restarts the pods when the role changes", async () => {
    const withRole = (role: string) =>
      render(`serviceAccount: { create: true, annotations: { eks.amazonaws.com/role-arn: ${role} } }`);
    const { ServiceAccount, StatefulSet } = await withRole("first");
    assert.match(JSON.stringify(ServiceAccount), /"name":"store".*role-arn":"first"/);
    const { spec, metadata } = StatefulSet!.spec.template;
    assert.equal(spec.serviceAccountName, "store");
    const changed = (await withRole("second")).StatefulSet!.spec.template.metadata;
    assert.notEqual(
      changed.annotations["checksum/service-account"],
      metadata.annotations["checksum/service-account"],
    );
    const existing = await render("{ serviceAccount: null, serviceAccountName: own }");
    assert.equal(existing.ServiceAccount, undefined);
    assert.equal(existing.StatefulSet!.spec.template.spec.serviceAccountName, "own");
    await assert.rejects(
      render("serviceAccount: { annotations: { a: b } }"),
      /requires serviceAccount.create/,
    );
  });

  test("gives each shard its ports and its scrape endpoint, and waits for all in the readiness probe", async () => {
    const { StatefulSet, Service, ServiceMonitor } = await render("{ shards: 3, serviceMonitor: true }");
    const container = StatefulSet!.spec.template.spec.containers[0]!;
    assert.equal(container.env.find(({ name }) => name === "KVORUM_SHARDS")?.value, "3");
    const readyFile = container.env.find(({ name }) => name === "KVORUM_READY_FILE")!.value;
    assert.match(JSON.stringify(container), new RegExp(`"readinessProbe":{"exec":.*test -e ${readyFile} `));
    assert.match(JSON.stringify(container), /{"name":"peers-2","containerPort":16381}/);
    assert.match(JSON.stringify(container), /{"name":"cluster-2","containerPort":11936}/);
    assert.match(JSON.stringify(Service), /{"name":"http-2","port":8381}]/);
    assert.deepEqual(JSON.stringify(ServiceMonitor).match(/(?<="port":")[^"]+/g), [
      "http",
      "http-1",
      "http-2",
    ]);
    assert.doesNotMatch(JSON.stringify(await render("serviceMonitor: true")), /shards|http-1|"exec"/i);
  });

  test("opens the REST port in the pods and the client service only on request", async () => {
    const { stdout } = await helm(["template", "store", "deploy/helm"], "rest: true");
    const manifests = parseAllDocuments(stdout).map((document) => document.toJS());
    const specOf = (kind: string) =>
      manifests.find((one) => one.kind === kind && one.metadata.name === "store").spec;
    const { env, ports } = specOf("StatefulSet").template.spec.containers[0];
    const named = (list: { name: string }[], name: string) => list.find((one) => one.name === name);
    assert.deepEqual(
      [named(env, "KVORUM_REST_LISTEN"), named(ports, "rest"), named(specOf("Service").ports, "rest")],
      [
        { name: "KVORUM_REST_LISTEN", value: "[::]:8079" },
        { name: "rest", containerPort: 8079 },
        { name: "rest", port: 8079 },
      ],
    );
    assert.doesNotMatch((await helm(["template", "store", "deploy/helm"])).stdout, /REST_LISTEN|\b8079\b/);
  });

  test("writes numbers, booleans and lists as a node reads them", async () => {
    const { StatefulSet } = await render(`
image: { tag: 20260101 }
settings: { maxmemory: 1500000000, backup-interval: 1209600, tls-plain: no, tls-member-names: [a, b], timeout: 0 }`);
    const { image, env } = StatefulSet!.spec.template.spec.containers[0]!;
    assert.equal(image, "kvorum:20260101");
    const given = env.filter(({ value }) => value !== undefined && !value.includes("$("));
    const environment = Object.fromEntries(given.map(({ name, value }) => [name, value]));
    const { settings, warnings } = readConfig({ flags: {}, environment });
    const names = ["maxmemory", "backup-interval", "tls-plain", "tls-member-names", "timeout"];
    const values = names.map((name) => String(settings.find((setting) => setting.name === name)!.value));
    assert.deepEqual([values, warnings], [["1500000000", "1209600", "no", "a,b", "0"], []]);
  });

  test("writes the limits of databases as a text, a list or a map", async () => {
    for (const value of [
      "0 0 allkeys-lru 1 1mb noeviction",
      "[0 0 allkeys-lru, 1 1mb noeviction]",
      "{ 0: 0 allkeys-lru, 1: 1mb noeviction }",
    ]) {
      const { StatefulSet } = await render(`settings: { maxmemory-databases: ${value} }`);
      const { env } = StatefulSet!.spec.template.spec.containers[0]!;
      const variable = env.find(({ name }) => name === "KVORUM_MAXMEMORY_DATABASES")!;
      const { settings } = readConfig({ flags: {}, environment: { [variable.name]: variable.value } });
      const { value: read } = settings.find(({ name }) => name === "maxmemory-databases")!;
      assert.equal(read, "0 0 allkeys-lru 1 1048576 noeviction");
    }
  });

  test("takes numeric secrets, and rejects those that YAML has changed", async () => {
    const { Secret } = await render(
      "{ password: 123456789012, clusterSecretPrevious: 0 }",
      "--set",
      "clusterSecret=1234567890123456789",
    );
    assert.deepEqual(decoded(Secret!.data), {
      user: "default",
      password: "123456789012",
      "cluster-secret": "1234567890123456789",
      "cluster-secret-previous": "0",
    });
    for (const password of ["12345678901234567890", "1.10", "yes"]) {
      const { stderr } = await helm(["template", "deploy/helm"], `password: ${password}`);
      assert.match(stderr, /password was not read as text: put it in quotes/, password);
    }
  });

  test("cannot replace generated secrets when it is rendered without a cluster", async () => {
    assert.equal((await render("")).Secret!.immutable, true);
    assert.equal((await render("{ password: a, clusterSecret: b }")).Secret!.immutable, undefined);
    assert.equal((await render("existingSecret: own", "--is-upgrade")).Secret, undefined);
    assert.equal((await render("", "--is-upgrade")).Secret!.immutable, true);
  });

  test(
    "passes the restricted level, and is installed, upgraded and installed again on an API server",
    apiServer,
    async () => {
      const host = `${reserveSubnet()}.1`;
      await using _store = await SpawnedNode.start(...memberFlags, "--etcd-listen", `${host}:2379`);
      await using server = await ApiServer.start(host, [`${host}:2379`]);
      const members = "/apis/apps/v1/namespaces/default/statefulsets/store";
      const access = ["--kubeconfig", server.writeKubeconfig()];
      /** Runs a Helm command on the release, and returns its secrets and pod template. */
      const apply = async (command: string, values: string, ...args: readonly string[]) => {
        const { code, stderr } = await helm([command, "store", "deploy/helm", ...access, ...args], values);
        assert.equal(code, 0, stderr);
        const { data } = await server.call("GET", "/api/v1/namespaces/default/secrets/store");
        const { spec } = (await server.call("GET", members)) as unknown as Manifest;
        return { secrets: decoded(data), ...spec.template };
      };

      const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
      await server.call("POST", "/api/v1/namespaces", { metadata: { name: "restricted", labels } });
      const createPod = async (name: string, values: string) => {
        const { spec } = (await render(values)).StatefulSet!.spec.template;
        const volumes = [
          ...(spec.volumes as object[]),
          { name: "data", persistentVolumeClaim: { claimName: name } },
        ];
        return server.call("POST", "/api/v1/namespaces/restricted/pods", {
          metadata: { name },
          spec: { ...spec, volumes },
        });
      };
      assert.equal((await createPod("defaults", "")).code, 201);
      const ownTmp =
        "{ volumes: [{ name: own, emptyDir: {} }], volumeMounts: [{ name: own, mountPath: /tmp }] }";
      assert.equal((await createPod("own-tmp", ownTmp)).code, 201);
      assert.equal(
        (await createPod("unconfined", "podSecurityContext: { seccompProfile: { type: Unconfined } }")).code,
        403,
      );

      const installed = await apply("install", usualValues);
      assert.deepEqual(installed.spec.imagePullSecrets, [{ name: "first" }, { name: "second" }]);
      assert.deepEqual(installed.spec.nodeSelector, { disk: "ssd", generation: "20260101", fast: "true" });
      assert.deepEqual(installed.spec.tolerations, [
        { key: "dedicated", operator: "Exists", effect: "NoSchedule" },
      ]);
      assert.deepEqual(Object.keys(installed.spec.affinity!), ["nodeAffinity", "podAntiAffinity"]);
      assert.deepEqual([installed.metadata.labels.team, installed.metadata.labels.tier], ["7", "data"]);
      assert.deepEqual(
        await apply("upgrade", usualValues),
        installed,
        "an upgrade without changes restarts no member",
      );

      const rotating = await apply("upgrade", "clusterSecret: new", "--reuse-values");
      const rotated = { ...installed.secrets, "cluster-secret": "new" };
      assert.deepEqual(rotating.secrets, {
        ...rotated,
        "cluster-secret-previous": installed.secrets["cluster-secret"],
      });
      assert.notDeepEqual(rotating.metadata, installed.metadata);
      await server.call("PATCH", `${members}/status`, { status: { replicas: 3, updatedReplicas: 1 } });
      assert.deepEqual(
        await apply("upgrade", "", "--reuse-values"),
        rotating,
        "two members still have the old secret",
      );
      await server.call("PATCH", `${members}/status`, { status: { updatedReplicas: 3 } });
      const finished = await apply("upgrade", "", "--reuse-values");
      assert.deepEqual(finished.secrets, rotated);
      assert.notDeepEqual(finished.metadata, rotating.metadata);

      const holdAfter = async (...args: readonly string[]) => {
        const { env } = (await apply("upgrade", "", ...args)).spec.containers[0]!;
        const variables = env.filter(({ name }) => name.includes("ENGINE_VERSION"));
        const environment = Object.fromEntries(variables.map(({ name, value }) => [name, value]));
        return readConfig({ flags: {}, environment }).config.place.engineVersionHold;
      };
      const manual = readFileSync("docs/operations/upgrade.md", "utf8");
      const [begin, end] = [...manual.matchAll(/^helm upgrade store deploy\/helm ([^#\n]+)/gm)].map(
        ([, args]) => args!.trim().split(" "),
      );
      assert.equal(await holdAfter(...begin!), previousRelease.engineVersion);
      assert.equal(
        await holdAfter("--reuse-values", "--set", "settings.engine-version-max=null"),
        previousRelease.engineVersion,
      );
      assert.equal(await holdAfter(...end!), undefined);

      const pods = "/api/v1/namespaces/default/pods";
      await server.call("PATCH", `${members}/status`, { status: { readyReplicas: 2 } });
      const setDown = async (down: string) => {
        for (const name of ["store-0", "store-1", "store-2"]) {
          await server.call("POST", pods, {
            metadata: { name },
            spec: { containers: [{ name, image: name }] },
          });
          const conditions = [{ type: "Ready", status: name === down ? "False" : "True" }];
          await server.call("PATCH", `${pods}/${name}/status`, { status: { conditions } });
        }
      };
      await setDown("store-0");
      const refused = await helm(["upgrade", "store", "deploy/helm", "--reuse-values", ...access]);
      assert.match(refused.stderr, /store-0 is not ready, and a rolling update would stop a second member/);
      await apply("upgrade", "checkUpdates: false", "--reuse-values");
      // The update begins with the last pod, so it can repair a failed rollout.
      await setDown("store-2");
      await apply("upgrade", "checkUpdates: true", "--reuse-values");

      assert.equal((await helm(["uninstall", "store", ...access])).code, 0);
      assert.deepEqual((await apply("install", "")).secrets, rotated);

      await server.call("DELETE", "/api/v1/namespaces/default/secrets/store");
      const { code, stderr } = await helm(["upgrade", "store", "deploy/helm", ...access]);
      assert.equal(code, 1);
      assert.match(stderr, /cannot read the Secret store/);
    },
  );
});
