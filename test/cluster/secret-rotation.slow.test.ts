import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { Cluster } from "../support/cluster.ts";
import { until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];
const oldSecret = ["--cluster-secret", "old"];
const newSecret = ["--cluster-secret", "new"];
const bothSecrets = [...newSecret, "--cluster-secret-previous", "old"];

test("the cluster secret is rotated while a client writes", async () => {
  await using cluster = new Cluster(ids);
  for (const id of ids) cluster.start(id, "--cluster", cluster.list, ...oldSecret);
  for (const id of ids) await cluster.serving(id);
  await using client = new KvClient(ids.map((id) => cluster.clientsOf(id)));
  let count = 0;
  let isWriting = true;
  const writing = (async () => {
    while (isWriting) assert.equal(await client.call("INCR", "count"), ++count);
  })();
  const restart = async (id: string, secrets: readonly string[]): Promise<void> => {
    assert.equal(await cluster.stop(id), 0);
    cluster.start(id, ...secrets);
    for (const other of ids.filter((one) => one !== id))
      await cluster.logs(id, new RegExp(`connected to ${other} `));
    const target = count + 20;
    await Promise.race([writing, until(() => count >= target || !isWriting)]);
  };
  const reports = (id: string, pattern: RegExp): Promise<void> =>
    until(async () => pattern.test(String(await cluster.call(id, "KVORUM", "STATUS"))));

  try {
    await restart("n1", bothSecrets);
    await reports("n1", /is still needed.*: n2, n3\./);
    await restart("n2", bothSecrets);
    await reports("n1", /is still needed.*: n3\./);
    await cluster.logs("n1", /the liveness channel from n2 is open/);
    await restart("n3", newSecret);
    await reports("n1", /can be removed/);
    await restart("n3", oldSecret);
    await cluster.logs("n3", /the liveness channel from n1 is open/);
    cluster.start("n4", "--replica-of", cluster.peersOf("n3"), ...bothSecrets);
    await cluster.serving("n4");
    await restart("n3", bothSecrets);
    await reports("n4", /can be removed/);
    for (const id of ids) await restart(id, newSecret);
  } finally {
    isWriting = false;
  }
  await writing;
  assert.equal(await cluster.call("n4", "GET", "count"), String(count));
  cluster.start("n5", "--join", cluster.peersOf("n1"), ...oldSecret);
  await cluster.logs("n5", /not a member yet: .*it has another cluster secret/);
});
