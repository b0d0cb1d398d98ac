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
}

/**
 * Starts a single-member etcd on free ports. `urls` are additional client URLs to listen on. Dispose of it to
 * stop it.
 */
export async function startEtcd(urls: readonly string[] = [], ...options: string[]): Promise<RealEtcd> {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-etcd-"));
  const [port, peerPort] = [await freePort(), await freePort()];
  const [client, peer] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${peerPort}`];
  const child = spawn(
    etcd.path,
    [
      ...["--data-dir", folder, "--log-level", "error", "--name", "one", "--initial-cluster", `one=${peer}`],
      ...["--listen-client-urls", [client, ...urls].join(","), "--advertise-client-urls", client],
      ...["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer],
      ...options,
    ],
    { stdio: "ignore" },
  );
  const ended = once(child, "exit");
  const isHealthy = async (): Promise<boolean> => {
    const response = await fetch(`${client}/health`).catch(() => undefined);
    return response?.ok ?? false;
  };
  while (!(await isHealthy())) {
    if (child.exitCode !== null) throw new Error("etcd does not start");
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  return {
    port,
    process: child,
    async [Symbol.asyncDispose]() {
      child.kill("SIGKILL");
      await ended;
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
