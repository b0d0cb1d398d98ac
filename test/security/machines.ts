import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ConnectionOptions } from "node:tls";
import { type Ending, type Running, runKvorum, startKvorum } from "../support/command-line.ts";
import { reserveSubnet } from "../support/subnet.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { testSize } from "../support/test-size.ts";
import { until } from "../support/until.ts";
import {
  type Attempt,
  answersPeer,
  converse,
  homeProbes,
  http,
  open,
  ports,
  searchProbes,
  secretValue,
  shardProbes,
} from "./ports.ts";

const clusterSecret = "the secret of the members";

export interface Configuration {
  readonly user?: string;
  readonly args?: readonly string[];
  /** Further arguments for node 1. */
  readonly firstArgs?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly files?: Readonly<Record<string, string>>;
}

/** Numbered nodes with all ports open and one configuration. The valid password is "current". */
export class Machines {
  readonly #configuration: Configuration;
  readonly #folder = new TemporaryFolder();
  readonly #net = reserveSubnet();
  readonly #running = new Map<number, Running>();
  #tls: ConnectionOptions | undefined;

  constructor(configuration: Configuration = {}) {
    this.#configuration = configuration;
    for (const [name, text] of Object.entries(configuration.files ?? {}))
      writeFileSync(join(this.#folder.path, name), text);
  }

  /** Creates certificates in the folder "tls". From now on, clients present one that names the user. */
  async useTls(): Promise<void> {
    const hosts = [1, 2, 3].map((n) => this.attempt(n).host).join();
    await this.run("cert", "tls", "--user", this.attempt(1).user, "--host", hosts);
    const read = (name: string): Buffer => readFileSync(join(this.#folder.path, "tls", name));
    this.#tls = { ca: read("ca.crt"), cert: read("client.crt"), key: read("client.key") };
  }

  concatenate(target: string, ...sources: string[]): void {
    const { path } = this.#folder;
    writeFileSync(join(path, target), Buffer.concat(sources.map((name) => readFileSync(join(path, name)))));
  }

  address(n: number, port: number = ports.client): string {
    return `${this.#net}.${n}:${port}`;
  }

  attempt(n: number, password?: string, shard: number = 0): Attempt {
    const { user = "default" } = this.#configuration;
    return {
      host: `${this.#net}.${n}`,
      socketPath: join(this.#folder.path, `${n}.sock`),
      user,
      password,
      shard,
      tls: this.#tls,
    };
  }

  async start(n: number, ...more: string[]): Promise<void> {
    const { args = [], firstArgs = [], environment = {} } = this.#configuration;
    const running = startKvorum(
      [
        ...["start", "--id", `n${n}`, "--data", `n${n}`, "--listen", this.address(n), "--etcd-database", "1"],
        ...(["etcd", "http", "sentinel", "rest"] as const).flatMap((name) => [
          `--${name}-listen`,
          this.address(n, ports[name]),
        ]),
        ...["--listen-metrics-urls", `http://${this.address(n, ports.metrics)}`],
        ...["--unixsocket", this.attempt(n).socketPath, ...args, ...more],
        ...(n === 1 ? firstArgs : []),
      ],
      {
        environment: { ...environment, KVORUM_CLUSTER_SECRET: clusterSecret },
        directory: this.#folder.path,
        runMsMax: 0,
      },
    );
    this.#running.set(n, running);
    await running.sees(/serves on|runs the members/);
  }

  async logs(n: number, pattern: RegExp): Promise<void> {
    await this.#running.get(n)!.sees(pattern, "stderr");
  }

  /** Starts a node, and asserts that it serves no data without the current password at any moment of its start. */
  async startUnderProbes(n: number, ...more: string[]): Promise<void> {
    const started = this.start(n, ...more);
    const attempt = this.attempt(n);
    const early = [open(attempt, ports.client).on("error", () => {})];
    await until(async () => {
      if (early.at(-1)!.destroyed) early.push(open(attempt, ports.client).on("error", () => {}));
      const reply = await this.send(n, undefined, "READONLY", "GET b", "FT.SEARCH i *", "SET b overwritten");
      assert.ok(!reply.includes(secretValue), "a starting node has served data");
      assert.ok(!(await shardProbes.rest!(attempt)), "a starting node has served data over HTTP");
      return reply.includes("NOAUTH");
    }, 10);
    await started;
    await this.untilServing(n);
    const socket = early.at(-1)!;
    if (!socket.destroyed) assert.doesNotMatch(await converse(socket, attempt, ["GET b"]), /^\$/);
  }

  untilServing(n: number): Promise<void> {
    return until(async () => {
      const reply = await this.send(n, "current", "GET b");
      assert.doesNotMatch(reply, /overwritten/);
      return reply.includes(secretValue);
    }, 20);
  }

  stop(n: number, signal: NodeJS.Signals = "SIGKILL"): Promise<Ending> {
    const running = this.#running.get(n)!;
    this.#running.delete(n);
    running.process.kill(signal);
    return running.ended;
  }

  send(n: number, password: string | undefined, ...lines: string[]): Promise<string> {
    const attempt = this.attempt(n, password);
    return converse(open(attempt, ports.client), attempt, lines);
  }

  /** Runs `kvorum`, which must succeed. */
  async run(...args: string[]): Promise<void> {
    const { code, stderr } = await runKvorum(args, { directory: this.#folder.path });
    assert.equal(code, 0, stderr);
  }

  /** Runs `kvorum` as a client of a node. */
  runAt(n: number, ...args: string[]): Promise<Ending> {
    const tls = this.#tls
      ? ["--tls", "--tls-ca", "tls/ca.crt", "--tls-cert", "tls/client.crt", "--tls-key", "tls/client.key"]
      : [];
    return runKvorum([...args, "-c", this.address(n), "--user", this.attempt(n).user, ...tls], {
      directory: this.#folder.path,
      environment: { KVORUM_PASSWORD: "current" },
    });
  }

  /** Asserts that the search commands work with the current password, and only with it. */
  async assertSearchProtected(when: string, n: number): Promise<void> {
    for (const [name, probe] of Object.entries(searchProbes))
      for (const password of [undefined, "current"])
        assert.equal(await probe(this.attempt(n, password)), password !== undefined, `${when}: ${name}`);
  }

  /** Asserts that every port of a member serves data with the current password, and only with it. */
  async assertProtected(when: string, n: number, shard: number = 0): Promise<void> {
    for (const [port, probe] of Object.entries(shard === 0 ? homeProbes : shardProbes)) {
      for (const password of [undefined, "revoked", "current"]) {
        // A wrong password costs a slow hash, so most ports get one only in the long run.
        if (
          password === "revoked" &&
          testSize(0, 1) === 0 &&
          !["redis", "dashboard", "rest", "etcd gateway"].includes(port)
        )
          continue;
        const isServed = await probe(this.attempt(n, password, shard));
        assert.equal(isServed, password === "current", `${when}: ${port} with the password ${password}`);
      }
    }
    const plain = { ...this.attempt(n, "current", shard), tls: undefined };
    for (const secret of ["", "current", clusterSecret])
      assert.equal(
        await answersPeer(plain, secret),
        secret === clusterSecret,
        `${when}: the peer port with the secret "${secret}"`,
      );
    assert.match(
      await http(plain, ports.metrics, "/api/commands", { commands: [["GET", "b"]] }),
      /^only GET/,
    );
    const names = (await http(plain, ports.metrics, "/metrics")).match(/(?<=^# HELP )\w+/gm)!;
    assert.deepEqual(
      [names.includes("etcd_server_has_leader"), new Set(names).size],
      [shard === 0, names.length],
    );
    const anonymous = await http({ ...plain, password: undefined }, ports.metrics, "/metrics");
    assert.equal(anonymous.includes("# HELP"), plain.user === "root", `${when}: the metrics port`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.keys()].map((n) => this.stop(n, "SIGTERM")));
    this.#folder[Symbol.dispose]();
  }
}
