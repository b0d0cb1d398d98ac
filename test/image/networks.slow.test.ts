import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { program, Running } from "../support/command-line.ts";
import { requireProgram, requireRight } from "../support/programs.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

/** The variables of the image on machines with and without IPv6. Each machine is a network namespace. */

const dockerfile = readFileSync("deploy/Dockerfile", "utf8");
const image: Record<string, string> = Object.fromEntries(
  [...dockerfile.matchAll(/\b(KVORUM_\w+)=(\S+)/g)].map((match) => match.slice(1)),
);
const needs =
  (["ip", "bwrap", "redis-cli", "wget"] as const).map(requireProgram).find(({ skip }) => skip) ??
  requireRight(
    spawnSync("unshare", ["--net", "ip", "address", "add", "2001:db8::1", "dev", "lo"]).status === 0,
    "create a network namespace with IPv6 here",
    "settings/image.test.ts checks the image's variables",
  );

const mainPorts = [6379, 16379, 2379, 8379];
const shardPorts = [6380, 16380, 8380, 11934, 11935];

class Machine implements AsyncDisposable {
  readonly folder = new TemporaryFolder();
  readonly #holder: Running;
  readonly #nodes: Running[] = [];

  /** `setup` is a shell command that configures the network. */
  constructor(setup: string) {
    const script = `ip link set lo up && ${setup} && echo ready && exec cat`;
    this.#holder = new Running("unshare", ["--net", "sh", "-c", script], { runMsMax: 0 });
  }

  /** Runs `kvorum start` as the image does, or through the command `wrapper`. */
  async start(variables: Record<string, string>, wrapper: readonly string[] = []): Promise<Running> {
    await this.#holder.sees(/ready/);
    const secrets = { KVORUM_REQUIREPASS: "password", KVORUM_CLUSTER_SECRET: "secret" };
    const data = join(this.folder.path, "data");
    const environment = { ...image, ...secrets, KVORUM_DATA: data, ...variables };
    const node = this.#spawn([...wrapper, process.execPath, program, "start"], environment);
    this.#nodes.push(node);
    await node.sees(/serves on/);
    return node;
  }

  /** Executes a shell command and returns its output. Rejects if it fails. */
  async run(command: string, variables: Record<string, string> = {}): Promise<string> {
    const environment = { REDISCLI_AUTH: "password", KVORUM_PASSWORD: "password", ...variables };
    const { code, stdout, stderr } = await this.#spawn(["bash", "-c", command], environment).ended;
    assert.equal(code, 0, `${command}\n${stdout}${stderr}`);
    return stdout.trim();
  }

  async openPorts(host: string, ports: readonly number[]): Promise<number[]> {
    const script = `for port in ${ports.join(" ")}; do (: </dev/tcp/${host}/$port) && echo $port; done; :`;
    return (await this.run(script)).split("\n").filter(Boolean).map(Number);
  }

  /** Waits until the keys b and a, which belong to different shards, can be written through `host`. */
  async untilSharded(node: Running, host: string): Promise<void> {
    await node.untilReady("the second shard", async () => {
      const redis = `redis-cli -h ${host}`;
      const script = `sleep 0.2; ${redis} cluster info; ${redis} -p 6380 set b 1; ${redis} set a 1`;
      assert.match(await this.run(script), /^cluster_size:2\s.*\sOK\nOK$/ms);
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const node of this.#nodes) await node.stop();
    await this.#holder.kill();
    this.folder[Symbol.dispose]();
  }

  #spawn(command: readonly string[], environment: Record<string, string>): Running {
    return new Running("nsenter", ["--net", "--target", String(this.#holder.pid), ...command], {
      environment,
    });
  }
}

/** Returns a seccomp program under which socket(AF_INET6, …) fails with EAFNOSUPPORT, as in a kernel without IPv6. */
function ipv6Filter(): Buffer {
  const [load, jumpIfEqual, leave] = [0x20, 0x15, 0x06];
  const socketCall = process.arch === "x64" ? 41 : 198;
  const instructions = [
    [load, 0, 0],
    [jumpIfEqual, 3, socketCall],
    [load, 0, 16],
    [jumpIfEqual, 1, 10],
    [leave, 0, 0x5_0000 + 97],
    [leave, 0, 0x7fff_0000],
  ] as const;
  const words = instructions.flatMap(([code, skipIfFalse, value]) => [code + (skipIfFalse << 24), value]);
  return Buffer.from(Uint32Array.from(words).buffer);
}

describe("the image's ports", needs, () => {
  test("answer on IPv6 and IPv4 with shards, on the volume of an image that had only IPv4", async () => {
    await using machine = new Machine(
      "ip address add 2001:db8::1 dev lo nodad && ip address add 192.0.2.1 dev lo",
    );
    const former = Object.entries(image).map(([name, value]) => [name, value.replace("[::]", "0.0.0.0")]);
    const old = await machine.start({ ...Object.fromEntries(former), KVORUM_SHARDS: "2" });
    await machine.untilSharded(old, "192.0.2.1");
    await machine.run("redis-cli set kept yes");
    await old.stop();

    const node = await machine.start({ KVORUM_SHARDS: "2" });
    await machine.untilSharded(node, "2001:db8::1");
    const ports = [...mainPorts, ...shardPorts];
    for (const host of ["2001:db8::1", "192.0.2.1"])
      assert.deepEqual(await machine.openPorts(host, ports), ports);
    assert.equal(await machine.run(`${process.execPath} ${program} get kept`), "yes");
    assert.match(
      await machine.run("redis-cli -p 6380 kvorum status"),
      /^members\n(.*\n)+client\n0\.0\.0\.0:6380$/m,
    );
  });

  test("show IPv4 clients without the prefix ::ffff:, and tell local clients from others", async () => {
    await using machine = new Machine("ip address add 192.0.2.1 dev lo");
    const node = await machine.start({ KVORUM_ENABLE_DEBUG_COMMAND: "local" });
    const clients = await machine.run("redis-cli -h 192.0.2.1 client list");
    assert.match(clients, / addr=192\.0\.2\.1:\d+ laddr=192\.0\.2\.1:6379 /);
    for (const host of ["127.0.0.1", "::1"])
      assert.equal(await machine.run(`redis-cli -h ${host} debug set-active-expire 1`), "OK");
    assert.match(
      await machine.run("redis-cli -h 192.0.2.1 debug set-active-expire 1"),
      /^ERR DEBUG command not allowed/,
    );
    await machine.run("redis-cli -h 192.0.2.1 auth wrong");
    await node.sees(/from 192\.0\.2\.1:\d+ at 192\.0\.2\.1:6379/, "stderr");
  });

  test("serve shards on a machine that has only IPv6", async () => {
    await using machine = new Machine(
      "ip address add 2001:db8::1 dev lo nodad && ip address del 127.0.0.1/8 dev lo",
    );
    const node = await machine.start({ KVORUM_SHARDS: "2", KVORUM_ANNOUNCE: "[2001:db8::1]:6379" });
    await machine.untilSharded(node, "2001:db8::1");
    assert.match(await machine.run("redis-cli -h ::1 cluster slots"), /^2001:db8::1\n11935$/m);
  });

  test("serve shards in a container whose IPv6 is disabled", async () => {
    await using machine = new Machine("ip address del ::1/128 dev lo");
    await machine.untilSharded(await machine.start({ KVORUM_SHARDS: "2" }), "127.0.0.1");
  });

  test("answer on IPv4 if the kernel has no IPv6", async () => {
    await using machine = new Machine(":");
    const filter = join(machine.folder.path, "filter");
    writeFileSync(filter, ipv6Filter());
    const wrapper = [
      "sh",
      "-c",
      `exec bwrap --die-with-parent --dev-bind / / --seccomp 3 "$@" 3<${filter}`,
      "sh",
    ];
    await machine.start({ KVORUM_REST_LISTEN: "[::]:8079" }, wrapper);
    const ports = [...mainPorts, 8079];
    assert.deepEqual(
      [await machine.openPorts("127.0.0.1", ports), await machine.openPorts("::1", ports)],
      [ports, []],
    );
  });

  test("listen only on the addresses of bind, apart from the health check, and CONFIG SET cannot leave them behind", async () => {
    await using machine = new Machine("ip address add 192.0.2.1 dev lo && ip address add 192.0.2.2 dev lo");
    const file = join(machine.folder.path, "redis.conf");
    writeFileSync(file, "bind 192.0.2.1 127.0.0.2 -192.0.2.3\n");
    await machine.start({ KVORUM_CONFIG: file });
    for (const [host, ports] of Object.entries({
      "192.0.2.1": mainPorts,
      "127.0.0.2": mainPorts,
      "192.0.2.2": [],
      "127.0.0.1": [8379],
    }))
      assert.deepEqual(await machine.openPorts(host, mainPorts), ports, host);
    await machine.run(/^HEALTHCHECK .* CMD (.*)/m.exec(dockerfile)![1]!);
    const bind = (to: string): Promise<string> =>
      machine.run(`redis-cli -h 192.0.2.1 config set bind '${to}'`);
    assert.match(await bind("127.0.0.1"), /peer-listen, etcd-listen, http-listen would stay open/);
    assert.equal(await bind("*"), "OK");
  });

  test("are disabled by an empty variable, except those for clients and members", async () => {
    await using machine = new Machine("ip address add 192.0.2.1 dev lo");
    const names = ["LISTEN", "PEER_LISTEN", "ETCD_LISTEN", "HTTP_LISTEN", "CONFIG", "ID"];
    const empty = Object.fromEntries(names.map((name) => [`KVORUM_${name}`, ""]));
    await machine.start(empty);
    assert.deepEqual(await machine.openPorts("192.0.2.1", mainPorts), [6379, 16379]);
    const [, healthCheck] = /^HEALTHCHECK .* CMD (.*)/m.exec(dockerfile)!;
    await machine.run(healthCheck!, empty);
    await assert.rejects(machine.run(healthCheck!));
  });
});
