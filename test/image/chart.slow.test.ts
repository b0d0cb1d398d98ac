import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { parseAllDocuments } from "yaml";
import { readConfig } from "../../src/node/config.ts";
import { ApiServer, apiServer, memberFlags } from "../etcd/api-server.ts";
import { Running } from "../support/command-line.ts";
import { previous } from "../support/old-release.ts";
import { findProgram, requireRight } from "../support/programs.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { reserveSubnet } from "../support/subnet.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

/** Values that override variables of the chart, with the real Helm and a real API server. */

const instead = "deploy.test.ts reads the chart";
const needs = apiServer.skip
  ? apiServer
  : requireRight(findProgram("helm") !== undefined, "install helm here", instead);

const values = `
rest: true
shards: 2
tls: { secret: store-tls }
serviceAccount: { create: true }
settings: { tls-plain: no, rest-listen: "0.0.0.0:8079", maxmemory: 1gb, etcd-listen: null, http-listen: "" }
env:
  - { name: KVORUM_MAXMEMORY, value: 2gb }
  - { name: PREFIX, value: east }
  - { name: KVORUM_ID, value: $(PREFIX)-$(KVORUM_ID) }
`;

const imageDefaults = {
  KVORUM_DEFAULT_ETCD_LISTEN: "0.0.0.0:2379",
  KVORUM_DEFAULT_HTTP_LISTEN: "0.0.0.0:8379",
};

interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly fieldRef?: object };
}

/** Returns the environment that a kubelet gives the pod "pod". */
function environmentOf(variables: readonly Variable[]): Record<string, string> {
  const environment: Record<string, string> = {};
  for (const { name, value = "", valueFrom } of variables) {
    const expanded = value.replace(/\$\((\w+)\)/g, (text, other: string) => environment[other] ?? text);
    environment[name] = valueFrom === undefined ? expanded : valueFrom.fieldRef ? "pod" : "secret";
  }
  return environment;
}

test(
  "overrides pass a strict dry run and an installation, and survive an upgrade from the previous release",
  needs,
  async () => {
    const host = `${reserveSubnet()}.1`;
    await using _store = await SpawnedNode.start(...memberFlags, "--etcd-listen", `${host}:2379`);
    await using server = await ApiServer.start(host, [`${host}:2379`]);
    const access = ["--kubeconfig", server.writeKubeconfig(), "--values", "-"];
    const helm = async (...args: readonly string[]): Promise<string> => {
      const running = new Running("helm", [...args, ...access], {});
      running.process.stdin!.end(values);
      const { code, stdout, stderr } = await running.ended;
      assert.equal(code, 0, stderr);
      return stdout;
    };
    const statefulSets = "/apis/apps/v1/namespaces/default/statefulsets";
    const assertOverrides = async (release: string): Promise<void> => {
      const { spec } = JSON.parse(JSON.stringify(await server.call("GET", `${statefulSets}/${release}`)));
      const environment = environmentOf(spec.template.spec.containers[0].env);
      const { settings, warnings } = readConfig({
        flags: {},
        environment: { ...imageDefaults, ...environment },
      });
      const expected = {
        id: "east-pod",
        announce: `pod.${release}-members.default.svc:6379`,
        maxmemory: String(2 ** 31),
        "tls-plain": "no",
        "rest-listen": "0.0.0.0:8079",
        "etcd-listen": "0.0.0.0:2379",
        "http-listen": "0.0.0.0:8379",
      };
      const actual = settings
        .filter(({ name }) => name in expected)
        .map(({ name, value }) => [name, String(value)]);
      assert.deepEqual([Object.fromEntries(actual), warnings], [expected, []]);
    };

    const manifests = parseAllDocuments(await helm("template", "dry", "deploy/helm")).map((one) =>
      one.toJS(),
    );
    for (const manifest of manifests) {
      const group = manifest.apiVersion === "v1" ? "api" : "apis";
      const path = `/${group}/${manifest.apiVersion}/namespaces/default/${manifest.kind.toLowerCase()}s`;
      const reply = await server.call("POST", `${path}?dryRun=All&fieldValidation=Strict`, manifest);
      assert.equal(reply.code, 201, JSON.stringify(reply));
    }

    await helm("install", "new", "deploy/helm", "--server-side=true");
    await assertOverrides("new");

    using folder = new TemporaryFolder();
    execFileSync("tar", ["-xC", folder.path], {
      input: execFileSync("git", ["archive", previous.commit, "deploy/helm"]),
    });
    // Helm 3 applies on the client side, and Helm 4 continues to do so for such a release.
    await helm("install", "old", join(folder.path, "deploy/helm"), "--server-side=false");
    for (const mode of ["auto", "auto", "true"]) {
      await helm("upgrade", "old", "deploy/helm", `--server-side=${mode}`);
      await assertOverrides("old");
    }
  },
);
