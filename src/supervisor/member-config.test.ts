import assert from "node:assert/strict";
import { test } from "node:test";
import { type ConfigReading, readConfig } from "../node/config.ts";
import { memberConfig } from "./member-config.ts";

function read(flags: Readonly<Record<string, string>>): ConfigReading {
  return readConfig({ flags: { shards: "4", ...flags }, environment: {} });
}

const role = { seeds: [], isNew: true };

test("a member has its own ID, directory and ports, and only that of shard 0 has the other services", () => {
  const { config } = read({
    ...{ data: "/d", announce: "m1:7000", cluster: "n1=m1:16379,n2=m2:16379", "shard-port-step": "10" },
    ...{ "http-listen": "127.0.0.1:8379", "etcd-listen": "127.0.0.1:2379", unixsocket: "/d/socket" },
  });
  const { id, data, port, peerListen, announce, httpListen, etcdListen, server, place } = memberConfig(
    config,
    { ...role, shard: 2 },
  );
  assert.deepEqual([id, data, etcdListen, server.unixSocket], ["n1.2", "/d/shard-2", undefined, ""]);
  assert.deepEqual([port, peerListen.port, announce?.port, httpListen?.port], [6399, 16399, 7020, 8399]);
  assert.deepEqual(place.listed.get("n2.2"), { host: "m2", port: 16399 });
  const home = memberConfig(config, { ...role, shard: 0 });
  assert.deepEqual([home.id, home.data, home.port, home.etcdListen?.port], ["n1", "/d", 6379, 2379]);
});

test("etcd clients get database 1 only in a cluster that is founded with several shards", () => {
  const databaseOf = (flags: Readonly<Record<string, string>>, isNew: boolean): number | undefined =>
    memberConfig(read({ "etcd-listen": "2379", ...flags }).config, { ...role, shard: 0, isNew }).server
      .etcdDatabase;
  assert.equal(databaseOf({}, true), 1);
  assert.equal(databaseOf({}, false), 0);
  assert.equal(databaseOf({ join: "127.0.0.1:7000" }, true), 0);
  assert.equal(databaseOf({ shards: "1" }, true), 0);
  assert.equal(databaseOf({ "etcd-database": "15" }, true), 15);
});

test("refuses settings from which the members cannot derive theirs", () => {
  const refusalOf = (flags: Readonly<Record<string, string>>): string => read(flags).refusals.join();
  assert.equal(refusalOf({}), "");
  assert.match(refusalOf({ listen: "127.0.0.1:0" }), /its port cannot be 0/);
  assert.match(
    refusalOf({ "http-listen": "6381" }),
    /shard 2 needs port 6381 for listen, which is used for http-listen/,
  );
  assert.match(refusalOf({ "etcd-listen": "6380" }), /used for etcd-listen/);
  assert.match(refusalOf({ listen: "127.0.0.1:65534" }), /not a valid port/);
  assert.match(refusalOf({ "replica-of": "7000" }), /a read replica belongs to one shard/);
});
