import { deepEqual, equal, match, ok } from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { Running, runKvorum } from "../support/command-line.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { endpoint, endpoints, etcdPort, ids, startMembers } from "../support/etcd/members.ts";
import { requireProgram } from "../support/programs.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { repeatWhile, until } from "../support/until.ts";

/** Three members, used with etcdctl. */

const etcdctl = requireProgram("etcdctl");

function start(args: readonly string[]): Running {
  return new Running(etcdctl.path, args, { environment: { ETCDCTL_API: "3" } });
}

async function run(...args: readonly string[]): Promise<{ code: number | string; output: string }> {
  const { code, stdout } = await start(args).ended;
  return { code, output: stdout };
}

test("every member serves, and reports the addresses of the others", etcdctl, async () => {
  await using cluster = await startMembers();
  for (const [i, id] of ids.entries()) {
    const at = ["--endpoints", endpoint(cluster, id)];
    equal((await run("put", `key/${id}`, id, ...at)).output, "OK\n");
    const { output } = await run("get", "--prefix", "--keys-only", "key/", ...at);
    equal(output.match(/^key/gm)?.length, i + 1);
  }
  const { output } = await run(
    "endpoint",
    "status",
    "--cluster",
    "--endpoints",
    endpoints(cluster, "n1").join(","),
  );
  for (const id of ids) match(output, new RegExp(`^http://${endpoint(cluster, id)}, .*, 3\\.5\\.`, "m"));
  equal(output.match(/, true, false,/g)?.length, 1, "one leads");
});

test("a snapshot that etcdctl saves is a backup", etcdctl, async () => {
  await using cluster = await startMembers();
  using folder = new TemporaryFolder();
  const [file, data] = [join(folder.path, "saved.db"), join(folder.path, "restored")];
  const at = ["--endpoints", endpoint(cluster, "n1")];
  equal((await run("put", "kept", "1", ...at)).output, "OK\n");
  equal((await run("snapshot", "save", file, ...at)).code, 0);
  const { code, stdout } = await runKvorum(["restore", file, "--data", data]);
  equal(code, 0);
  match(stdout, /^restored 1 keys/);
});

test("a watch misses and repeats nothing while the leader is killed", etcdctl, async () => {
  await using cluster = await startMembers();
  const leader = await cluster.leader("n1");
  // The watch and the writer begin at the member that is to die.
  const all = endpoints(cluster, leader).join(",");
  const watching = start(["watch", "--prefix", "w/", "--endpoints", all]);
  // The watch is established once it reports a write.
  await repeatWhile(
    () => !watching.stdout.includes("w/begin"),
    () => run("put", "w/begin", "1", "--endpoints", all),
  );
  const acknowledged: string[] = [];
  const killed = cluster.kill(leader);
  for (let i = 0; acknowledged.length < 20 && i < 200; i++) {
    const { output } = await run("put", `w/${i}`, "1", "--command-timeout", "3s", "--endpoints", all);
    if (output === "OK\n") acknowledged.push(`w/${i}`);
  }
  await killed;
  equal(acknowledged.length, 20);
  const last = acknowledged.at(-1)!;
  await watching.sees(new RegExp(`${last}\n`));
  watching.process.kill();
  const received: readonly string[] = watching.stdout.match(/^w\/\d+$/gm) ?? [];
  deepEqual(received, [...new Set(received)], "nothing twice");
  for (const key of acknowledged) ok(received.includes(key), `${key} was delivered`);
});

test("a lock has one holder at a time, even while the leader is killed", etcdctl, async () => {
  await using cluster = await startMembers();
  const leader = await cluster.leader("n1");
  const survivor = ids.find((id) => id !== leader)!;
  const at = ["--endpoints", endpoint(cluster, survivor)];
  const first = start(["lock", "door", "--ttl", "20", ...at]);
  await first.sees(/door\//);
  const second = start(["lock", "door", "--ttl", "20", ...at]);
  await until(
    async () =>
      (await run("get", "--prefix", "--keys-only", "door/", ...at)).output.match(/^door/gm)?.length === 2,
    0,
  );
  await cluster.kill(leader);
  equal((await run("put", "after", "1", ...at)).output, "OK\n");
  equal(second.stdout, "");
  // Ctrl-C releases the lock.
  first.process.kill("SIGINT");
  await second.sees(/door\//);
  second.process.kill("SIGINT");
  await second.ended;
});

test("membership and leadership can be changed through any member", etcdctl, async () => {
  await using cluster = await startMembers();
  const leader = await cluster.leader("n1");
  const [follower, other] = ids.filter((id) => id !== leader);
  const at = ["--endpoints", endpoint(cluster, follower!)];
  const idOf = async (id: string): Promise<string> => {
    const { output } = await run("member", "list", ...at);
    return new RegExp(`^(\\w+), \\w+, ${id},`, "m").exec(output)![1]!;
  };

  const { output } = await run(
    "member",
    "add",
    "new",
    "--learner",
    "--peer-urls",
    "http://127.0.0.1:1",
    ...at,
  );
  match(output, /^Member +\w+ added to cluster/);
  equal((await run("member", "remove", await idOf("n4"), ...at)).code, 0);
  // etcdctl itself looks for the leader first.
  await using client = await GrpcClient.connect(etcdPort, cluster.hostOf(follower!));
  const targetID = BigInt(`0x${await idOf(other!)}`);
  await client.call("Maintenance/MoveLeader", ["MoveLeaderRequest", { targetID }], "HeaderOnly");
  equal(await cluster.leader(follower!, leader), other);

  // The leader transfers leadership first.
  equal((await run("member", "remove", await idOf(other!), ...at)).code, 0);
  equal((await run("member", "list", ...at)).output.trim().split("\n").length, 2);
  equal((await run("put", "key", "1", ...at)).output, "OK\n");
});

test("members with the same keys have the same hash", etcdctl, async () => {
  await using cluster = await startMembers();
  // More than one page, with values large enough that a full page would be too long.
  const client = await cluster.client(await cluster.leader("n1"));
  const long = "x".repeat(500_000);
  for (let i = 0; i < 2_500; i += 20) {
    const short = Array.from({ length: 19 }, (_, n) => [`key/${i + n + 1}`, "short"]);
    await client.call("MSET", `key/${i}`, long, ...short.flat());
  }
  client.socket.destroy();
  const hashes = async (revision: string): Promise<string[]> => {
    const all = ["--endpoints", endpoints(cluster, "n1").join(",")];
    const { output } = await run("endpoint", "hashkv", "--rev", revision, ...all);
    return output
      .trim()
      .split("\n")
      .map((line) => line.split(", ")[1]!);
  };
  const at = ["--endpoints", endpoint(cluster, "n1")];
  const putAt = async (value: string): Promise<string> => {
    const { output } = await run("put", "key/1", value, "-w", "json", ...at);
    return /"revision":(\d+)/.exec(output)![1]!;
  };
  const [before, after] = [await putAt("before"), await putAt("after")];
  const [first, ...others] = await hashes(before);
  deepEqual(others, [first, first]);
  const [later] = await hashes(after);
  ok(later !== first);
  deepEqual(await hashes(before), [first, first, first]);
});
