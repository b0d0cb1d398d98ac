import assert from "node:assert/strict";
import { once } from "node:events";
import { Agent, get, type IncomingMessage } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, describe, test } from "node:test";
import { Ratelimit } from "@upstash/ratelimit";
import { Redis } from "@upstash/redis";
import { Running, runKvorum } from "../support/command-line.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { reserveSubnet } from "../support/subnet.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { testSize } from "../support/test-size.ts";
import { password, RestCluster } from "./rest-cluster.ts";
import { clientOptions, limiterOptions, useLibraries } from "./use-libraries.ts";

/** `@upstash/redis`, `@upstash/ratelimit` and `@vercel/kv` against real processes. */

for (const [name, shards, ...args] of [
  ["two shards", 2],
  ["two shards with redirect moved", 2, "--redirect", "moved"],
  ...testSize([], [
    ["three members with redirect moved", 0, "--redirect", "moved"],
    ["three members", 0],
  ] as const),
] as const)
  describe(name, () => {
    let cluster: RestCluster;
    before(async () => {
      cluster = await RestCluster.startWith(shards, ...args);
    });
    after(() => cluster[Symbol.asyncDispose]());

    const clientOf = (member: string, token: string = password): Redis =>
      new Redis({ url: cluster.urlOf(member), token, ...clientOptions });
    /** The machine that leads a shard, and then the others. */
    const machinesByRole = async (shard: number): Promise<string[]> => {
      const leader = (await cluster.leaderOf(shard)).split(".")[0]!;
      return [leader, ...cluster.founders.filter((id) => id !== leader)];
    };

    test("the libraries work at followers", async () => {
      const [, first, second] = await machinesByRole(0);
      await useLibraries(
        cluster.urlOf(first!),
        cluster.urlOf(shards > 1 ? `${second}.1` : second!),
        password,
      );
    });

    test("a token of ACL RESTTOKEN is valid at all members, and ends with its password", async () => {
      const admin = clientOf("n1");
      await admin.exec(["ACL", "SETUSER", "shop", "on", ">old", ">kept", "~shop:*", "+@read"]);
      await admin.set("shop:a", "value");
      const [old, kept] = await Promise.all(
        ["old", "kept"].map((one) => admin.exec<string>(["ACL", "RESTTOKEN", "shop", one])),
      );
      const members = cluster.founders.flatMap((id) => (shards > 1 ? [id, `${id}.1`] : [id]));
      const agent = new Agent({ keepAlive: true });
      /** Asserts the status at each member, and whether the request has used the previous one's connection. */
      const assertStatus = async (token: string, status: number, isReused: boolean): Promise<void> => {
        for (const member of members) {
          const headers = { authorization: `Bearer ${token}` };
          const request = get(`${cluster.urlOf(member)}/get/shop:a`, { agent, headers });
          const [response] = (await once(request, "response")) as [IncomingMessage];
          const body = await text(response);
          assert.deepEqual(
            [response.statusCode, request.reusedSocket],
            [status, isReused],
            `${member}: ${body}`,
          );
          assert.equal(body === '{"result":"value"}', status === 200, body);
        }
      };
      await assertStatus(old!, 200, false);
      await assert.rejects(clientOf("n2", old).set("shop:a", "changed"), /NOPERM/);
      await assert.rejects(clientOf("n3", old).get("other"), /NOPERM/);

      await admin.exec(["ACL", "SETUSER", "shop", "<old"]);
      await assertStatus(old!, 401, true);
      await assertStatus(kept!, 200, true);
      await admin.exec(["ACL", "SETUSER", "shop", "off"]);
      await assertStatus(kept!, 401, true);
      agent.destroy();
    });

    test("a rate limiter at the followers stays exact when the leader is killed", async () => {
      const tokens = 400;
      // The tag "a" belongs to the last shard.
      const [leader, ...followers] = await machinesByRole(Math.max(shards - 1, 0));
      const limiter = Ratelimit.tokenBucket(tokens, "1 d", tokens);
      const remainders: number[] = [];
      let killed: Promise<void> | undefined;
      const exhaust = async (member: string): Promise<void> => {
        const client = new Ratelimit({ redis: clientOf(member), limiter, ...limiterOptions });
        for (;;) {
          const { success, remaining } = await client.limit("{a}");
          if (!success) return;
          if (remainders.push(remaining) === tokens / 4) killed = cluster.killMachine(leader!);
          assert.ok(remainders.length <= tokens, "too many requests were allowed");
        }
      };
      await Promise.all(Array.from({ length: 16 }, (_, i) => exhaust(followers[i % 2]!)));
      await killed;
      // A request that is executed twice leaves a gap, and a lost one a duplicate.
      assert.deepEqual(
        remainders.sort((a, b) => a - b),
        Array.from({ length: tokens }, (_, i) => i),
      );
    });
  });

test("the libraries work with TLS", async () => {
  using folder = new TemporaryFolder();
  const host = `${reserveSubnet()}.1`;
  const { code, stderr } = await runKvorum(["cert", join(folder.path, "tls"), "--host", host]);
  assert.equal(code, 0, stderr);
  const [ca, certificate, key] = ["ca.crt", "node.crt", "node.key"].map((name) =>
    join(folder.path, "tls", name),
  );
  await using _node = await SpawnedNode.start(
    ...["--requirepass", password, "--rest-listen", `${host}:8079`],
    ...["--tls-cert-file", certificate!, "--tls-key-file", key!, "--tls-plain", "no"],
  );
  // The libraries use the global `fetch`, whose CAs can be set only when a process starts.
  const source = `import { useLibraries } from "${new URL("use-libraries.js", import.meta.url)}";
    await useLibraries("https://${host}:8079", "https://${host}:8079", "${password}");`;
  const environment = { NODE_EXTRA_CA_CERTS: ca! };
  const client = await new Running(process.execPath, ["--input-type=module", "-e", source], { environment })
    .ended;
  assert.equal(client.code, 0, client.stderr);
  await assert.rejects(new Redis({ url: `http://${host}:8079`, token: password, ...clientOptions }).ping());
});
