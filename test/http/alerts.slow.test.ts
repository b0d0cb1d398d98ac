import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { makeAuthority, makeCertificate } from "../../src/certificates/certificate.ts";
import { Cluster } from "../support/cluster.ts";
import { runKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { firingAlerts, promtool, type Scrape, scrape } from "../support/prometheus.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

const fired = new Set<string>();

async function assertFiring(
  scrapeAt: (minute: number) => Scrape,
  ...alerts: readonly string[]
): Promise<void> {
  assert.deepEqual(await firingAlerts(scrapeAt), alerts);
  for (const alert of alerts) fired.add(alert);
}

function valuesOf(values: Scrape, pattern: RegExp): number[] {
  return [...values].filter(([series]) => pattern.test(series)).map(([, value]) => value);
}

/** Replaces the values of series that the nodes export. */
function changed(values: Scrape, pattern: RegExp, value: number): Scrape {
  assert.notDeepEqual(valuesOf(values, pattern), [], `no node exports ${pattern}`);
  return new Map([...values].map(([series, old]) => [series, pattern.test(series) ? value : old]));
}

/** Faults that need broken hardware or a long time: the alert, its series, and their value in each minute. */
const faults: readonly [string, RegExp, (minute: number) => number][] = [
  ["KvorumMemberIsStalled", /^kvorum_stalled_seconds.*"disk"/, (minute) => 60 * minute],
  ["KvorumShardIsUnreachable", /^kvorum_shards_unreachable/, () => 1],
  ["KvorumShardLacksVoters", /^kvorum_shards_lacking_voters/, () => 1],
  ["KvorumElectsOften", /^kvorum_term/, (minute) => 1 + minute],
  ["KvorumMemberLags", /^kvorum_member_lag_entries/, (minute) => 1_000 * minute],
  ["KvorumDiskFailed", /^kvorum_disk_ok/, () => 0],
  ["KvorumDiskIsFull", /^kvorum_disk_full/, () => 1],
  ["KvorumDiskSpaceIsLow", /^kvorum_disk_available_bytes/, () => 1_000_000],
  ["KvorumDiskIsSlow", /^kvorum_disk_delay_seconds/, () => 0.7],
  ["KvorumLacksCpu", /^kvorum_cpu_delay_seconds/, () => 0.2],
  ["KvorumClockIsWrong", /^kvorum_clock_offset_seconds/, () => -2],
  ["KvorumSnapshotFailed", /^kvorum_snapshot_ok/, () => 0],
  ["KvorumBackupFailed", /^kvorum_backup_ok/, () => 0],
  ["KvorumLogArchiveFailed", /^kvorum_log_archive_ok/, () => 0],
  ["KvorumRecoveryWindowIsShort", /^kvorum_recovery_window_short/, () => 1],
  ["KvorumBackupIsOld", /^kvorum_backup_time_seconds/, () => -3 * 86_400],
  ["KvorumDataDiffers", /^kvorum_state_corrupt/, () => 1],
  ["KvorumDataDiffers", /^kvorum_state_mismatch/, () => 1],
  ["KvorumDataWasRepaired", /^kvorum_state_repairs_total/, (minute) => Number(minute > 5)],
  ["KvorumDiskIsSlow", /^kvorum_log_write_duration_seconds_bucket.*le="[1-9+]/, (minute) => 1_000 + minute],
  ["KvorumCutsClientsOff", /^kvorum_connections_ended_total.*"maxclients"/, (minute) => minute],
  ["KvorumLoginsFail", /^kvorum_logins_failed_total.*"wrong"/, (minute) => 60 * minute],
];

describe("the alert rules", promtool, () => {
  test("and status --check report the faults of a cluster, but not its routine", async () => {
    using backups = new TemporaryFolder();
    const ids = ["n1", "n2", "n3"];
    await using cluster = new Cluster(ids);
    const addresses = ids.map((id) => `${cluster.hostOf(id)}:8379`);
    const options = ["--cluster", cluster.list, "--backup-dir", backups.path, "--backup-log-interval", "5"];
    for (const [i, id] of ids.entries()) cluster.start(id, ...options, "--http-listen", addresses[i]!);
    const status = (...args: string[]) => runKvorum(["status", "-c", cluster.clientsOf("n1"), ...args]);
    const untilValues = (pattern: RegExp, isReached: (values: number[]) => boolean) =>
      until(async () => isReached(valuesOf(await scrape(...addresses), pattern)), 200);
    for (const id of ids) await cluster.serving(id);
    await cluster.call("n1", "SET", "key", "value");
    await untilValues(/^kvorum_backup_time_seconds/, (times) => times.every((time) => time > -3_600));
    await until(async () => (await status("--check")).code === 0);

    const healthy = await scrape(...addresses);
    await assertFiring(() => healthy);
    // A rolling restart: three leadership transfers, and two minutes of loading.
    const loading = changed(healthy, /^kvorum_(term|has_leader|members|ready)\{/, 0);
    await assertFiring((minute) =>
      minute === 5 || minute === 6 ? loading : changed(healthy, /^kvorum_term/, 1 + Math.min(minute, 3)),
    );
    for (const [alert, pattern, valueAt] of faults)
      await assertFiring((minute) => changed(healthy, pattern, valueAt(minute)), alert);
    await assertFiring((minute) => (minute < 5 ? healthy : new Map()), "KvorumMetricsAreMissing");

    await cluster.stop("n3");
    await untilValues(/^kvorum_member_silent_seconds/, (times) => times.some((time) => time > 5));
    const withoutTarget = await scrape(...addresses.slice(0, 2));
    await assertFiring(() => withoutTarget, "KvorumMemberIsSilent");
    const { code, stderr } = await status("--check", "availability");
    assert.deepEqual([code, stderr], [1, "kvorum: the check failed: n3 does not answer\n"]);
    assert.equal((await status()).code, 0);

    await cluster.kill("n2");
    await untilValues(/^kvorum_has_leader/, ([hasLeader]) => hasLeader === 0);
    const alone = changed(await scrape(...addresses), /^kvorum_log_archive_ok/, 1);
    await assertFiring(() => alone, "KvorumHasNoLeader", "KvorumMemberIsDown", "KvorumMemberIsNotReady");
  });

  test("report full memory only if no key can be evicted", async () => {
    const address = `127.0.0.1:${await reservePort()}`;
    const cache = ["--maxmemory", "20mb", "--maxmemory-policy", "allkeys-lru"];
    await using node = await SpawnedNode.start("--http-listen", address, ...cache);
    await using client = await RawClient.connect(node.port);
    const value = "v".repeat(10_000);
    for (let i = 0; i < 3_000; i++) await client.call("SET", `key:${i}`, value);
    const evicting = await scrape(address);
    assert.ok(valuesOf(evicting, /^kvorum_keys_evicted_total/)[0]! > 0);
    await assertFiring(() => evicting);

    await client.call("CONFIG", "SET", "maxmemory-policy", "volatile-lru");
    const full = await scrape(address);
    await assertFiring(() => full, "KvorumMemoryIsFull");
    const check = async (scope: string) =>
      (await runKvorum(["status", "-c", `127.0.0.1:${node.port}`, "--check", scope])).code;
    assert.deepEqual([await check("all"), await check("availability")], [1, 0]);

    await client.call("DEL", ...Array.from({ length: 1_500 }, (_, i) => `key:${2 * i}`));
    const halfFull = await scrape(address);
    await assertFiring(() => halfFull);
  });

  test("and the status report a database near its limit, unless it evicts", async () => {
    const address = `127.0.0.1:${await reservePort()}`;
    const databases = ["--maxmemory-databases", "0 0 allkeys-lru 1 4mb noeviction 2 4mb noeviction"];
    await using node = await SpawnedNode.start("--http-listen", address, "--maxmemory", "20mb", ...databases);
    await using client = await RawClient.connect(node.port);
    const fill = async (db: number): Promise<void> => {
      await client.call("SELECT", db);
      for (let i = 0; i < (db === 0 ? 3_000 : 600); i++)
        await client.call("SET", `key:${i}`, "v".repeat(10_000));
    };
    const status = () => runKvorum(["status", "-c", `127.0.0.1:${node.port}`, "--check"]);
    await fill(0);
    await client.call("MGET", "key:2999", "missing", "absent");
    const evicting = await scrape(address);
    assert.ok(valuesOf(evicting, /^kvorum_database_keys_evicted_total.*db="0"/)[0]! > 600);
    await assertFiring(() => evicting);
    const { code, stdout } = await status();
    assert.equal(code, 0);
    assert.match(
      stdout,
      /^DB +MEMORY +LIMIT +POLICY +EVICTED +HITS +MISSES\n0 +\S+ MiB +- +allkeys-lru +\d{3,} +1 +2\n1 +0 B +4.0 MiB +noeviction +0 +0 +0$/m,
    );

    await client.call("CONFIG", "RESETSTAT");
    await fill(1);
    const full = await scrape(address);
    // The cache has made room for 4 MiB since the counters were reset.
    assert.ok(valuesOf(full, /^kvorum_database_keys_evicted_total/)[0]! < 600);
    await assertFiring(() => full, "KvorumDatabaseIsFull");
    await until(async () => /WARNING \S+: database 1 is full/.test((await status()).stdout));
    assert.doesNotMatch((await status()).stdout, /memory is/);
    await client.call("FLUSHDB");
    await until(async () => (await status()).code === 0);
  });

  test("and status --check report a certificate only in the last third of its lifetime", async () => {
    using folder = new TemporaryFolder();
    const [address, file] = [`127.0.0.1:${await reservePort()}`, join(folder.path, "node.pem")];
    const tls = ["--tls-cert-file", file, "--tls-key-file", file, "--tls-plain", "yes"];
    // Certificates are backdated by a day, so one for 0.25 days has a fifth of its lifetime left.
    async function observe(days: number, caDays: number): Promise<{ metrics: Scrape; code: unknown }> {
      const authority = makeAuthority("ca", caDays);
      const { certificate, key } = makeCertificate(authority, "node", ["localhost"], days);
      writeFileSync(file, certificate + authority.certificate + key);
      await using node = await SpawnedNode.start("--http-listen", address, ...tls);
      const { code } = await runKvorum(["status", "-c", `127.0.0.1:${node.port}`, "--check"]);
      return { metrics: await scrape(address), code };
    }
    const fresh = await observe(7, 365);
    assert.equal(fresh.code, 0);
    await assertFiring(() => fresh.metrics);
    for (const { metrics, code } of [await observe(0.25, 365), await observe(7, 0.25)]) {
      assert.equal(code, 1);
      await assertFiring(() => metrics, "KvorumCertificateExpires");
    }
  });

  test("have all fired", () => {
    assert.deepEqual(fired, new Set(readFileSync("deploy/alerts.yaml", "utf8").match(/(?<=alert: )\w+/g)));
  });
});
