import assert from "node:assert/strict";
import { once } from "node:events";
import { renameSync, writeFileSync } from "node:fs";
import http, { type IncomingMessage } from "node:http";
import https from "node:https";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { describe, test } from "node:test";
import { connect } from "node:tls";
import { type Authority, makeAuthority, makeCertificate } from "../../src/certificates/certificate.ts";
import { Running, startKvorum } from "../support/command-line.ts";
import { etcd } from "../support/etcd/real-etcd.ts";
import { reserveSubnet } from "../support/subnet.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

/** Most tests start etcd and kvorum from the same options, and expect the same behavior of both. */

type Options = Readonly<Record<string, string | number | boolean>>;
type Server = "etcd" | "kvorum";

/** The fields of the gateway's responses that the tests read. */
interface Reply {
  readonly message?: string;
  readonly header: { readonly revision: string };
  readonly count?: string;
  readonly kvs: readonly { readonly value: string }[];
  readonly member: { readonly ID: string };
  readonly members: readonly { readonly ID: string; readonly name: string; readonly isLearner?: true }[];
}

/** The machines of one cluster. Machine N has the addresses N and 100 + N, of which the second stands for 127.0.0.1. */
class Machines implements AsyncDisposable {
  readonly ca = makeAuthority("etcd-ca", 365);
  readonly #client = makeCertificate(this.ca, "kube-apiserver-etcd-client", [], 365);
  readonly #subnet = reserveSubnet();
  readonly #folder = new TemporaryFolder();
  readonly #running: Running[] = [];
  readonly #server: Server;

  constructor(server: Server) {
    this.#server = server;
  }

  url(n: number, port: number = 2379, scheme: string = "https"): string {
    return `${scheme}://${this.#subnet}.${n}:${port}`;
  }

  /** Returns the options that describe member `n` of `count`. */
  member(n: number, count: number): Options {
    const members = Array.from({ length: count }, (_, i) => `cp-${i + 1}=${this.url(i + 1, 2380)}`);
    return {
      name: `cp-${n}`,
      "data-dir": `data-${n}`,
      "listen-client-urls": `${this.url(100 + n)},${this.url(n)}`,
      "advertise-client-urls": this.url(n),
      "listen-peer-urls": this.url(n, 2380),
      "initial-advertise-peer-urls": this.url(n, 2380),
      "initial-cluster": members.join(","),
    };
  }

  /** Issues a certificate for machine `n`, and returns the options that use it. */
  tls(prefix: "" | "peer-", n: number, name: string, ca: Authority = this.ca): Options {
    const hosts = ["127.0.0.1", `${this.#subnet}.${n}`, `${this.#subnet}.${100 + n}`];
    const { certificate, key } = makeCertificate(ca, name, hosts, 365);
    return {
      [`${prefix}cert-file`]: this.#write(`${name}-${n}.crt`, certificate),
      [`${prefix}key-file`]: this.#write(`${name}-${n}.key`, key),
      [`${prefix}trusted-ca-file`]: this.#write(`${ca.name}-${n}.crt`, ca.certificate),
      [`${prefix}client-cert-auth`]: true,
    };
  }

  start(flags: Options, variables: Options = {}): Running {
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    const environment = Object.fromEntries(
      Object.entries(variables).map(([name, value]) => [
        `ETCD_${name.toUpperCase().replaceAll("-", "_")}`,
        String(value),
      ]),
    );
    const options = { environment, directory: this.#folder.path };
    const running =
      this.#server === "etcd"
        ? new Running(etcd.path, args, options)
        : startKvorum(["start", ...args], options);
    this.#running.push(running);
    return running;
  }

  async send(url: string, body?: object, hasCertificate: boolean = true): Promise<IncomingMessage> {
    const { certificate: cert, key } = this.#client;
    const options = {
      method: body ? "POST" : "GET",
      agent: false,
      ca: this.ca.certificate,
      ...(hasCertificate && { cert, key }),
    };
    const request = (url.startsWith("https") ? https : http).request(url, options);
    return (await once(request.end(JSON.stringify(body)), "response"))[0];
  }

  async call(url: string, method: string, body: object = {}): Promise<Reply> {
    return JSON.parse(await text(await this.send(`${url}/v3/${method}`, body)));
  }

  /** Returns the CN of the certificate that member `n` presents to members of this release. */
  async peerName(n: number): Promise<unknown> {
    const socket = connect({
      host: `${this.#subnet}.${n}`,
      port: 2380,
      ca: this.ca.certificate,
      ALPNProtocols: ["kvorum-peer"],
    });
    await once(socket, "secureConnect");
    const { subject } = socket.getPeerCertificate();
    socket.destroy();
    return subject.CN;
  }

  /** Replaces the peer certificate in `flags` with a new one for machine `n`. */
  renew(flags: Options, n: number, name: string): void {
    const renewed = this.tls("peer-", n, name);
    for (const option of ["peer-cert-file", "peer-key-file"])
      renameSync(join(this.#folder.path, `${renewed[option]}`), join(this.#folder.path, `${flags[option]}`));
  }

  async untilHealthy(...urls: readonly string[]): Promise<void> {
    for (const url of urls)
      await this.#running
        .at(-1)!
        .untilReady(url, async () =>
          assert.match(await text(await this.send(`${url}/health`)), /"health":"true"/),
        );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#running.map((running) => running.kill()));
    this.#folder[Symbol.dispose]();
  }

  #write(name: string, contents: string): string {
    writeFileSync(join(this.#folder.path, name), contents);
    return name;
  }
}

const key = btoa("key");

function puts(count: number): object {
  return { success: Array.from({ length: count }, (_, i) => ({ request_put: { key: btoa(`put${i}`) } })) };
}

for (const server of ["etcd", "kvorum"] as const)
  describe(server, etcd, () => {
    test("kubeadm's flags: a second member is added as a learner, starts under its own name and is promoted", async () => {
      await using m = new Machines(server);
      const flags = (n: number): Options => ({
        ...m.member(n, n),
        ...m.tls("", n, `server-${n}`),
        ...m.tls("peer-", n, `cp-${n}`),
        "listen-metrics-urls": m.url(100 + n, 2381, "http"),
        "experimental-initial-corrupt-check": true,
        "experimental-watch-progress-notify-interval": "200ms",
        "snapshot-count": 10_000,
      });
      const first = m.start(flags(1));
      await m.untilHealthy(m.url(1), m.url(101), m.url(101, 2381, "http"));
      await assert.rejects(m.send(`${m.url(101)}/version`, undefined, false));
      await m.call(m.url(101), "kv/put", { key, value: key });

      const added = { peerURLs: [m.url(2, 2380)], isLearner: true };
      const { ID } = (await m.call(m.url(1), "cluster/member/add", added)).member;
      assert.match((await m.call(m.url(1), "cluster/member/add", added)).message!, /already exist/);
      m.start({ ...flags(2), "initial-cluster-state": "existing" });
      await until(async () => !(await m.call(m.url(1), "cluster/member/promote", { ID })).message, 200);
      await m.untilHealthy(m.url(102));
      assert.equal((await m.call(m.url(102), "kv/range", { key })).kvs[0]!.value, key);
      const { members } = await m.call(m.url(2), "cluster/member/list");
      assert.deepEqual(members.map((each) => [each.name, each.ID === ID, each.isLearner]).sort(), [
        ["cp-1", false, undefined],
        ["cp-2", true, undefined],
      ]);

      const watch = await m.send(`${m.url(1)}/v3/watch`, { create_request: { key, progress_notify: true } });
      const lines = createInterface({ input: watch })[Symbol.asyncIterator]();
      assert.equal(JSON.parse((await lines.next()).value!).result.created, true);
      assert.deepEqual(Object.keys(JSON.parse((await lines.next()).value!).result), ["header"]);
      watch.destroy();
      assert.doesNotMatch(first.stderr, /"level":"error"/);
    });

    test("Kubespray's variables: certificates are not named after the members, and request limits are raised", async () => {
      await using m = new Machines(server);
      for (const n of [1, 2, 3])
        m.start(
          {},
          {
            ...m.member(n, 3),
            ...m.tls("", n, `etcd-member-node${n}`),
            ...m.tls("peer-", n, `etcd-member-node${n}`),
            "peer-client-cert-auth": "True",
            "initial-cluster-state": "new",
            "initial-cluster-token": "k8s_etcd",
            "listen-metrics-urls": `${m.url(n, 2381, "http")},${m.url(100 + n, 2381, "http")}`,
            metrics: "basic",
            "election-timeout": 2000,
            "heartbeat-interval": 250,
            proxy: "off",
            "auto-compaction-retention": 8,
            "snapshot-count": 100_000,
            "quota-backend-bytes": 2 ** 31,
            "max-request-bytes": 10_485_760,
            "max-txn-ops": 1024,
            "log-level": "info",
            "max-snapshots": 5,
            "max-wals": 5,
          },
        );
      await m.untilHealthy(...[1, 2, 3, 101].flatMap((n) => [m.url(n), m.url(n, 2381, "http")]));
      const value = btoa("x".repeat(5_000_000));
      const { revision } = (await m.call(m.url(1), "kv/txn", { success: [{ request_put: { key, value } }] }))
        .header;
      assert.equal(
        (await m.call(m.url(2), "kv/put", { key, value: btoa("y".repeat(3_000_000)) })).message,
        undefined,
      );
      assert.equal((await m.call(m.url(3), "kv/txn", puts(1024))).message, undefined);
      for (const n of [1, 2, 3]) {
        assert.ok((await m.call(m.url(n), "kv/range", { key, revision })).kvs[0]!.value === value);
        assert.equal(
          (await m.call(m.url(n), "kv/range", { key: btoa("put"), range_end: btoa("puu") })).count,
          "1024",
        );
      }
      assert.match((await m.call(m.url(1), "kv/txn", puts(1025))).message!, /too many operations/);
      const tooLarge = { key, value: btoa("x".repeat(10_485_760)) };
      assert.match((await m.call(m.url(1), "kv/put", tooLarge)).message!, /request is too large/);
    });

    test("a separate peer CA, two peer URLs, mixed schemes, and limits that differ between members", async () => {
      await using m = new Machines(server);
      const peerCa = makeAuthority("peer-ca", 365);
      for (const n of [1, 2])
        m.start({
          ...m.member(n, 2),
          ...m.tls("", n, `server-${n}`),
          ...m.tls("peer-", n, `peer-${n}`, peerCa),
          "listen-peer-urls": `${m.url(100 + n, 2380)},${m.url(n, 2380)}`,
          "listen-client-urls": `${m.url(n)},${m.url(n, 4001, "http")}`,
          "listen-metrics-urls": `${m.url(n, 2381)},${m.url(n, 2382, "http")}`,
          "max-txn-ops": n === 1 ? 500 : 2,
        });
      await m.untilHealthy(m.url(1), m.url(2, 4001, "http"), m.url(1, 2381), m.url(1, 2382, "http"));
      for (const port of [2379, 2381]) {
        const response = await m.send(`${m.url(1, port, "http")}/metrics`).catch(() => undefined);
        assert.notEqual(response?.resume().statusCode, 200, `plaintext at the https port ${port}`);
      }
      await assert.rejects(m.send(`${m.url(1, 2380)}/version`), /certificate/);
      assert.equal((await m.call(m.url(1), "kv/txn", puts(500))).message, undefined);
      assert.equal((await m.call(m.url(2), "kv/range", { key: btoa("put499") })).count, "1");
      for (const request of [puts(3), { failure: [{ request_txn: puts(2) }] }])
        assert.match((await m.call(m.url(2), "kv/txn", request)).message!, /too many operations/);
    });
  });

test("a renewed peer certificate is used without a restart", async () => {
  await using m = new Machines("kvorum");
  const flags = { ...m.member(1, 1), ...m.tls("", 1, "server"), ...m.tls("peer-", 1, "peer") };
  m.start(flags);
  await m.untilHealthy(m.url(1));
  assert.equal(await m.peerName(1), "peer");
  m.renew(flags, 1, "renewed");
  await until(async () => (await m.peerName(1)) === "renewed", 500);
});
