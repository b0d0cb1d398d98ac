import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { hasIpv6Loopback } from "../../src/platform/net/ipv6.ts";
import { configure, type Outcome, type Sources } from "../support/settings.ts";

const variables = [...readFileSync("deploy/Dockerfile", "utf8").matchAll(/\b(KVORUM_\w+)=(\S+)/g)];
const image = {
  ...Object.fromEntries(variables.map(([, name, value]) => [name, value])),
  KVORUM_REQUIREPASS: "password",
  KVORUM_CLUSTER_SECRET: "secret",
};

/** The host of the default addresses. test/image/networks.slow.test.ts has both kinds of machine. */
const any = hasIpv6Loopback() ? "[::]" : "0.0.0.0";

/** Checks some settings of a node in the image. */
async function expect(sources: Sources, expected: Outcome["changed"], warning: RegExp = /^$/): Promise<void> {
  const { changed, errors, warnings } = await configure({
    ...sources,
    environment: { ...image, ...sources.environment },
  });
  assert.equal(errors, "");
  assert.match(warnings, warning);
  for (const [name, value] of Object.entries(expected)) assert.equal(changed[name], value, name);
}

test("the image's defaults rank below every source", async () => {
  await expect({}, { data: "/data", listen: `${any}:6379` });
  await expect({ files: { main: "listen: 7000\ndata: /own" } }, { listen: "127.0.0.1:7000", data: "/own" });
  await expect({ files: { main: "port 7000" } }, { listen: `${any}:7000`, data: "/data" });
  await expect({ environment: { KVORUM_DATA_DIR: "/own" } }, { data: "/own" });
  await expect({ environment: { KVORUM_ETCD_LISTEN: "" } }, { "etcd-listen": "" });
  await expect({ flags: { memory: true } }, { data: undefined });
  await expect({ foreign: "--max-txn-ops 500" }, { "etcd-listen": `${any}:2379` });
});

test("etcd's variables describe a member in the image, with or without listen URLs", async () => {
  const member = { ETCD_NAME: "b", ETCD_INITIAL_CLUSTER: "a=http://a:2380,b=http://b:2380" };
  const urls = {
    ETCD_LISTEN_CLIENT_URLS: "http://0.0.0.0:2379",
    ETCD_LISTEN_PEER_URLS: "http://0.0.0.0:2380",
    ETCD_INITIAL_ADVERTISE_PEER_URLS: "http://b:2380",
  };
  const expected = {
    id: "b",
    cluster: "a=a:2380,b=b:2380",
    announce: "b:6379",
  };
  await expect({ environment: member }, { ...expected, "peer-listen": `${any}:2380` });
  await expect({ environment: { ...member, ...urls } }, { ...expected, "peer-listen": "0.0.0.0:2380" });
  await expect({ environment: { ...member, KVORUM_ETCD_LISTEN: "" } }, { id: "b", "etcd-listen": "" });
});

test("a node keeps the directory that an earlier image imposed on it", async () => {
  const files = { main: "data: /own", "volume/identity.json": "{}" };
  await expect(
    { files, environment: { KVORUM_DEFAULT_DATA: "$DIR/volume" } },
    { data: "volume" },
    /has its data in volume/,
  );
});

test("a redis.conf without persistence does not hide the data in the volume", async () => {
  const files = { main: 'save ""\nappendonly no', "volume/identity.json": "{}" };
  await expect(
    { files, environment: { KVORUM_DEFAULT_DATA: "$DIR/volume" } },
    { data: "volume", memory: false },
  );
  await expect(
    { files, environment: { KVORUM_DEFAULT_DATA: "$DIR/empty" } },
    { data: undefined, memory: true },
  );
});

test("the image's default ports listen on the addresses of the client port", async () => {
  const at = (...hosts: string[]): Outcome["changed"] =>
    Object.fromEntries(
      Object.entries({ peer: 16379, etcd: 2379, http: 8379 }).map(([name, port]) => [
        `${name}-listen`,
        hosts.map((host) => `${host}:${port}`).join(),
      ]),
    );
  await expect({ files: { main: "bind 127.0.0.1 -::1" } }, at("127.0.0.1", "[::1]"));
  await expect({ foreign: "--bind 127.0.0.1 10.0.0.1" }, at("10.0.0.1", "127.0.0.1"));
  await expect({ flags: { listen: "127.0.0.1:7000" } }, at("127.0.0.1"));
  await expect({ environment: { KVORUM_LISTEN: "0.0.0.0:7000" } }, at("0.0.0.0"));
  await expect({ files: { main: "port 7000" } }, at(any));
  await expect(
    { files: { main: "bind 10.0.0.1\npeer-listen 10.0.0.2:1\nrest-listen 8079" } },
    {
      "peer-listen": "10.0.0.2:1",
      "rest-listen": "127.0.0.1:8079",
      "etcd-listen": "10.0.0.1:2379",
      "http-listen": "10.0.0.1:8379,127.0.0.1:8379",
    },
  );
});

test("a default port that follows the client port is advertised like it, and must be reachable for members", async () => {
  const member = (listen: string): Promise<Outcome> =>
    configure({
      environment: image,
      flags: { listen, announce: "a:6379", cluster: "n1=a:16379,n2=b:16379" },
    });
  assert.deepEqual((await member("10.0.0.1:6379")).config?.etcdAnnounce, { host: "a", port: 2379 });
  assert.match((await member("127.0.0.1:6379")).errors, /cannot reach 127.0.0.1 at a; set peer-listen$/);
});
