import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import net from "node:net";
import { test } from "node:test";
import { type Ending, Running, runKvorum, startKvorum } from "../support/command-line.ts";
import { Neighbour } from "../support/server/neighbour.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

/**
 * A failed start gives its reason in one line and affects no other node. For invalid settings, see
 * command-line.slow.test.ts.
 */
const start = ["start", "--memory", "--listen"];

test("a port in use is reported, and the node that holds it keeps serving", async () => {
  await using node = await SpawnedNode.start();
  const neighbour = await Neighbour.moveIn(node.port);
  const address = `127.0.0.1:${node.port}`;
  assert.deepEqual(await runKvorum([...start, address]), {
    code: 1,
    stdout: "",
    stderr: `kvorum: ${address} is in use: stop the other program or choose another --listen address\n`,
  });
  await neighbour.answeredAgain(2);
  await neighbour.moveOut();
});

test("a peer port that an outgoing connection may hold is reported with advice", async () => {
  // A port that the system has chosen, as it does for outgoing connections.
  const other = net.createServer().listen(0, "127.0.0.1");
  await once(other, "listening");
  const { port } = other.address() as net.AddressInfo;
  using folder = new TemporaryFolder();
  const ports = ["--listen", "127.0.0.1:0", "--peer-listen", `127.0.0.1:${port}`];
  const { code, stderr } = await runKvorum(["start", "--data", folder.path, ...ports]);
  other.close();
  assert.equal(code, 1);
  assert.match(
    stderr,
    new RegExp(`^kvorum: 127.0.0.1:${port} is in use, most likely by an outgoing connection`),
  );
  assert.match(stderr, /choose a lower port for --peer-listen\n$/);
});

test("a misspelled setting variable is reported even at log level error", async () => {
  const environment = { KVORUM_DATADIR: "/data" };
  const running = startKvorum([...start, "127.0.0.1:0", "--loglevel", "warning"], { environment });
  await running.sees(/serves on/);
  running.process.kill("SIGTERM");
  const { stderr } = await running.ended;
  assert.match(stderr, /KVORUM_DATADIR \(did you mean KVORUM_DATA\?\)/);
});

const program = new URL("../../../bin/kvorum.js", import.meta.url).pathname;
const address = "127.0.0.1:1023";

test("a port below 1024 without permission to bind it is reported", async (t) => {
  const wrapper = withoutTheRight();
  if (wrapper === undefined) {
    t.diagnostic("here everybody may listen on any port, and no other place can be made: nothing was shown");
    return;
  }
  const [command, ...args] = [...wrapper, process.execPath, program, ...start, address];
  const { code, stderr } = await ending(new Running(command!, args, {}));
  assert.equal(code, 1, stderr);
  const reason = `no permission to listen on ${address}: ports below 1024 are privileged, choose a higher port`;
  assert.equal(stderr, `kvorum: ${reason}\n`);
});

function ending(running: Running): Promise<Ending> {
  running.process.stdin!.end();
  // If the node does listen, the test fails rather than hangs.
  running.process.stdout!.once("data", () => running.process.kill("SIGKILL"));
  return running.ended;
}

/** The command-line prefix that removes the permission to listen on the port: [] for an ordinary user. */
function withoutTheRight(): string[] | undefined {
  const dropRight = ["setpriv", "--bounding-set=-net_bind_service", "--inh-caps=-net_bind_service"];
  const isRoot = process.getuid?.() === 0;
  if (lowestFreePort() > 1023) return isRoot ? dropRight : [];
  // A new network namespace has the default limit.
  const elsewhere = [...(isRoot ? ["unshare", "-n"] : ["unshare", "-r", "-n"]), ...dropRight];
  return spawnSync(elsewhere[0]!, [...elsewhere.slice(1), "true"]).status === 0 ? elsewhere : undefined;
}

/** The lowest port that every user may listen on. Systems other than Linux have no limit worth testing. */
function lowestFreePort(): number {
  if (process.platform !== "linux") return 0;
  return Number(readFileSync("/proc/sys/net/ipv4/ip_unprivileged_port_start", "latin1"));
}
