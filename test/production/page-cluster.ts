import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Ending, type Running, runKvorum, startKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

export const page: string = readFileSync(
  join(import.meta.dirname, "../../../docs/operations/production.md"),
  "utf8",
);
export const password = "production-test";

export const configuration: string = /```yaml\n(.*?)```/s.exec(page)![1]!;

/** The cluster of the production page, with its addresses mapped to loopback ports and its paths to a temporary folder. */
export class PageCluster {
  readonly folder: TemporaryFolder = new TemporaryFolder();
  readonly members: Map<number, Running> = new Map();
  #firstPort = 0;

  async start(yaml: string): Promise<void> {
    this.#firstPort = await reservePort(15);
    await this.succeed(`${this.local(/kvorum (cert .*)/.exec(page)![1]!)},localhost`.split(" "));
    // Loopback needs no authentication, so validate the original addresses too. This opens no port.
    await this.succeed(["config", "check", "--config", this.#write("original", yaml)]);
    for (const n of [1, 2, 3]) this.startMember(n, yaml);
    await Promise.all([...this.members.values()].map((member) => member.sees(/serves on/)));
    await this.untilStatus(/```text\n *(.*)/.exec(page)![1]!);
    assert.equal(await this.call("set", "greeting", "hello"), "OK\n");
    const anonymous = await runKvorum(["get", "greeting", "-c", this.local("10.0.0.2:6379")]);
    assert.match(anonymous.stderr, /NOAUTH|password/);
  }

  startMember(n: number, yaml: string): void {
    const own = yaml.replace("id: n1", `id: n${n}`).replaceAll("listen: 10.0.0.1", `listen: 10.0.0.${n}`);
    const environment = { KVORUM_REQUIREPASS: password };
    const options = { directory: this.folder.path, environment, runMsMax: 600_000 };
    this.members.set(n, startKvorum(["start", "--config", this.#write(`n${n}`, this.local(own))], options));
  }

  local(text: string): string {
    const offsets: Record<string, number> = { 6379: 0, 2379: 5, 8079: 10, 16379: 10_000 };
    return text.replace(/10\.0\.0\.(\d)(?::(\d+))?/g, (_, n, port) =>
      port === undefined ? "127.0.0.1" : `127.0.0.1:${this.#firstPort + Number(n) + offsets[port]!}`,
    );
  }

  async succeed(args: readonly string[]): Promise<Ending> {
    const environment = { KVORUM_REQUIREPASS: password, KVORUM_PASSWORD: password };
    const ending = await runKvorum(args, { directory: this.folder.path, environment });
    assert.equal(ending.code, 0, ending.stdout + ending.stderr);
    return ending;
  }

  async call(...args: string[]): Promise<string> {
    const connection = this.local(/kvorum status --check (-c .*)/.exec(page)![1]!).split(" ");
    return (await this.succeed([...args, ...connection])).stdout;
  }

  untilStatus(text: string): Promise<void> {
    return until(async () => (await this.call("status")).includes(text), 200);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.members.values()].map((member) => member.kill()));
    this.folder[Symbol.dispose]();
  }

  #write(name: string, yaml: string): string {
    const path = join(this.folder.path, `${name}.yaml`);
    writeFileSync(path, yaml.replaceAll("/etc/kvorum/", "").replace("/var/backups/kvorum", "backups"));
    return path;
  }
}
