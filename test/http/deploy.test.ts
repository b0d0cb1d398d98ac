import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { settings } from "../../src/settings/table.ts";
import { variablesOf } from "../../src/settings/variables.ts";
import { Running } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { requireProgram } from "../support/programs.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

/** The files of deploy/, by their names. */
const files = readdirSync("deploy", { recursive: true, withFileTypes: true })
  .filter((entry) => entry.isFile())
  .map(({ parentPath, name }) => [name, readFileSync(join(parentPath, name), "utf8")] as const);

test("files for containers and services name settings that exist", () => {
  const known = new Set([
    ...settings.flatMap(({ variable }) => variablesOf(variable)),
    "KVORUM_PASSWORD",
    "KVORUM_READY_FILE",
    "KVORUM_REJOIN_MARKER",
    "KVORUM_REMOVED_EXIT_CODE",
  ]);
  const unknown = files.flatMap(([name, text]) =>
    [...text.matchAll(/\bKVORUM_[A-Z_]*[A-Z]\b/g)]
      .filter(([variable]) => !known.has(variable))
      .map(([variable]) => `${name}: ${variable}`),
  );
  assert.deepEqual(unknown, []);
});

const texts = new Map(files);

/** The first group of each match. */
function found(text: string | undefined, pattern: RegExp): string[] {
  const groups = [...text!.matchAll(pattern)].map(([, group]) => group!);
  assert.notDeepEqual(groups, [], String(pattern));
  return groups;
}

test("docs/operations/monitoring.md has a row for each alert", () => {
  const rows = found(readFileSync("docs/operations/monitoring.md", "utf8"), /^\| `(Kvorum\w+)` \|/gm);
  assert.deepEqual(rows, found(texts.get("alerts.yaml"), /alert: (\w+)/g));
});

test("the chart's monitor has the job of the alerts, and reads only secrets that values.yaml names", () => {
  const monitor = texts.get("service-monitor.yaml");
  const [label] = found(monitor, /jobLabel: (\S+)/g);
  for (const job of found(texts.get("alerts.yaml"), /job="(\w+)"/g))
    assert.ok(texts.get("_helpers.tpl")!.includes(`${label}: ${job}\n`), job);
  for (const key of found(monitor, /key: ([\w.-]+)/g))
    assert.ok(texts.get("values.yaml")!.includes(`\`${key}\``), key);
});

test("members of the Compose file announce their published ports", () => {
  const text = texts.get("compose.yaml");
  assert.deepEqual(found(text, /CLIENT_ANNOUNCE: "(.*)"/g), found(text, /"([\d.]+:\d+):11934"/g));
  assert.deepEqual(found(text, /ETCD_ANNOUNCE: "(.*)"/g), found(text, /"([\d.]+:\d+):2379"/g));
  assert.deepEqual(found(text, /HTTP_ANNOUNCE: "(.*)"/g), found(text, /"([\d.]+:\d+):8379"/g));
});

test("the probes of the image and the chart bypass a proxy", requireProgram("busybox"), async () => {
  const port = await reservePort();
  await using _node = await SpawnedNode.start("--http-listen", `127.0.0.1:${port}`);
  const proxy = `http://127.0.0.1:${await reservePort()}`;
  for (const file of ["Dockerfile", "members.yaml"]) {
    const probe = found(texts.get(file), /(wget -.*8379\/\w+)/g)[0]!.replace("8379", String(port));
    const { code, stderr } = await new Running("sh", ["-c", `http_proxy=${proxy} busybox ${probe}`], {})
      .ended;
    assert.equal(code, 0, stderr);
  }
});

test("dashboard and alerts use metrics that a leader exports", async () => {
  using folder = new TemporaryFolder();
  const port = await reservePort();
  using backups = new TemporaryFolder();
  await using node = await SpawnedNode.startIn(
    folder.path,
    "--backup-dir",
    backups.path,
    "--backup-log-interval",
    "5",
    "--http-listen",
    `127.0.0.1:${port}`,
  );
  await using client = await RawClient.connect(node.port);
  await client.call("SET", "key", "value");
  await client.call("INCR", "key").catch(() => {});
  const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  const given = new Set([...text.matchAll(/^# TYPE (\S+)/gm)].map(([, name]) => name));
  // A node on its own has no other members.
  given.add("kvorum_member_lag_entries");
  given.add("kvorum_member_silent_seconds");
  // This one has no certificate: test/security/tls.slow.test.ts reads the metrics.
  given.add("kvorum_certificate_expiry_time_seconds");
  given.add("kvorum_certificate_warning_time_seconds");
  const read = files
    .filter(([name]) => name === "grafana.json" || name === "alerts.yaml")
    .flatMap(([, content]) => [...content.matchAll(/\bkvorum_[a-z_]+/g)].map(([name]) => name));
  assert.ok(read.length > 30);
  assert.deepEqual(
    read.filter((name) => !given.has(name.replace(/_bucket$/, ""))),
    [],
  );
});

test("systemd restarts a failed member without a limit, and with a pause", () => {
  const [unit, service] = texts.get("kvorum.service")!.split("\n[Service]\n");
  // systemd ignores this setting in the section [Service].
  assert.match(unit!, /^StartLimitIntervalSec=0$/m);
  assert.match(service!, /^RestartSec=[1-9]/m);
});
