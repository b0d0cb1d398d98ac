import assert from "node:assert/strict";
import { test } from "node:test";
import { configure } from "../../../test/support/settings.ts";
import { formatAddress } from "../../base/address.ts";
import type { ListenOptions, Net } from "../../platform/net/net.ts";
import { type OpenPort, portLines, portsMessage, recordingPorts } from "./open-ports.ts";
import { plannedPorts } from "./planned-ports.ts";

test("a port is recorded with its actual number and flag until it is closed", async () => {
  let [port, closed] = [0, 0];
  const listen = async () => ({ port: ++port, close: async () => closed++ });
  const open = new Set<OpenPort>();
  const net = recordingPorts({ listen } as unknown as Net, open);
  const listeners = [];
  for (const flag of [undefined, "--etcd-listen", "--rest-listen", "--bind"])
    listeners.push(await net.listen({ host: "a", port: 0, flag } as ListenOptions));
  await listeners[1]!.close();
  assert.equal(portsMessage(open), "listening on a:1 (listen), a:3 (rest-listen), a:4 (listen)");
  assert.equal(closed, 1);
});

test("a banner lists the other ports by service and host, in ranges", () => {
  const at = (flag: string, host: string, ...ports: number[]) => ports.map((port) => ({ flag, host, port }));
  const shown = at("--listen", "a", 1, 2);
  const peers = [...at("--peer-listen", "a", 10, 8, 9, 12, 14, 15), ...at("--peer-listen", "b", 11)];
  assert.equal(
    portLines([...peers, ...shown, ...at("--listen", "b", 1)], shown),
    "\nRedis clients can also connect at port 1 of b.\nMembers connect at ports 8 to 10, 12, 14 to 15 and port 11 of b.",
  );
  assert.equal(portLines(at("--rest-listen", "a", 3), shown.slice(1)), "\nThe REST API is at port 3.");
  assert.equal(portLines(at("--rest-listen", "a", 3), []), "\nThe REST API is at port 3 of a.");
});

test("a banner says that the ports for cluster clients serve a split cluster", () => {
  const ports = [11934, 11935].map((port) => ({ flag: "--cluster-client-listen", host: "a", port }));
  assert.equal(
    portLines(ports, [{ host: "a", port: 6379 }]),
    "\nIf the cluster is split, Redis Cluster clients connect at ports 11934 to 11935.",
  );
});

test("the planned ports of a machine include those of each shard and each bound address", async () => {
  const flags = { memory: true, shards: "2", "peer-listen": "127.0.0.1:8000" };
  const { config } = await configure({ flags, foreign: "--port 7000 --bind 127.0.0.1 ::1" });
  const ports = plannedPorts({ ...config!, formerPeerPort: 9000 }, [0, 1]);
  const at = (name: string) => String(ports.filter(({ flag }) => flag === `--${name}`).map(formatAddress));
  assert.equal(at("listen"), "127.0.0.1:7000,[::1]:7000,127.0.0.1:7001,[::1]:7001");
  assert.equal(at("peer-listen"), "127.0.0.1:8000,127.0.0.1:9000,127.0.0.1:8001");
  assert.equal(at("cluster-client-listen"), "127.0.0.1:12555,127.0.0.1:12556");
});
