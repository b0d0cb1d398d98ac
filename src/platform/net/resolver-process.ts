import type { ChildProcess } from "node:child_process";
import dns, { type LookupAddress, type LookupOptions } from "node:dns";
import { inProcessResolver, type LookupResult, lookupError, type Resolver } from "./resolver.ts";

/** The size of the helper's thread pool. libuv starts all threads at once, and gives getaddrinfo half of them. */
const threads = 64;

/**
 * The program of the helper. It reports that it is ready once its thread pool has run a task. It ends only with its
 * parent, which still needs names while it handles a signal, and by SIGKILL, since an exit would wait for getaddrinfo.
 */
const program = `process.title = "kvorum-resolver";
const end = () => process.kill(process.pid, "SIGKILL");
const send = (message) => process.send(message, (error) => error && end());
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => {});
process.on("disconnect", end).on("message", async ({ id, name, options }) => {
  try {
    send({ id, found: await require("node:dns/promises").lookup(name, options) });
  } catch (error) {
    send({ id, error: { ...error, message: error.message } });
  }
});
require("node:fs").access(process.execPath, () => send("ready"));`;

type Reply =
  | { readonly id: number; readonly found: LookupAddress | LookupAddress[] }
  | { readonly id: number; readonly error: { readonly message: string } };

interface Call {
  readonly name: string;
  readonly options: LookupOptions;
  resolve(result: LookupResult | Promise<LookupResult>): void;
}

/**
 * Calls getaddrinfo in a helper process, so that a slow call occupies no thread of this process and does not delay its
 * exit. A lookup starts the helper if none is running. The helper never keeps this process alive.
 */
export class ResolverProcess implements Resolver {
  readonly callsMax: number = threads / 2;
  readonly #calls: Map<number, Call> = new Map();
  #nextId = 0;
  #helper: ChildProcess | undefined;

  lookup(name: string, options: LookupOptions): Promise<LookupResult> {
    this.#helper ??= this.#start();
    const helper = this.#helper;
    if (helper === undefined) return inProcessResolver.lookup(name, options);
    const id = this.#nextId++;
    // A send fails only if the helper has ended, and `#ended` then settles the call.
    helper.send({ id, name, options: { order: dns.getDefaultResultOrder(), ...options } }, () => {});
    return new Promise((resolve) => this.#calls.set(id, { name, options, resolve }));
  }

  #start(): ChildProcess | undefined {
    const helper = spawnHelper();
    if (helper === undefined) return undefined;
    let isReady = false;
    // The init process of a container may not reap orphans, so this process outlives the helper if it can.
    const reap = (): void => {
      if (helper.kill("SIGKILL")) helper.ref();
    };
    process.once("beforeExit", reap);
    helper.on("message", (message: Reply | "ready") => {
      if (message === "ready") isReady = true;
      else this.#received(message);
    });
    helper.on("exit", () => {
      process.off("beforeExit", reap);
      this.#ended(isReady);
    });
    helper.unref();
    helper.channel?.unref();
    return helper;
  }

  #received(reply: Reply): void {
    this.#calls.get(reply.id)?.resolve(resultOf(reply));
    this.#calls.delete(reply.id);
  }

  /** Fails the calls of a helper that was killed. If it could not even start, this process makes them. */
  #ended(wasReady: boolean): void {
    this.#helper = undefined;
    for (const { name, options, resolve } of this.#calls.values())
      resolve(wasReady ? [lookupError(name, "EAI_AGAIN"), []] : inProcessResolver.lookup(name, options));
    this.#calls.clear();
  }
}

/** Returns undefined if a resource limit or the permission model of Node.js prevents a new process. */
function spawnHelper(): ChildProcess | undefined {
  // Loading the module on demand shortens the start of commands that resolve no name.
  const { spawn } = process.getBuiltinModule("node:child_process");
  try {
    const helper = spawn(process.execPath, ["-e", program], {
      // Preloaded modules and debugger options are meant for this process only.
      env: { ...process.env, NODE_OPTIONS: "", UV_THREADPOOL_SIZE: String(threads) },
      stdio: ["ignore", "ignore", "ignore", "ipc"],
      windowsHide: true,
    }).on("error", () => {});
    return helper.pid === undefined ? undefined : helper;
  } catch {
    return undefined;
  }
}

function resultOf(reply: Reply): LookupResult {
  if ("error" in reply) return [Object.assign(new Error(reply.error.message), reply.error), []];
  const { found } = reply;
  return Array.isArray(found) ? [null, found] : [null, found.address, found.family];
}
