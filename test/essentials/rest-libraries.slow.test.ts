import { test } from "node:test";
import { startCluster } from "../../src/node/index.ts";
import { password } from "../rest/rest-cluster.ts";
import { useLibraries } from "../rest/use-libraries.ts";

test("@upstash/redis, @upstash/ratelimit and @vercel/kv work with the URL and token of a follower", async () => {
  await using cluster = await startCluster({ restListen: 0, requirepass: password });
  const leader = await cluster.leader();
  const [first, second] = cluster.members.filter((member) => member !== leader);
  await useLibraries(first!.rest.url, second!.rest.url, first!.rest.token);
});
