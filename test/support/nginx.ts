import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { LoggedProcess } from "./managed-process.ts";
import { reservePort } from "./ports.ts";
import { type Program, requireProgram } from "./programs.ts";
import { TemporaryFolder } from "./temporary-folder.ts";

export const nginx: Program = requireProgram("nginx");

/** nginx with deploy/nginx.conf, in which only the addresses and the scheme are replaced. */
export class Nginx extends LoggedProcess {
  readonly url: string;
  readonly #folder: TemporaryFolder;

  private constructor(folder: TemporaryFolder, port: number) {
    super([nginx.path, "-p", folder.path, "-c", "nginx.conf", "-e", "stderr"]);
    this.#folder = folder;
    this.url = `http://127.0.0.1:${port}`;
  }

  /** `servers` are up to three addresses as HOST:PORT. `defaults` are directives that the file inherits. */
  static async start(
    scheme: "http" | "https",
    servers: readonly string[],
    defaults: string = "",
  ): Promise<Nginx> {
    const [folder, port] = [new TemporaryFolder(), await reservePort()];
    const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
      (name) => `${name}_temp_path ${name};`,
    );
    const shipped = readFileSync("deploy/nginx.conf", "utf8")
      .replace(/server 10\.0\.0\.(\d):8079(.*)/g, (_, number: string, rest: string) => {
        const server = servers[Number(number) - 1];
        return server === undefined ? "" : `server ${server}${rest}`;
      })
      .replace("listen 8080;", `listen 127.0.0.1:${port};`)
      .replaceAll(/\b8078\b/g, String(await reservePort()))
      .replace("http://kvorum", `${scheme}://kvorum`);
    writeFileSync(
      join(folder.path, "nginx.conf"),
      `daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
      http {
        access_log off; ${paths.join(" ")} ${defaults}
        ${shipped}
      }`,
    );
    const proxy = new Nginx(folder, port);
    await proxy.untilReady("nginx", async () => {
      const socket = connect(port, "127.0.0.1");
      await once(socket, "connect");
      socket.destroy();
    });
    return proxy;
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    this.#folder[Symbol.dispose]();
  }
}
