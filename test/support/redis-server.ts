import type { ChildProcess } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import net from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ManagedProcess } from "./managed-process.ts";
import { type Program, requireProgram, requireRight } from "./programs.ts";

/** Options for the tests that start a real Redis. */
export const redis: { readonly path: string; readonly skip: string | false } = requireProgram("redis-server");

const redis8Path = process.env.KVORUM_TESTS_REDIS_8 ?? "";
/** Options for the tests that compare with Redis 8.8. Debian has no such package, so it may be missing. */
export const redis8: Program = {
  path: redis8Path,
  ...requireRight(
    existsSync(redis8Path),
    "compare with Redis 8.8 unless KVORUM_TESTS_REDIS_8 is the path of its redis-server",
    "the commands also have unit tests",
  ),
};

export interface RedisServer extends AsyncDisposable {
  readonly port: number;
  readonly process: ChildProcess;
}

/** Starts a Redis without persistence on a free port. Dispose of it to stop it. */
export function startRedis(...options: readonly string[]): Promise<RedisServer> {
  return startRedisFrom(redis.path, ...options);
}

/** Like `startRedis`, with Redis 8.8. */
export function startRedis8(...options: readonly string[]): Promise<RedisServer> {
  return startRedisFrom(redis8.path, ...options);
}

/** Like `startRedis`, with the given executable, such as another Redis release. */
export async function startRedisFrom(program: string, ...options: readonly string[]): Promise<RedisServer> {
  // Another program may take the free port before Redis does.
  for (let attempt = 0; attempt < 10; attempt++) {
    const port = await freePort();
    // Use a temporary directory, so that a test that runs SAVE leaves no file in the source tree.
    const folder = mkdtempSync(join(tmpdir(), "kvorum-redis-"));
    const server = new ManagedProcess(
      [program, ...inMemory, "--dir", folder, "--port", String(port), ...options],
      {
        stdio: ["ignore", "pipe", "ignore"],
      },
    );
    const child = server.process;
    child.once("exit", () => rmSync(folder, { recursive: true, force: true }));
    if (await isReady(child)) return { port, process: child, [Symbol.asyncDispose]: () => server.kill() };
  }
  throw new Error("redis-server does not start");
}

const inMemory = ["--bind", "127.0.0.1", "--save", "", "--appendonly", "no"];

function isReady(child: ChildProcess): Promise<boolean> {
  return new Promise((resolve) => {
    let output = "";
    child.stdout!.on("data", (chunk: Buffer) => {
      output = `${output}${chunk}`.slice(-4096);
      if (output.includes("Ready to accept connections")) resolve(true);
    });
    child.once("exit", () => resolve(false));
  });
}

/**
 * Returns the first of `count` consecutive free ports. The ports 10,000 higher, which cluster members use for
 * their peers, are free too. All are below Linux's ephemeral port range, so they stay free while a server is
 * down.
 */
export async function freePort(count = 1): Promise<number> {
  for (;;) {
    const first = 10_000 + Math.floor(Math.random() * 12_000);
    const ports = Array.from({ length: count }, (_, i) => [first + i, first + i + 10_000]).flat();
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return first;
  }
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = net.createServer().once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
