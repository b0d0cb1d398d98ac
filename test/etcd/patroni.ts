import { spawnSync } from "node:child_process";
import { chownSync, existsSync, mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Cluster } from "../support/cluster.ts";
import { Running } from "../support/command-line.ts";
import { endpoints } from "../support/etcd/members.ts";
import { requireProgram } from "../support/programs.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

const [patroni, pgCtl] = [requireProgram("patroni"), requireProgram("pg_ctl")];
/** Options for the tests that start Patroni. */
export const patroniAndPostgres: { readonly skip: string | false } = { skip: patroni.skip || pgCtl.skip };

const runMsMax = 300_000;
const roleMsMax = 60_000;
const password = "secret";
const [sqlPort, statePort] = [5432, 8008];

/**
 * PostgreSQL servers, each with a Patroni that finds the others through kvorum. Dispose of it to stop them
 * all.
 */
export class PostgresServers implements AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #folder = new TemporaryFolder();
  readonly #running = new Map<string, Running>();
  /** PostgreSQL does not run as root. */
  readonly #user: { readonly uid?: number; readonly gid?: number };

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#user = process.getuid?.() === 0 ? { uid: idOf("-u"), gid: idOf("-g") } : {};
    this.#give(this.#folder.path);
  }

  /** Starts a server, or starts it again with the data that it has. Names are as those of members: p11, p12. */
  start(name: string): void {
    const folder = join(this.#folder.path, name);
    mkdirSync(folder, { recursive: true });
    this.#give(folder);
    const file = join(folder, "patroni.json");
    // Any JSON is valid YAML.
    writeFileSync(file, JSON.stringify(this.#configuration(name, folder)));
    const running = new Running(patroni.path, [file], {
      ...this.#user,
      home: folder,
      directory: folder,
      runMsMax,
    });
    this.#running.set(name, running);
  }

  /** Kills Patroni and PostgreSQL at once, as in a machine failure, so that neither releases its lock. */
  async kill(name: string): Promise<void> {
    const running = this.#running.get(name);
    if (running === undefined) return;
    this.#running.delete(name);
    running.process.kill("SIGKILL");
    const file = join(this.#folder.path, name, "data", "postmaster.pid");
    if (existsSync(file)) {
      process.kill(Number(readFileSync(file, "utf8").split("\n")[0]), "SIGKILL");
      // By the next kill the pid may belong to another process.
      rmSync(file);
    }
    // PostgreSQL writes to the same pipe, so this waits for the end of all its processes.
    await running.ended;
  }

  /** Resolves when Patroni reports this role for its server and, for a primary, when it accepts writes. */
  async is(name: string, role: "primary" | "sync"): Promise<void> {
    const endMs = performance.now() + roleMsMax;
    while (!(await this.#isNow(name, role))) {
      const { exitCode } = this.#running.get(name)!.process;
      if (exitCode !== null) throw new Error(`Patroni has ended: ${this.log(name)}`);
      // The caller disposes of the servers then: a test that runs out of time would leave them behind.
      if (performance.now() > endMs) throw new Error(`${name} is not ${role}: ${this.log(name)}`);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }

  log(name: string): string {
    return this.#running.get(name)!.stderr;
  }

  /** The text that an SQL statement gives. */
  async query(name: string, sql: string): Promise<string> {
    const args = ["-h", this.#hostOf(name), "-p", `${sqlPort}`, "-U", "postgres", "-d", "postgres"];
    const psql = new Running(join(binaries(), "psql"), ["-XAtq", ...args, "-c", sql], {
      environment: { PGPASSWORD: password, PGCONNECT_TIMEOUT: "10" },
    });
    const { code, stdout, stderr } = await psql.ended;
    if (code !== 0) throw new Error(stderr);
    return stdout.trimEnd();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const name of [...this.#running.keys()]) await this.kill(name);
    this.#folder[Symbol.dispose]();
  }

  /**
   * Patroni calls a server primary as soon as it holds the lock. PostgreSQL's actual role is in the response.
   */
  async #isNow(name: string, role: "primary" | "sync"): Promise<boolean> {
    try {
      const response = await fetch(`http://${this.#hostOf(name)}:${statePort}/${role}`);
      const state = (await response.json()) as { readonly role?: string };
      return response.ok && (state.role === "replica") === (role === "sync");
    } catch {
      return false;
    }
  }

  #hostOf(name: string): string {
    return this.#cluster.hostOf(name);
  }

  #give(path: string): void {
    if (this.#user.uid !== undefined) chownSync(path, this.#user.uid, this.#user.gid!);
  }

  #configuration(name: string, folder: string): unknown {
    const [sql, state] = [`${this.#hostOf(name)}:${sqlPort}`, `${this.#hostOf(name)}:${statePort}`];
    const entry = "host all all 127.0.0.0/8 md5";
    return {
      scope: "shop",
      name,
      restapi: { listen: state, connect_address: state },
      etcd3: { hosts: endpoints(this.#cluster, "n1") },
      bootstrap: {
        // A write is answered when both servers have it, so a failover may lose none.
        dcs: { ttl: 20, loop_wait: 1, retry_timeout: 5, synchronous_mode: true },
        initdb: [{ encoding: "UTF8" }, { locale: "C" }, "no-sync"],
      },
      postgresql: {
        listen: sql,
        connect_address: sql,
        data_dir: join(folder, "data"),
        bin_dir: binaries(),
        pg_hba: [entry, entry.replace("all", "replication")],
        use_pg_rewind: true,
        authentication: {
          superuser: { username: "postgres", password },
          replication: { username: "replicator", password },
        },
        // No machine fails here, so nothing is lost that is not synced, and starts take a second instead of four.
        parameters: { unix_socket_directories: folder, shared_buffers: "16MB", fsync: "off" },
      },
    };
  }
}

/** The folder of PostgreSQL's programs; one that is found may be a link to it. */
function binaries(): string {
  return dirname(realpathSync(pgCtl.path));
}

/** The user that Debian's package makes. */
function idOf(option: "-u" | "-g"): number {
  return Number(spawnSync("id", [option, "postgres"], { encoding: "utf8" }).stdout);
}
