import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { endpoints, startMembers } from "../support/etcd/members.ts";
import { etcd, startEtcd } from "../support/etcd/real-etcd.ts";
import { until } from "../support/until.ts";
import { type Answer, ApiServer, apiServer, memberFlags, type WatchEvent } from "./api-server.ts";

/** Kubernetes' API server on three members, compared with one on a real etcd. */

const maps = "/api/v1/namespaces/default/configmaps";
const events = "/api/v1/namespaces/default/events";
const shortRetention = { "etcd-compaction-interval": "1s", "event-ttl": "3s" };

function map(name: string, value: string, resourceVersion?: string): object {
  return { metadata: { name, labels: { app: "shop" }, resourceVersion }, data: { value } };
}

function namesOf({ items }: Answer): unknown {
  return items?.map(({ metadata, data }) => `${metadata.name}=${data?.value}`);
}

async function take(watch: AsyncGenerator<WatchEvent, void>, count: number): Promise<WatchEvent[]> {
  const taken: WatchEvent[] = [];
  while (taken.length < count) {
    const { value } = await watch.next();
    if (value === undefined) throw new Error("the watch has ended");
    taken.push(value);
  }
  return taken;
}

/**
 * Exercises everything that an API server needs from its store. Returns the results that do not depend on
 * time or randomness.
 */
async function converse(server: ApiServer): Promise<unknown[]> {
  const said: unknown[] = [];
  const say = async (answer: Promise<Answer>): Promise<Answer> => {
    const { code, reason, metadata, data, ...rest } = await answer;
    said.push([code, reason, metadata.name, data, metadata.remainingItemCount, namesOf(await answer)]);
    return { code, metadata, ...rest };
  };
  // An object is created once, and changes only from the version that its writer has seen.
  const first = await say(server.call("POST", maps, map("a", "1")));
  await say(server.call("POST", maps, map("a", "2")));
  const { resourceVersion } = first.metadata;
  await say(server.call("PUT", `${maps}/a`, map("a", "3", resourceVersion)));
  await say(server.call("PUT", `${maps}/a`, map("a", "4", resourceVersion)));
  await say(server.call("PATCH", `${maps}/a`, { data: { value: "5" } }));

  // Pages show one revision, whatever is written between them.
  for (const name of ["b", "c", "d", "e"]) await say(server.call("POST", maps, map(name, "1")));
  const selected = `${maps}?labelSelector=app%3Dshop`;
  const page = await say(server.call("GET", `${maps}?limit=2`));
  await say(server.call("PUT", `${maps}/e`, map("e", "late")));
  await say(server.call("POST", maps, map("f", "late")));
  const rest = `limit=500&continue=${encodeURIComponent(page.metadata.continue!)}`;
  await say(server.call("GET", `${maps}?${rest}`));
  const now = await say(server.call("GET", selected));

  // A watch continues from the end of the list.
  const version = now.metadata.resourceVersion!;
  const watch = server.watch(`${selected}&watch=1&resourceVersion=${version}`);
  const changes = take(watch, 3);
  await say(server.call("POST", maps, map("g", "1")));
  await say(server.call("PATCH", `${maps}/g`, { data: { value: "2" } }));
  await say(server.call("DELETE", `${maps}/g`));
  for (const { type, object } of await changes) said.push([type, object.metadata.name, object.data]);
  await watch.return();

  // Events expire with their lease.
  const about = { kind: "ConfigMap", namespace: "default", name: "a" };
  await say(server.call("POST", events, { metadata: { name: "told" }, involvedObject: about }));
  await until(async () => (await server.call("GET", `${events}/told`)).code === 404, 0);
  // Old versions are gone when the server has compacted them.
  const exact = `${selected}&resourceVersionMatch=Exact&resourceVersion=${resourceVersion}`;
  await until(async () => (await server.call("GET", exact)).code === 410, 0);
  await say(server.call("GET", exact));
  return said;
}

test("Kubernetes' API server behaves the same on three members as on etcd", {
  skip: apiServer.skip || etcd.skip,
}, async () => {
  await using real = await startEtcd();
  await using cluster = await startMembers(...memberFlags);
  const ours = ApiServer.start(cluster.hostOf("p11"), endpoints(cluster, "n1"), shortRetention);
  await using theirs = await ApiServer.start(
    cluster.hostOf("p12"),
    [`127.0.0.1:${real.port}`],
    shortRetention,
  );
  await using server = await ours;
  const [said, expected] = await Promise.all([converse(server), converse(theirs)]);
  deepEqual(said, expected);
});

test("Kubernetes' API server misses nothing while the leader of its store is killed", apiServer, async () => {
  await using cluster = await startMembers(...memberFlags);
  await using server = await ApiServer.start(cluster.hostOf("p11"), endpoints(cluster, "n1"));
  const { metadata } = await server.call("GET", maps);
  const watch = server.watch(`${maps}?watch=1&resourceVersion=${metadata.resourceVersion}`);
  const names = Array.from({ length: 60 }, (_, i) => `m${i}`);
  const received = take(watch, names.length);
  const leader = await cluster.leader("n1");
  for (const name of names) {
    if (name === "m20") void cluster.kill(leader);
    // After an error it is unknown whether the object was created. If it was, it already exists.
    let tries = 0;
    await until(async () => {
      const { code } = await server.call("POST", maps, map(name, "1"));
      ok(code === 201 || tries > 0 || code >= 500, `${code}: ${server.log}`);
      tries++;
      return code === 201 || code === 409;
    });
  }
  deepEqual(
    (await received).map(({ type, object }) => `${type} ${object.metadata.name}`),
    names.map((name) => `ADDED ${name}`),
  );
  await watch.return();

  // The watch begins with the existing objects. The bookmark that follows needs a progress notification from
  // the store.
  const initial = "sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan";
  const beginning = server.watch(`${maps}?watch=1&${initial}`);
  const types = (await take(beginning, names.length + 1)).map(({ type }) => type);
  deepEqual([types.indexOf("BOOKMARK"), new Set(types).size], [names.length, 2]);
  await beginning.return();
});
