import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Reply } from "../../src/protocol/reply.ts";
import { type Running, type RunOptions, runKvorum, startKvorum } from "../support/command-line.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { reserveSubnet } from "../support/subnet.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until, workloadTimeoutMs } from "../support/until.ts";

const page = readFileSync(new URL("../../../docs/operations/standby.md", import.meta.url), "utf8");
const password = "a password";
const [primary, standby] = ["10.0.0.1", "10.1.0.1"];
/** With two shards, one key in each. */
const keys = ["a", "b"];

/** Executes the runbook's commands. Only their addresses are replaced, by loopback addresses. */
class Regions implements AsyncDisposable {
  readonly nodes = new Map<string, Running>();
  readonly #subnet = reserveSubnet();
  readonly #folder = new TemporaryFolder();
  readonly #options: RunOptions = {
    directory: this.#folder.path,
    runMsMax: 240_000,
    environment: {
      KVORUM_REQUIREPASS: password,
      KVORUM_PASSWORD: password,
      KVORUM_CLUSTER_SECRET: "the secret of both regions",
    },
  };

  async startPrimary(options: string = ""): Promise<void> {
    const members = [1, 2, 3].map((i) => `n${i}=10.0.0.${i}:16379`);
    await Promise.all(
      [1, 2, 3].map((i) =>
        this.run(`start --id n${i} --listen 10.0.0.${i}:6379 --cluster ${members} ${options}`),
      ),
    );
  }

  /** Executes the commands of a section of the runbook. */
  async follow(title: string): Promise<void> {
    const section = page.split(/^#+ /m).find((text) => text.startsWith(`${title}\n`))!;
    for (const line of section.match(/(?<=^kvorum ).*/gm)!) await this.run(line);
  }

  /** Resolves with the output of a command, or with the banner of a node. */
  async run(line: string): Promise<string> {
    const args = this.#local(line).trim().split(" ");
    if (args[0] === "start") {
      const node = startKvorum(args, this.#options);
      this.nodes.set(args[args.indexOf("--id") + 1]!, node);
      return node.sees(/\n/);
    }
    const { code, stdout, stderr } = await runKvorum(args, this.#options);
    assert.equal(code, 0, `${line}: ${stderr}`);
    return stdout;
  }

  /** Resolves with the output of a command that may fail. */
  async attempt(line: string): Promise<string> {
    const { code, stdout, stderr } = await runKvorum(this.#local(line).split(" "), this.#options);
    return `${stdout}${stderr}exit code ${code}`;
  }

  async call(host: string, words: readonly string[], port: number = 6379): Promise<Reply> {
    await using client = await RawClient.connect(port, this.#local(host));
    await client.call("AUTH", password);
    return await client.call(...words);
  }

  async increment(host: string): Promise<Reply[]> {
    return Promise.all(keys.map((key) => this.call(host, ["INCR", key])));
  }

  /** Waits until the members of the shard at `port` are exactly three voters in the new region. */
  untilMoved(port: number = 6379): Promise<void> {
    return until(async () => {
      const list = await this.run(`member list --json -c ${standby}:${port}`);
      const members: { id: string; kind: string }[] = JSON.parse(list);
      return members.length === 3 && members.every(({ id, kind }) => id.startsWith("s") && kind === "voter");
    }, 200);
  }

  async stop(...ids: readonly string[]): Promise<void> {
    await Promise.all(ids.map((id) => this.nodes.get(id)!.stop()));
  }

  #local(text: string): string {
    return text.replace(/10\.([01])\.0\.(\d)/g, `${this.#subnet}.1$1$2`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.nodes.values()].map((node) => node.kill()));
    this.#folder[Symbol.dispose]();
  }
}

test("a planned switch to the standby's region loses no write", async () => {
  await using regions = new Regions();
  await regions.startPrimary();
  await regions.follow("Start the standby");
  let [count, isSwitched] = [0, false];
  const writes = until(
    async () => {
      assert.equal(await regions.call(standby, ["INCR", "counter"]), ++count);
      return isSwitched;
    },
    20,
    workloadTimeoutMs,
  );
  const switched = regions.follow("Planned switch").finally(() => {
    isSwitched = true;
  });
  await Promise.all([writes, switched]);
  for (const id of ["n1", "n2", "n3"]) assert.match((await regions.nodes.get(id)!.ended).stderr, /removed/);
  await regions.untilMoved();
  await regions.stop("s1");
  assert.equal(await regions.call("10.1.0.2", ["INCR", "counter"]), count + 1);
});

test("a recovered standby loses only its lag, and has higher revisions than the old region", async () => {
  await using regions = new Regions();
  await regions.startPrimary();
  await regions.follow("Start the standby");
  await regions.increment(primary);
  assert.equal(String(await regions.call(standby, ["MGET", ...keys])), "1,1");
  await regions.stop("s1");
  await regions.increment(primary);
  // The old region keeps running, as if fencing had failed.
  await regions.follow("Loss of the primary region");
  await regions.untilMoved();
  assert.deepEqual(await regions.increment("10.1.0.2"), [2, 2]);
  assert.deepEqual(await regions.increment(primary), [3, 3]);
  const revisionAt = async (host: string) =>
    Number(((await regions.call(host, ["GETREV", "a"])) as Reply[])[1]);
  assert.ok((await revisionAt(standby)) > (await revisionAt(primary)) + 1e8);
});

for (const [title, lost] of [
  ["Planned switch with shards", []],
  ["Loss of the primary region with shards", ["n1", "n2", "n3"]],
] as const)
  test(`${title}: both shards continue in the new region`, async () => {
    await using regions = new Regions();
    await regions.startPrimary("--shards 2");
    await until(async () => /\bdone\b/.test(String(await regions.call(primary, ["SHARD", "STATUS"]))), 100);
    await regions.follow("Shards");
    await regions.increment(primary);
    // A linearizable read waits until the replica has the write.
    for (const port of [6379, 6380])
      assert.equal(String(await regions.call(standby, ["MGET", ...keys], port)), "1,1");
    await Promise.all(lost.map((id) => regions.nodes.get(id)!.kill()));
    await regions.stop("s1", "s1.1");
    await regions.follow(title);
    for (const port of [6379, 6380]) await regions.untilMoved(port);
    await regions.run(`transfer s2.1 -c ${standby}:6380`);
    await regions.stop("n1", "n2", "n3", "s1");
    assert.deepEqual(await regions.increment("10.1.0.2"), [2, 2]);
  });

test("a split is refused for a standby, and the check fails until it has a replica of each shard", async () => {
  await using regions = new Regions();
  const untilCheck = (pattern: RegExp): Promise<void> =>
    until(async () => pattern.test(await regions.attempt(`status --check -c ${primary}:6379`)), 200);
  const refusal = /read replica s1 would not follow.*--force.*replica s1\.1 .*member remove s1 /;
  await regions.run(`start --id n1 --listen ${primary}:6379 --shards 1`);
  await regions.follow("Start the standby");
  for (const flags of ["", " --dry-run"])
    assert.match(await regions.attempt(`shard split -c ${primary}:6379${flags}`), refusal);
  await regions.stop("n1");
  await regions.run(`start --id n1 --listen ${primary}:6379 --shards 2`);
  await regions.nodes.get("n1")!.sees(refusal, "stderr");

  await regions.run(`shard split --force -c ${primary}:6379`);
  await untilCheck(/s1 has no replica of shard 1.*--id s1\.1 --replica-of \S+:16380.*exit code 1/s);
  await regions.run(
    `start --id s1.1 --listen ${standby}:6380 --data ./s1/shard-1 --replica-of ${primary}:16380`,
  );
  await untilCheck(/exit code 0/);
  await regions.run(`start --id s2.1 --listen 10.1.0.2:6380 --replica-of ${primary}:6380`);
  await untilCheck(/s2 has no replica of shard 0.*exit code 1/s);
  // The members of a killed supervisor would still write to the folder while it is removed.
  await regions.stop("n1");
});
