import { connect, type Socket } from "node:net";
import { memoryOf } from "../../bench/measure/memory.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { Cluster } from "../support/cluster.ts";
import type { Running } from "../support/command-line.ts";
import { containerHeapOptions } from "../support/container-heap.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { until, workloadTimeoutMs } from "../support/until.ts";
import { describe, type Step } from "./step.ts";

export interface ContainerOptions {
  /** The memory limit of each member. The clients connect to the first. */
  readonly limitsMiB: readonly number[];
  /** Whether the store is left as the setup leaves it, so that the budgets are at their highest. */
  readonly skipsFill?: boolean;
  readonly trace?: ((line: string) => void) | undefined;
}

/** A step that may be sent by several connections at once. */
export interface LoadStep extends Step {
  readonly clients?: number;
  /** Whether an error reply is a finding. */
  readonly mustSucceed?: boolean;
  /** Whether the connections stay open afterwards, and read no replies. */
  readonly staysOpen?: boolean;
  /** Whether the last of three or more members is frozen meanwhile, so that the others queue their messages. */
  readonly freezesMember?: boolean;
}

/** A step that several gRPC connections execute at once. They stay open afterwards. */
export interface GrpcStep {
  readonly name: string;
  readonly clients: number;
  readonly run: (client: GrpcClient) => Promise<unknown>;
}

/** Watches through the JSON gateway, each on a connection that stops reading once the watch is created. */
interface GatewayStep {
  readonly clients: number;
  readonly createRequest: (client: number, revision: number) => object;
}

export interface Load {
  /** Steps that create data. The rest of the store is then filled almost to `maxmemory`. */
  readonly setup?: readonly LoadStep[];
  readonly steps: Iterable<LoadStep | GrpcStep | GatewayStep>;
  /** Steps for the members that have replayed their logs. */
  readonly afterRestart?: readonly LoadStep[];
}

/**
 * Sends a load to real members that have a memory limit, then kills them and lets them replay their logs.
 * Returns a finding if a member exits, or if its peak resident memory exceeds its limit.
 */
export async function runInContainers(load: Load, options: ContainerOptions): Promise<string | undefined> {
  await using members = new LimitedMembers(options);
  try {
    await members.start();
    for (const step of load.setup ?? []) await members.execute(step);
    if (!options.skipsFill) await members.fill();
    for (const step of load.steps) {
      if ("createRequest" in step) await members.watch(step);
      else await ("run" in step ? members.call(step) : members.execute(step));
    }
    await members.restart();
    for (const step of load.afterRestart ?? []) await members.execute(step);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

const etcdPort = 2379;

/** A cluster whose members are killed above their memory limits, as the kernel would do in containers. */
class LimitedMembers {
  readonly #cluster: Cluster;
  readonly #ids: readonly string[];
  readonly #options: ContainerOptions;
  readonly #running = new Map<Running, number>();
  readonly #timer = setInterval(() => this.#measure(), 50);
  readonly #sockets: Socket[] = [];
  readonly #grpcClients: GrpcClient[] = [];
  #finding: string | undefined;

  constructor(options: ContainerOptions) {
    this.#options = options;
    this.#ids = options.limitsMiB.map((_, i) => `n${i + 1}`);
    this.#cluster = new Cluster(this.#ids);
  }

  async start(): Promise<void> {
    const cluster = this.#cluster;
    for (const [i, limitMiB] of this.#options.limitsMiB.entries()) {
      cluster.nodeOptions = containerHeapOptions(limitMiB);
      const flags = ["--cluster", cluster.list, "--container-memory", `${limitMiB}mb`];
      flags.push("--etcd-listen", `${cluster.hostOf(this.#ids[i]!)}:${etcdPort}`);
      this.#running.set(cluster.start(this.#ids[i]!, ...flags), limitMiB);
    }
    await this.#check("startup and replay");
  }

  async restart(): Promise<void> {
    this.#running.clear();
    for (const id of this.#ids) await this.#cluster.kill(id);
    await this.start();
  }

  /** Fills the store to a few MB below `maxmemory`, so that commands that add data are still admitted. */
  async fill(): Promise<void> {
    using client = await this.#cluster.client("n1");
    await client.call("SELECT", 9);
    for (let i = 0; typeof (await client.call("SETRANGE", i, 4_000_000, "x")) === "number"; i++);
    await client.call("DEL", 0, 1);
    await this.#check("filling the store");
  }

  async execute(step: LoadStep): Promise<void> {
    const commands = step.isMulti ? [["MULTI"], ...step.commands, ["EXEC"]] : step.commands;
    const encoded = new Map(
      [...new Set(commands)].map((words) => [
        words,
        encodeRequest(words.map((word) => Buffer.from(word, "latin1"))),
      ]),
    );
    const request = Buffer.concat(commands.map((words) => encoded.get(words)!));
    const frozen = step.freezesMember ? this.#ids.slice(2).at(-1) : undefined;
    if (frozen) this.#cluster.pause(frozen);
    const sending = Array.from({ length: step.clients ?? 1 }, () => this.#send(request, step.staysOpen));
    const [reply] = await Promise.all(sending);
    if (frozen) this.#cluster.resume(frozen);
    const input = `${describe(step).slice(0, 700)} => ${JSON.stringify(reply)}`;
    await this.#check(input);
    if (step.mustSucceed && !/^[:+$].*\r\n\+OK\r\n$/m.test(reply!)) throw new Error(`rejected: ${input}`);
  }

  async call({ name, clients, run }: GrpcStep): Promise<void> {
    const calls = Array.from({ length: clients }, async () => {
      const client = await GrpcClient.connect(etcdPort, this.#cluster.hostOf("n1"));
      this.#grpcClients.push(client);
      return run(client).then(() => "OK", String);
    });
    await this.#check(`${name} => ${[...new Set(await Promise.all(calls))]}`);
  }

  async watch({ clients, createRequest }: GatewayStep): Promise<void> {
    const host = this.#cluster.hostOf("n1");
    const status = await fetch(`http://${host}:${etcdPort}/v3/maintenance/status`, {
      method: "POST",
      body: "{}",
    });
    const revision = Number(((await status.json()) as { header: { revision: string } }).header.revision);
    const watches = Array.from({ length: clients }, async (_, i) => {
      const body = JSON.stringify({ create_request: createRequest(i, revision) });
      const socket = connect(etcdPort, host).on("error", () => {});
      this.#sockets.push(socket);
      socket.write(
        `POST /v3/watch HTTP/1.1\r\nHost: ${host}\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
      );
      await new Promise((resolve) => socket.once("readable", () => resolve(undefined)).on("close", resolve));
      const reply = socket.read()?.toString("latin1", 0, 1_000);
      if (reply?.startsWith("HTTP/1.1 200") === false) throw new Error(`no watch was created: ${reply}`);
    });
    await Promise.all(watches);
    await this.#check(`${clients} gateway watches like ${JSON.stringify(createRequest(0, revision))}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
    for (const socket of this.#sockets) socket.destroy();
    for (const client of this.#grpcClients) await client[Symbol.asyncDispose]();
    await this.#cluster[Symbol.asyncDispose]();
  }

  /** Resolves with the end of the replies. They are not decoded, because they can have gigabytes. */
  async #send(request: Buffer, staysOpen: boolean = false): Promise<string> {
    // Each connection stands for another host, since the scripts of one host are delayed after a few aborts.
    const localAddress = `127.0.1.${1 + (this.#sockets.length % 250)}`;
    const socket = connect({ ...this.#cluster.addressOf("n1"), localAddress }).on("error", () => {});
    this.#sockets.push(socket);
    let tail = "";
    await new Promise((resolve) => {
      socket.on("close", resolve);
      if (staysOpen) socket.pause().write(request, resolve);
      else {
        socket.on("data", (bytes: Buffer) => {
          tail = (tail + bytes.subarray(-200).toString("latin1")).slice(-200);
        });
        socket.write(request);
        socket.write(encodeRequest(["QUIT"]));
      }
    });
    return tail;
  }

  /** Waits until all members have applied the log. Throws if there is a finding. */
  async #check(input: string): Promise<void> {
    for (const id of this.#ids)
      await until(
        async () => {
          const reply = await this.#cluster.call(id, "DEL", "absent key").catch(String);
          return reply === 0 || this.#finding !== undefined;
        },
        5,
        workloadTimeoutMs,
      );
    const peaks = this.#measure();
    this.#options.trace?.(`peak ${peaks.join(", ")} MiB after ${input}`);
    if (this.#finding !== undefined) throw new Error(`${this.#finding}\n  input: ${input}`);
  }

  /** Returns the peak memory of each member in MiB. */
  #measure(): number[] {
    return [...this.#running].map(([{ process, stderr }, limitMiB]) => {
      let peakMiB = 0;
      try {
        peakMiB = Math.ceil(memoryOf(process.pid!).peakBytes / 2 ** 20);
      } catch {
        // Wait for the exit status and the last output, which tell the cause.
        const status = process.exitCode ?? process.signalCode;
        if (status !== null && process.stderr!.closed)
          this.#finding ??= `crash (${status}): ${/^.*(?:FATAL|Error).*$/m.exec(stderr)?.[0] ?? stderr.slice(-300)}`;
      }
      if (peakMiB > limitMiB) {
        this.#finding ??= `memory: ${peakMiB} MiB in a container of ${limitMiB} MiB`;
        process.kill("SIGKILL");
      }
      return peakMiB;
    });
  }
}
