import assert from "node:assert/strict";
import { type Address, formatAddress } from "../../../src/base/address.ts";
import { KvClient } from "../../../src/client/api/client.ts";
import { previous } from "../../support/old-release.ts";
import { clientOf } from "../clients.ts";

const queue = "app:mails";
const group = "senders";
const recipients = ["ada", "bob", "eve"];

const connect = (address: Address): KvClient => new KvClient(`redis://app:secret@${formatAddress(address)}`);

/** Stores a restricted user and outstanding jobs with the previous release's client. Without shards, it adds an index. */
export async function createApplication({ host, port }: Address, shards: number): Promise<void> {
  await using client = await clientOf(previous, port, host);
  await client.call("ACL", "SETUSER", "app", "on", ">secret", "~app:*", "+@all", "-@dangerous");
  if (shards === 0)
    await client.call("FT.CREATE", "items", "PREFIX", 1, "app:item:", "SCHEMA", "title", "TEXT");
  for (let i = 0; i < 100; i++) await client.call("HSET", `app:item:${i}`, "title", i % 4 ? "desk" : "lamp");
  for (const to of recipients) await client.jobs(queue).add({ to });
  // The first job belongs to a worker that has died.
  await client.call("XGROUP", "CREATE", queue, group, 0);
  await client.call("XREADGROUP", "GROUP", group, "dead", "COUNT", 1, "STREAMS", queue, ">");
}

/** Checks, as the restricted user, that its permissions, the index and the jobs are unchanged. */
export async function checkApplication(address: Address, shards: number): Promise<void> {
  await using client = connect(address);
  await assert.rejects(client.get("other"), /NOPERM/);
  await assert.rejects(client.call("KEYS", "*"), /NOPERM/);
  assert.equal(await client.jobs(queue).size(), recipients.length);
  assert.match(String(await client.call("XPENDING", queue, group)), /^1,.*,dead,1$/);
  if (shards > 0) return;
  const found = (await client.call("FT.SEARCH", "items", "lamp")) as Map<string, unknown>;
  assert.equal(found.get("total_results"), 25);
}

/** Processes the outstanding jobs as the restricted user, and checks that each one runs once. */
export async function finishJobs(address: Address): Promise<void> {
  await using client = connect(address);
  const stop = new AbortController();
  const sent: string[] = [];
  await client.consume<{ to: string }>(
    queue,
    group,
    ({ payload }) => {
      if (sent.push(payload.to) === recipients.length) stop.abort();
    },
    { signal: stop.signal },
  );
  assert.deepEqual(sent.sort(), recipients);
  assert.equal(await client.jobs(queue).size(), 0);
}
