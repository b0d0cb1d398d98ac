import assert from "node:assert/strict";
import { readFileSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { formatAddress } from "../../../src/base/address.ts";
import type { Health } from "../../../src/base/health.ts";
import type { VersionHold } from "../../../src/cli/cluster/version-hold.ts";
import type { KvClient } from "../../../src/client/index.ts";
import type { ClusterStatus } from "../../../src/remote/cluster-status.ts";
import { type Ending, runKvorum } from "../../support/command-line.ts";
import { ShardedProcesses } from "../../support/sharded-processes.ts";
import { outputOf } from "../../support/sharded-tools.ts";
import { TemporaryFolder } from "../../support/temporary-folder.ts";
import type { Version } from "./versions.ts";

/** The output of `kvorum status --json`. */
export interface Status {
  readonly shards: readonly (Partial<ClusterStatus> & { readonly first: number; readonly last: number })[];
  readonly health: Health;
  readonly engineVersionHold?: VersionHold;
}

export const slowMachine = "n1";
export const smallMachine = "n2";

const slowDisk = pathToFileURL(join(import.meta.dirname, "slow-disk.js")).href;

/** Machines with TLS and 7-day certificates, and the commands with which an operator manages them. */
export class Deployment {
  readonly cluster: ShardedProcesses;
  /** What each machine was last started with. */
  readonly versions: Map<string, Version> = new Map();
  /** The `engine-version-max` of the machines that are started from now on. */
  hold: number | undefined;
  readonly #shards: number;
  /** The version of the operator's `kvorum` command. */
  readonly #tool: Version;
  readonly #certificates = new TemporaryFolder();

  constructor(shards: number, tool: Version) {
    this.#shards = shards;
    this.#tool = tool;
    this.cluster = new ShardedProcesses({
      shards,
      args: [
        ...["--tls-cluster", "yes", "--tls-ca-cert-file", this.#file("ca.crt")],
        ...["--tls-cert-file", this.#file("node.crt"), "--tls-key-file", this.#file("node.key")],
      ],
    });
  }

  /** Starts the three initial machines. `volume` is the data directory of `smallMachine`. */
  async found(version: Version, volume: string | undefined): Promise<void> {
    const { cluster } = this;
    const hosts = ["n1", "n2", "n3", "n4", "n5"].map((id) => cluster.addressOf(id).host).join(",");
    outputOf(await runKvorum(["cert", this.#certificates.path, "--days", "7", "--host", hosts], version));
    if (volume !== undefined) symlinkSync(volume, cluster.directoryOf(smallMachine));
    await Promise.all(cluster.founders.map((id) => this.start(id, version)));
    await cluster.untilServing(this.#shards);
  }

  connect({ KvClient }: Version): KvClient {
    const tls = { ca: readFileSync(this.#file("ca.crt")) };
    return new KvClient(this.#addresses, { tls, timeout: 120_000 });
  }

  async start(id: string, version: Version): Promise<void> {
    const environment = {
      ...(this.hold !== undefined && { KVORUM_ENGINE_VERSION_MAX: String(this.hold) }),
      ...(id === slowMachine && { NODE_OPTIONS: `--import=${slowDisk}` }),
    };
    this.versions.set(id, version);
    await this.cluster
      .startMachine(id, this.#shards, { program: version.program, environment })
      .sees(/serves on|runs the members/);
  }

  /** Follows "Rolling restarts" in docs/operations/cluster.md for one machine. */
  async restart(id: string, version: Version): Promise<void> {
    await this.untilChecked("availability");
    assert.equal((await this.cluster.stopMachine(id)).code, 0);
    await this.start(id, version);
  }

  /** Kills a machine and deletes its data. */
  async loseDisk(id: string): Promise<void> {
    await this.untilChecked("availability");
    await this.cluster.killMachine(id);
    rmSync(this.cluster.directoryOf(id), { recursive: true });
  }

  /** Follows "Remove or replace a machine" in docs/operations/shards.md. The machine may be down. */
  async drain(id: string, replacement: string, version: Version): Promise<void> {
    await this.start(replacement, version);
    outputOf(await this.run("shard", "rebalance", "--drain", id));
    if (this.cluster.machines.has(id)) assert.equal((await this.cluster.stopMachine(id)).code, 0);
  }

  untilChecked(scope: "availability" | "all"): Promise<void> {
    return this.cluster.until(async () => (await this.run("status", "--check", scope)).code === 0, 500);
  }

  async status(): Promise<Status> {
    return JSON.parse(outputOf(await this.run("status", "--json")));
  }

  /** Runs a `kvorum` command against the running machines, with TLS. */
  run(...args: string[]): Promise<Ending> {
    const connection = ["-c", this.#addresses.join(","), "--tls", "--tls-ca", this.#file("ca.crt")];
    return runKvorum([...args, ...connection], { program: this.#tool.program, runMsMax: 240_000 });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster[Symbol.asyncDispose]();
    this.#certificates[Symbol.dispose]();
  }

  get #addresses(): string[] {
    return [...this.cluster.machines.keys()].map((id) => formatAddress(this.cluster.addressOf(id)));
  }

  #file(name: string): string {
    return join(this.#certificates.path, name);
  }
}
