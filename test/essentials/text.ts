import type { Cluster } from "../support/cluster.ts";
import { until } from "../support/until.ts";

/** Sends a text protocol line to a running node and resolves with the reply. */
export async function say(cluster: Cluster, id: string, line: string): Promise<string> {
  await cluster.serving(id);
  using client = await cluster.client(id);
  client.send(`${line}\n`);
  return await client.line();
}

/** Repeats the line until it gets this reply, because replication is asynchronous. */
export async function becomes(cluster: Cluster, id: string, line: string, reply: string): Promise<void> {
  await until(async () => (await say(cluster, id, line)) === reply, 10);
}
