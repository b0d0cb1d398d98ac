import { deepEqual, equal, match, ok } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { certificate, privateKey } from "../support/certificate.ts";
import { Cluster } from "../support/cluster.ts";
import { runKvorum, startKvorum } from "../support/command-line.ts";
import { Front } from "../support/etcd/front.ts";
import { etcd, startEtcd } from "../support/etcd/real-etcd.ts";
import { reservePort } from "../support/ports.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";
import { EtcdKeys } from "./etcd-source.ts";

test("an etcd with TLS, certificates for clients and a password", etcd, async () => {
  using folder = new TemporaryFolder();
  const [cert, key] = [join(folder.path, "certificate.pem"), join(folder.path, "key.pem")];
  writeFileSync(cert, certificate);
  writeFileSync(key, privateKey);
  const tlsPort = await reservePort();
  const files = ["--cert-file", cert, "--key-file", key, "--client-cert-auth", "--trusted-ca-file", cert];
  await using source = await startEtcd([`https://127.0.0.1:${tlsPort}`], ...files);
  await using target = await Front.start();
  await using theirs = await EtcdKeys.connect(source.port);
  await theirs.put("a", "1");
  const root = { name: "root", password: "two words" };
  await theirs.client.call("Auth/UserAdd", ["AuthUserAddRequest", root], "HeaderOnly");
  const role = { user: "root", role: "root" };
  await theirs.client.call("Auth/UserGrantRole", ["AuthUserGrantRoleRequest", role], "HeaderOnly");
  await theirs.client.call("Auth/AuthEnable", ["Nothing", {}], "HeaderOnly");

  const url = `etcds://localhost:${tlsPort}`;
  const words = ["import", url, "-c", `127.0.0.1:${target.redis.port}`];
  const certificates = ["--cacert", cert, "--cert", cert, "--key", key];
  const environment = { KVORUM_SOURCE_PASSWORD: "two words" };
  const copied = await runKvorum([...words, ...certificates], { environment });
  match(copied.stdout, /^copied 1 key/, copied.stderr);
  const refused = async (...args: readonly string[]): Promise<string> =>
    (await runKvorum(args)).stderr.replaceAll(/127\.0\.0\.1:\d+|localhost:\d+/g, "HOST");
  match(await refused(...words, ...certificates), /^kvorum: HOST requires a user .*KVORUM_SOURCE_PASSWORD/);
  match(await refused(...words, "--cacert", cert), /^kvorum: etcd at HOST: .*certificate/);
  match(await refused(...words), /^kvorum: etcd at HOST: self-signed certificate.*--cacert FILE/);
});

test("a killed import resumes, even while the cluster loses its leader and etcd changes", etcd, async () => {
  await using source = await startEtcd();
  await using cluster = new Cluster(["n1", "n2", "n3"]);
  const ids = ["n1", "n2", "n3"] as const;
  const port = await reservePort();
  for (const id of ids)
    cluster.start(id, "--cluster", cluster.list, "--etcd-listen", `${cluster.hostOf(id)}:${port}`);
  for (const id of ids) await cluster.serving(id);
  await using theirs = await EtcdKeys.connect(source.port);
  const names = Array.from({ length: 6_000 }, (_, i) => `k${(i * 7_919) % 6_000}`);
  await theirs.fill(names, "first");
  await theirs.fill(names.slice(0, 1_000), "second");
  const addresses = ids.map((id) => cluster.clientsOf(id)).join(",");
  const words = ["import", `etcd://127.0.0.1:${source.port}`, "-c", addresses];
  const size = async (): Promise<number> => Number(await cluster.call(survivor, "DBSIZE"));
  const leader = await cluster.leader("n1");
  const survivor = ids.find((id) => id !== leader)!;

  const killed = startKvorum(words);
  await until(async () => (await size()) >= 1_000, 0);
  killed.process.kill("SIGKILL");
  await killed.ended;
  const before = await size();
  ok(before < names.length, "it was killed in the middle");
  const running = startKvorum([...words, "--json"]);
  await until(async () => (await size()) >= before + 1_000, 0);
  const gone = cluster.kill(leader);
  await theirs.fill(["new", ...names.slice(5_000, 5_050)], "changed");
  await theirs.delete(names[0]!);
  const { code, stdout, stderr } = await running.ended;
  equal(code, 0, stderr);
  const { same } = JSON.parse(stdout);
  ok(same >= before - 1_024, `${same} of ${before} keys were in their place`);
  await gone;

  await using ours = await EtcdKeys.connect(port, cluster.hostOf(survivor));
  deepEqual(await ours.orders(), await theirs.orders());
  const verified = await runKvorum([...words, "--verify"]);
  equal(verified.stdout, `${names.length} keys are the same\n`, verified.stderr);
});
