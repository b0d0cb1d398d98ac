import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LoggedProcess } from "./managed-process.ts";
import { reservePort } from "./ports.ts";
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

const valkey9Path = process.env.KVORUM_TESTS_VALKEY_9 ?? "";
/** Options for the tests that compare with Valkey 9. */
export const valkey9: Program = {
  path: valkey9Path,
  ...requireRight(
    existsSync(valkey9Path),
    "compare with Valkey 9 unless KVORUM_TESTS_VALKEY_9 is the path of its valkey-server",
    "unit tests cover these commands",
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
  const port = await reservePort();
  // Use a temporary directory, so that a test that runs SAVE leaves no file in the source tree.
  const folder = mkdtempSync(join(tmpdir(), "kvorum-redis-"));
  const command = [program, ...inMemory, "--dir", folder, "--port", String(port), ...options];
  const server = new LoggedProcess(command);
  server.process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
  await server.untilReady(program, async () =>
    assert.match(server.recentOutput(), /Ready to accept connections/),
  );
  return { port, process: server.process, [Symbol.asyncDispose]: () => server.kill() };
}

const inMemory = ["--bind", "127.0.0.1", "--save", "", "--appendonly", "no"];
