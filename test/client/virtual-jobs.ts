import assert from "node:assert/strict";
import { anyCommand } from "../../src/client/api/call.ts";
import { ClientCore } from "../../src/client/api/core.ts";
import { JobStream } from "../../src/client/api/job-stream.ts";
import * as scripts from "../../src/client/coordination/group-scripts.ts";
import { type Coordinator, withPrefix } from "../../src/client/coordination/keys.ts";
import { KvClientError } from "../../src/client/errors.ts";
import { claimJobs } from "../../src/client/jobs/claim-script.ts";
import { type JobHandler, Worker, type WorkerOptions } from "../../src/client/jobs/worker.ts";
import { settingsOf } from "../../src/client/options/options.ts";
import { sleep } from "../../src/platform/clock.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import { MemoryReplica } from "../../src/replica/memory.ts";
import type { Server } from "../../src/server/server.ts";
import type { ServerSettings } from "../../src/settings/settings.ts";
import { newestClient } from "../support/engine/harness.ts";
import { makeServer } from "../support/server/make-server.ts";
import { MemoryNet } from "../support/server/memory-net.ts";
import { VirtualTime } from "../support/virtual-time.ts";

/** Replaces one request of a consumer. `send` executes the request. */
export type Fault = (send: () => Promise<unknown>) => Promise<unknown>;

export function failWith(...args: ConstructorParameters<typeof KvClientError>): Fault {
  return () => Promise.reject(new KvClientError(...args));
}

export interface WorkerState {
  /** "running", "stopped", or the code of the error with which the worker has ended. */
  state: string;
  stop(): void;
}

/** A server and a client on virtual time, with the stream "jobs" and its consumer group "g". */
export class VirtualJobs implements AsyncDisposable {
  readonly #time = new VirtualTime();
  readonly #net = new MemoryNet(this.#time);
  readonly #server: Server;
  readonly core: ClientCore;
  readonly jobs: JobStream<unknown>;
  /** The client for consumers. It records `requests` and applies `faults`. */
  readonly coordinator: Coordinator;
  /** The name of each script or command, and its `nowMs`. */
  readonly requests: [name: string, atMs: number][] = [];
  /** The faults of the next requests, by name. */
  readonly faults: Record<string, Fault[]> = {};
  /** The calls of handlers as "PAYLOAD#ATTEMPT at MS". */
  readonly attempts: string[] = [];
  /** The errors that `onError` has received. */
  readonly errors: unknown[] = [];

  private constructor(changes: Partial<ServerSettings>) {
    const [clock, net] = [this.#time, this.#net];
    this.#server = makeServer(
      { replica: new MemoryReplica(newestClient().engine, clock), clock, net },
      changes,
    );
    const settings = settingsOf("127.0.0.1:6379", { lazyConnect: true });
    const core = new ClientCore(settings, { dialer: net, clock }, () => 0.5);
    this.core = core;
    this.jobs = new JobStream(core, "jobs");
    this.coordinator = {
      ...withPrefix(core, ""),
      run: (command, options) => this.#request(nameOf(command.words), () => core.run(command, options)),
      runAll: (commands, options) => this.#request("EXEC", () => core.runAll(commands, options)),
      acquire: (options) => this.#request("XREADGROUP", () => core.acquire(options)),
    };
  }

  static start(...payloads: readonly unknown[]): Promise<VirtualJobs> {
    return VirtualJobs.startWith({}, ...payloads);
  }

  static async startWith(
    changes: Partial<ServerSettings>,
    ...payloads: readonly unknown[]
  ): Promise<VirtualJobs> {
    const run = new VirtualJobs(changes);
    await run.#server.listen("127.0.0.1", 6379);
    for (const payload of payloads) await run.jobs.add(payload);
    return run;
  }

  /** The time, rounded down to 50 ms to hide the duration of requests. */
  get nowMs(): number {
    return Math.floor(this.#time.monotonicMs() / 50) * 50;
  }

  pass(ms: number): Promise<void> {
    return sleep(this.#time, ms);
  }

  call(line: string): Promise<Reply> {
    return this.core.run(anyCommand(line.split(" "), "text"), undefined);
  }

  timesOf(request: string): number[] {
    return this.requests.filter(([name]) => name === request).map(([, atMs]) => atMs);
  }

  /** Resolves with the owner of each pending entry. A generated name is shown as "consumer". */
  async owners(): Promise<string[]> {
    const pending = (await this.call("XPENDING jobs g - + 100")) as string[][];
    return pending.map(([, owner]) => owner!.replace(/^localhost\/.+\/[\da-f]{16}$/, "consumer"));
  }

  async deadLetters(): Promise<string[]> {
    const letters = await this.jobs.deadLetters.range().toArray();
    return letters.map(({ fields }) => `${fields.payload}#${fields.attempts} ${fields.error}`);
  }

  startWorker(
    handler: JobHandler<unknown> = () => {},
    options: WorkerOptions = {},
    key = "jobs",
    group = "g",
  ): WorkerState {
    const stop = new AbortController();
    const worker = { state: "running", stop: () => stop.abort() };
    const record: JobHandler<unknown> = (job) => {
      this.attempts.push(`${job.payload}#${job.attempt} at ${this.nowMs}`);
      return handler(job);
    };
    const defaults = { signal: stop.signal, onError: (error: unknown) => this.errors.push(error) };
    void new Worker(this.coordinator, key, group, record, { ...defaults, ...options })
      .run()
      .then(
        () => "stopped",
        (error: KvClientError) => error.code,
      )
      .then((state) => Object.assign(worker, { state }));
    return worker;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    using _ = this.#time;
    this.core.destroy("the test has ended");
    // The client keeps the process alive until its next check for timeouts.
    await this.pass(50);
    await this.#server.close();
    assert.deepEqual(Object.values(this.faults).flat(), [], "a fault was not applied");
  }

  #request<T>(name: string, send: () => Promise<T>): Promise<T> {
    this.requests.push([name, this.nowMs]);
    return (this.faults[name]?.shift()?.(send) as Promise<T>) ?? send();
  }
}

function nameOf([command, script]: readonly unknown[]): string {
  const found = Object.entries({ ...scripts, claimJobs }).find(
    ([, one]) => typeof one !== "string" && [one.source, one.sha1].includes(script as string),
  );
  return found?.[0] ?? String(command);
}
