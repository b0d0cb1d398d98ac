import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Running } from "../support/command-line.ts";
import { container, containers } from "../support/container.ts";
import { requireProgram } from "../support/programs.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { NameServer } from "./name-server.ts";

const ip = requireProgram("ip");
const variable = "KVORUM_TESTS_ISOLATED";

/** The files of the resolver in an isolated test. With these, a query that gets no answer takes 150 s. */
const files = {
  "resolv.conf": "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n",
  hosts: "127.0.0.1 localhost\n",
  "nsswitch.conf": "hosts: files dns\n",
};

export interface Machine {
  readonly names: NameServer;
  readonly folder: string;
  /** Replaces a file of /etc for this test. */
  configure(file: keyof typeof files, text: string): void;
  /** The processes whose output is shown if the test fails. */
  readonly processes: Running[];
}

/** Declares a test that runs in a container of its own, with a name server and its own files for the resolver. */
export function isolatedTest(file: string, title: string, body: (machine: Machine) => Promise<void>): void {
  const chosen = process.env[variable];
  if (chosen === title) test(title, () => runInside(body));
  if (chosen !== undefined) return;
  test(title, { skip: ip.skip || containers.skip }, async () => {
    const args = [...container.slice(1), "--kill-child", process.execPath, "--test-reporter=tap", file];
    const environment = { [variable]: title, NODE_TEST_CONTEXT: "" };
    const { code, stdout, stderr } = await new Running(container[0]!, args, {
      environment,
      runMsMax: 150_000,
    }).ended;
    assert.equal(code, 0, stdout + stderr);
    assert.match(stdout, /^# pass 1$/m);
  });
}

async function runInside(body: (machine: Machine) => Promise<void>): Promise<void> {
  using folder = new TemporaryFolder();
  const configure = (file: string, text: string): void => writeFileSync(join(folder.path, file), text);
  for (const [file, text] of Object.entries(files)) {
    configure(file, text);
    if (existsSync(`/etc/${file}`))
      execFileSync("mount", ["--bind", join(folder.path, file), `/etc/${file}`]);
  }
  execFileSync(ip.path, ["link", "set", "lo", "up"]);
  using names = await NameServer.start();
  const processes: Running[] = [];
  try {
    await body({ names, folder: folder.path, configure, processes });
  } catch (error) {
    for (const running of processes) console.error(running.recentOutput());
    throw error;
  } finally {
    for (const running of processes) running.process.kill("SIGKILL");
  }
}
