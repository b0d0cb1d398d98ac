import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { program, Running } from "../support/command-line.ts";
import { container, containers, killChildren } from "../support/container.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

test("a command running as PID 1 in a container exits on a signal", containers, async () => {
  const silent = net.createServer().listen(0, "127.0.0.1").unref();
  await once(silent, "listening");
  const { port } = silent.address() as net.AddressInfo;
  const withOurNetwork = container.filter((word) => word !== "--net");
  for (const [signal, code] of [
    ["SIGTERM", 143],
    ["SIGINT", 130],
  ] as const) {
    const asked = once(silent, "connection");
    const args = [...withOurNetwork, process.execPath, program, "call", "PING", "-c", `127.0.0.1:${port}`];
    const running = new Running(args.shift()!, args, {});
    const [socket] = (await asked) as [net.Socket];
    killChildren(running.process.pid!, signal);
    assert.equal((await running.ended).code, code);
    socket.destroy();
  }
  silent.close();
});

if (process.platform !== "win32") {
  test("a node without a terminal survives SIGHUP", async () => {
    using folder = new TemporaryFolder();
    const args = ["start", "--listen", "127.0.0.1:0", "--data", join(folder.path, "data")];
    const running = new Running(process.execPath, [program, ...args], {});
    await running.sees(/\n/);
    running.process.kill("SIGHUP");
    await running.sees(/SIGHUP/, "stderr");
    running.process.kill("SIGTERM");
    assert.equal((await running.ended).code, 0);
  });
}
