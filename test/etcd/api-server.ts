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
import { until, workloadTimeoutMs } from "../support/until.ts";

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
const runMsMax = 900_000;

/** Command-line flags of the API server, without their dashes. */
type Flags = Readonly<Record<string, string>>;

/** What Kubernetes answers: an object, a list, or a Status with the reason of an error. */
export interface Answer {
  readonly code: number;
  readonly reason?: string;
  readonly message?: string;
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
  /** Whether writes, lists and watches return only the metadata of objects, which spares copying large ones. */
  isMetadataOnly = false;
  readonly #host: string;
  readonly #folder = new TemporaryFolder();
  readonly #args: readonly string[];
  #running: Running;
  #agent = new Agent();

  private constructor(host: string, stores: readonly string[], flags: Flags) {
    this.#host = host;
    const [key, tokens] = ["accounts.pem", "tokens.csv"].map((name) => join(this.#folder.path, name));
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    writeFileSync(key!, privateKey.export({ type: "pkcs1", format: "pem" }));
    writeFileSync(tokens!, `${token},admin,admin,system:masters\n`);
    const options = {
      "etcd-servers": stores.map((address) => `http://${address}`).join(","),
      "bind-address": host,
      "advertise-address": host,
      "secure-port": port,
      "cert-dir": this.#folder.path,
      "service-account-issuer": "https://kvorum.test",
      "service-account-key-file": key,
      "service-account-signing-key-file": key,
      "token-auth-file": tokens,
      "service-cluster-ip-range": "10.0.0.0/24",
      // With RBAC it would first create a hundred roles.
      "authorization-mode": "AlwaysAllow",
      // Most tests run no controllers, which would create service accounts and endpoints.
      "disable-admission-plugins": "ServiceAccount",
      "endpoint-reconciler-type": "none",
      ...flags,
    };
    this.#args = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
    this.#running = new Running(program!, this.#args, { runMsMax });
  }

  /** Resolves when the server is ready. `stores` are the etcd endpoints of the members of its store. */
  static async start(host: string, stores: readonly string[], flags: Flags = {}): Promise<ApiServer> {
    const server = new ApiServer(host, stores, flags);
    await server.#ready();
    return server;
  }

  /** Kills the server, starts it again with empty caches, and resolves when it is ready. */
  async restart(): Promise<void> {
    await this.#kill();
    this.#running = new Running(program!, this.#args, { runMsMax });
    await this.#ready();
  }

  /** Writes a kubeconfig file with which a program connects as an administrator, and returns its path. */
  writeKubeconfig(): string {
    const path = join(this.#folder.path, "kubeconfig.json");
    const cluster = { server: `https://${this.#host}:${port}`, "certificate-authority": this.#certificate };
    const config = {
      clusters: [{ name: "test", cluster }],
      users: [{ name: "admin", user: { token } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "admin" } }],
      "current-context": "test",
    };
    writeFileSync(path, JSON.stringify({ apiVersion: "v1", kind: "Config", ...config }));
    return path;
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
    await this.#kill();
    this.#folder[Symbol.dispose]();
  }

  get #certificate(): string {
    return join(this.#folder.path, "apiserver.crt");
  }

  async #ready(): Promise<void> {
    await until(
      async () => {
        const { exitCode, signalCode } = this.#running.process;
        if (exitCode !== null || signalCode !== null) throw new Error(this.log);
        try {
          this.#agent.destroy();
          this.#agent = new Agent({ ca: readFileSync(this.#certificate), keepAlive: true });
          return (await this.#send("GET", "/readyz")).resume().statusCode === 200;
        } catch {
          // The API server creates its certificate before it listens.
          return false;
        }
      },
      50,
      workloadTimeoutMs,
    );
  }

  async #kill(): Promise<void> {
    this.#running.process.kill("SIGKILL");
    await this.#running.ended;
    this.#agent.destroy();
  }

  async #send(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const list = method === "GET" && !path.includes("watch=1") ? "List" : "";
    const form = this.isMetadataOnly ? `;as=PartialObjectMetadata${list};g=meta.k8s.io;v=v1` : "";
    const accept = `application/json${form}`;
    const headers = { authorization: `Bearer ${token}`, "content-type": type, accept };
    const sent = request({ host: this.#host, port, method, path, headers, agent: this.#agent });
    sent.end(body === undefined ? "" : JSON.stringify(body));
    const [response] = await once(sent, "response");
    return response;
  }
}
