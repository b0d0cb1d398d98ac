import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Running } from "../support/command-line.ts";
import { findProgram, requireRight } from "../support/programs.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

const program = findProgram("kube-apiserver");
/** Debian has no such package, so the program may legitimately be missing. */
export const apiServer: { readonly skip: string | false } = requireRight(
  program !== undefined,
  "install kube-apiserver here",
  "kubernetes.test.ts sends its requests",
);

/** The flags that the Kubernetes guide recommends for the members of the store. */
export const memberFlags: readonly string[] = ["--etcd-database", "15"];

const port = 6443;
const token = "secret";
const runMsMax = 300_000;

/** What Kubernetes answers: an object, a list, or a Status with the reason of an error. */
export interface Answer {
  readonly code: number;
  readonly reason?: string;
  readonly metadata: {
    readonly name?: string;
    readonly resourceVersion?: string;
    readonly continue?: string;
    readonly remainingItemCount?: number;
  };
  readonly data?: Readonly<Record<string, string>>;
  readonly items?: readonly Answer[];
}

export interface WatchEvent {
  readonly type: string;
  readonly object: Answer;
}

/**
 * Kubernetes' real API server, which keeps its objects in a store that speaks etcd's API. Dispose of it to
 * stop it.
 */
export class ApiServer implements AsyncDisposable {
  readonly #host: string;
  readonly #folder = new TemporaryFolder();
  readonly #running: Running;
  #agent = new Agent();

  private constructor(host: string, stores: readonly string[]) {
    this.#host = host;
    const [key, tokens] = ["accounts.pem", "tokens.csv"].map((name) => join(this.#folder.path, name));
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    writeFileSync(key!, privateKey.export({ type: "pkcs1", format: "pem" }));
    writeFileSync(tokens!, `${token},admin,admin,system:masters\n`);
    const options = {
      "etcd-servers": stores.map((address) => `http://${address}`).join(","),
      "etcd-compaction-interval": "1s",
      "event-ttl": "3s",
      "bind-address": host,
      "advertise-address": host,
      "secure-port": port,
      "cert-dir": this.#folder.path,
      "service-account-issuer": "https://kvorum.test",
      "service-account-key-file": key,
      "service-account-signing-key-file": key,
      "token-auth-file": tokens,
      "service-cluster-ip-range": "10.0.0.0/24",
      // Else it would first make a hundred roles.
      "authorization-mode": "AlwaysAllow",
      // No controllers run here, which would make accounts and endpoints.
      "disable-admission-plugins": "ServiceAccount",
      "endpoint-reconciler-type": "none",
    };
    const args = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
    this.#running = new Running(program!, args, { runMsMax });
  }

  /** Resolves when the server is ready. `stores`: where members of its store serve etcd's API. */
  static async start(host: string, stores: readonly string[]): Promise<ApiServer> {
    const server = new ApiServer(host, stores);
    for (;;) {
      if (server.#running.process.exitCode !== null) throw new Error(server.log);
      try {
        server.#agent = new Agent({ ca: readFileSync(join(server.#folder.path, "apiserver.crt")) });
        if ((await server.#send("GET", "/readyz")).statusCode === 200) return server;
      } catch {
        // The API server makes its certificate before it listens.
      }
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }

  get log(): string {
    return this.#running.stderr;
  }

  async call(
    method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE",
    path: string,
    body?: object,
  ): Promise<Answer> {
    const response = await this.#send(method, path, body);
    let text = "";
    for await (const part of response.setEncoding("utf8")) text += part;
    return { ...JSON.parse(text), code: response.statusCode };
  }

  /** The endless stream of changes that a watch reports. */
  async *watch(path: string): AsyncGenerator<WatchEvent, void> {
    const response = await this.#send("GET", path);
    try {
      for await (const line of createInterface({ input: response })) yield JSON.parse(line);
    } finally {
      response.destroy();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#running.process.kill("SIGKILL");
    await this.#running.ended;
    this.#agent.destroy();
    this.#folder[Symbol.dispose]();
  }

  async #send(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const headers = { authorization: `Bearer ${token}`, "content-type": type };
    const sent = request({ host: this.#host, port, method, path, headers, agent: this.#agent });
    sent.end(body === undefined ? "" : JSON.stringify(body));
    const [response] = await once(sent, "response");
    return response;
  }
}
