import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LoggedProcess } from "../managed-process.ts";
import { reservePort } from "../ports.ts";
import { requireProgram } from "../programs.ts";

/** Options for the tests that start a real etcd. */
export const etcd: { readonly path: string; readonly skip: string | false } = requireProgram("etcd");

export interface RealEtcd extends AsyncDisposable {
  readonly port: number;
  readonly dataDirectory: string;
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
  const [port, peerPort] = [await reservePort(), await reservePort()];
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
    dataDirectory: folder,
    get process() {
      return running.process;
    },
    async restart() {
      await running.stop();
      running = await run(flags, client);
    },
    async [Symbol.asyncDispose]() {
      await running.kill();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

/** Starts the process, and waits until it is healthy at the URL `client`. */
async function run(flags: readonly string[], client: string): Promise<LoggedProcess> {
  const server = new LoggedProcess([etcd.path, ...flags]);
  await server.untilReady("etcd", async () => assert.equal((await fetch(`${client}/health`)).status, 200));
  return server;
}
