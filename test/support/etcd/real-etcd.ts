import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { requireProgram } from "../programs.ts";
import { freePort } from "../redis-server.ts";

/** Options for the tests that start a real etcd. */
export const etcd: { readonly path: string; readonly skip: string | false } = requireProgram("etcd");

export interface RealEtcd extends AsyncDisposable {
  readonly port: number;
  readonly process: ChildProcess;
  /** Stops the process, and starts it again with the same data and ports. */
  restart(): Promise<void>;
}

/**
 * Starts a single-member etcd on free ports. `urls` are additional client URLs to listen on. Dispose of it to
 * stop it.
 */
export async function startEtcd(urls: readonly string[] = [], ...options: string[]): Promise<RealEtcd> {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-etcd-"));
  const [port, peerPort] = [await freePort(), await freePort()];
  const [client, peer] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${peerPort}`];
  const flags = [
    ...["--data-dir", folder, "--log-level", "error", "--name", "one", "--initial-cluster", `one=${peer}`],
    ...["--listen-client-urls", [client, ...urls].join(","), "--advertise-client-urls", client],
    ...["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer],
    ...options,
  ];
  let running = await run(flags, client);
  return {
    port,
    get process() {
      return running.child;
    },
    async restart() {
      running.child.kill("SIGTERM");
      await running.ended;
      running = await run(flags, client);
    },
    async [Symbol.asyncDispose]() {
      running.child.kill("SIGKILL");
      await running.ended;
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

/** Starts the process, and waits until it is healthy at the URL `client`. */
async function run(flags: readonly string[], client: string) {
  const child = spawn(etcd.path, flags, { stdio: "ignore" });
  const ended = once(child, "exit");
  const isHealthy = async (): Promise<boolean> => {
    const response = await fetch(`${client}/health`).catch(() => undefined);
    return response?.ok ?? false;
  };
  while (!(await isHealthy())) {
    if (child.exitCode !== null) throw new Error("etcd does not start");
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  return { child, ended };
}
