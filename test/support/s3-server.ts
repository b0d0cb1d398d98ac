import { spawnSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { Running } from "./command-line.ts";
import { requireRight } from "./programs.ts";
import { freePort } from "./redis-server.ts";
import { TemporaryFolder } from "./temporary-folder.ts";

// Debian 12 and 13 have older ones, which do not serve S3.
const isThere = spawnSync("rclone", ["serve", "s3", "--help"]).status === 0;
/** A machine may lack the program without anybody's fault. */
export const s3Server: { readonly skip: string | false } = requireRight(
  isThere,
  "install rclone 1.65 or later here",
  "signature.test.ts compares signatures with AWS' own",
);

const [keyId, secret] = ["kvorum", "a secret/with+signs="];

/** rclone's S3 server, which compares every signature. Its buckets are the folders in `path`. Dispose of it to end it. */
export class S3Server implements AsyncDisposable {
  readonly #endpoint: string;
  readonly #folder: TemporaryFolder;
  readonly #running: Running;

  private constructor(endpoint: string, folder: TemporaryFolder, running: Running) {
    this.#endpoint = endpoint;
    this.#folder = folder;
    this.#running = running;
  }

  static async start(...buckets: readonly string[]): Promise<S3Server> {
    const folder = new TemporaryFolder();
    for (const name of buckets) mkdirSync(join(folder.path, name));
    const address = `127.0.0.1:${await freePort()}`;
    const args = ["serve", "s3", "--addr", address, "--auth-key", `${keyId},${secret}`, folder.path];
    // Without a cache of folders, rclone sees a bucket that a test creates later.
    const running = new Running("rclone", [...args, "--dir-cache-time", "0s"], {});
    await running.sees(/Starting s3 server on/, "stderr");
    return new S3Server(`http://${address}`, folder, running);
  }

  get path(): string {
    return this.#folder.path;
  }

  /** The variables by which a user tells his programs of this server. */
  get environment(): Readonly<Record<string, string>> {
    return { AWS_ACCESS_KEY_ID: keyId, AWS_SECRET_ACCESS_KEY: secret, AWS_ENDPOINT_URL: this.#endpoint };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#running.process.kill("SIGKILL");
    await this.#running.ended;
    this.#folder[Symbol.dispose]();
  }
}
