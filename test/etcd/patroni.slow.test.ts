import { equal } from "node:assert/strict";
import { test } from "node:test";
import { startMembers } from "../support/etcd/members.ts";
import { PostgresServers, patroniAndPostgres } from "./patroni.ts";

test(
  "Patroni fails over to the other PostgreSQL while the leader of its store is killed too",
  patroniAndPostgres,
  async () => {
    await using cluster = await startMembers();
    await using servers = new PostgresServers(cluster);
    const [first, second] = ["p11", "p12"] as const;
    servers.start(first);
    await servers.is(first, "primary");
    servers.start(second);
    await servers.is(second, "sync");
    await servers.query(first, "CREATE TABLE orders (item text); INSERT INTO orders VALUES ('before')");

    const leader = await cluster.leader("n1");
    await Promise.all([servers.kill(first), cluster.kill(leader)]);
    await servers.is(second, "primary");
    equal(
      await servers.query(second, "INSERT INTO orders VALUES ('after'); SELECT * FROM orders"),
      "before\nafter",
    );

    // The failed server follows the other one when it is back, and so does the store's member.
    cluster.start(leader);
    servers.start(first);
    await servers.is(first, "sync");
    equal(await servers.query(first, "SELECT * FROM orders"), "before\nafter");
  },
);
