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
