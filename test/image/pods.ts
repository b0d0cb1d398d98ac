import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { chmodSync, chownSync, mkdirSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Running } from "../support/command-line.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { enter, type Image, nodePrefix } from "./image.ts";

export interface PodSpec {
  readonly host: string;
  /** UID:GID */
  readonly user: string;
  readonly environment: Readonly<Record<string, string>>;
  /** The only writable paths. */
  readonly volumes: readonly string[];
  /** The memory limit that the cgroup reports. It is not enforced. */
  readonly memoryBytes?: number;
}

/** Whether this machine can create the pods' network, and lets their user run Node.js and reach the image's files. */
export function canRunPods(): boolean {
  const network = 'ip link add hub type bridge && ip link add eth0 type veth peer name pod && exec "$@"';
  const { status } = spawnSync("unshare", [
    ...["--net", "sh", "-c", network, "sh", "unshare", "--setuid=1000", "--setgid=1000"],
    ...[
      "bwrap",
      "--unshare-pid",
      "--unshare-cgroup",
      "--ro-bind",
      "/",
      "/",
      "--proc",
      "/proc",
      "--dev",
      "/dev",
    ],
    ...["--chdir", tmpdir(), join(nodePrefix, "bin/node"), "--version"],
  ]);
  return status === 0;
}

/** Runs an image in containers with a read-only root and no capabilities, on a network that has no route to the host. */
export class Pods implements AsyncDisposable {
  readonly #folder = new TemporaryFolder();
  readonly #image: Image;
  /** For each pod, the arguments of nsenter that start a container in it. */
  readonly #entries: string[][] = [];
  /** The first process holds the network namespace with the bridge. */
  readonly #running: Running[] = [];

  constructor(image: Image) {
    this.#image = image;
    chmodSync(this.#folder.path, 0o755);
  }

  /** Creates a pod, and starts the image's command in it. */
  async start({ host, user, environment, volumes, memoryBytes }: PodSpec): Promise<Running> {
    const index = this.#entries.length;
    const [uid, gid] = user.split(":");
    const hosts = join(this.#folder.path, "hosts");
    const address = `192.0.2.${index + 1}`;
    writeFileSync(hosts, `${address} ${host}\n`, { flag: "a" });
    const mounts = [...volumes, "/sys/fs/cgroup"].flatMap((path) => {
      const source = join(this.#folder.path, host, path);
      for (const each of [source, join(this.#image.root, path)]) mkdirSync(each, { recursive: true });
      // The owner and mode that Kubernetes gives a volume with fsGroup.
      chownSync(source, 0, Number(gid));
      chmodSync(source, 0o2775);
      return ["--bind", source, path];
    });
    const cgroup = mounts.at(-2)!;
    mkdirSync(join(cgroup, "memory"));
    for (const file of [
      "memory.max",
      "memory.high",
      "memory/memory.limit_in_bytes",
      "memory/memory.soft_limit_in_bytes",
    ])
      if (memoryBytes !== undefined) writeFileSync(join(cgroup, file), `${memoryBytes}\n`);
    const image = { ...this.#image, environment: { ...this.#image.environment, ...environment } };
    this.#entries.push([
      ...["--net", "--target", await this.#connect(address), "--setuid", uid!, "--setgid", gid!],
      ...["bwrap", "--clearenv", "--as-pid-1", "--unshare-cgroup", ...enter(image, "--ro-bind")],
      ...["--ro-bind", hosts, "/etc/hosts", ...mounts],
    ]);
    return this.spawn(index, ...JSON.parse(image.config.ENTRYPOINT!), ...JSON.parse(image.config.CMD!));
  }

  spawn(index: number, ...command: readonly string[]): Running {
    return this.#track("nsenter", [...this.#entries[index]!, ...command]);
  }

  /** Executes a shell command in a pod and returns its output. Rejects if it fails. */
  async exec(index: number, command: string): Promise<string> {
    const { code, stdout, stderr } = await this.spawn(index, "sh", "-c", `${command} </dev/null`).ended;
    assert.equal(code, 0, `${command}\n${stderr}`);
    return stdout.trim();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#running.map((running) => running.kill()));
    this.#folder[Symbol.dispose]();
  }

  /** Creates a network namespace with this address, and returns the ID of a process in it. */
  async #connect(address: string): Promise<string> {
    if (this.#running.length === 0) await this.#namespace("ip link add hub up type bridge");
    const hub = String(this.#running[0]!.pid);
    const port = `pod${this.#entries.length}`;
    const pid = await this.#namespace(
      `ip link set lo up && ip link add eth0 type veth peer name ${port} netns ${hub} && ip address add ${address}/24 dev eth0 && ip link set eth0 up`,
    );
    execFileSync("nsenter", ["--net", "--target", hub, "ip", "link", "set", port, "master", "hub", "up"]);
    return pid;
  }

  async #namespace(setup: string): Promise<string> {
    const holder = this.#track("unshare", ["--net", "sh", "-c", `${setup} && echo ready && exec cat`]);
    await holder.sees(/ready/);
    return String(holder.pid);
  }

  #track(program: string, args: readonly string[]): Running {
    const running = new Running(program, args, {});
    this.#running.push(running);
    return running;
  }
}
