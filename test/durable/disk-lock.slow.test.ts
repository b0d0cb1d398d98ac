import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { systemDisk } from "../../src/platform/disk/disk-system.ts";
import { container, containers, killChildren } from "../support/container.ts";
import { until } from "../support/until.ts";

const folder = mkdtempSync(join(tmpdir(), "kvorum-lock-"));
/** Processes that a failed test has left would keep this one waiting. */
const started: Holder[] = [];
after(async () => {
  for (const holder of started) await holder.kill();
  rmSync(folder, { recursive: true });
});

function emptyDirectory(): string {
  return mkdtempSync(join(folder, "root-"));
}

test("containers exclude each other, and a killed one leaves nothing behind", containers, async () => {
  const root = emptyDirectory();
  for (let round = 0; round < 3; round++) {
    const first = new Holder(root, container);
    assert.equal(await first.says(), "locked");
    const refusal = /is in use by process \d+ on host \S+ \(remove nothing: stop that process first\)$/;
    assert.match(await new Holder(root, container).says(), refusal);
    await assert.rejects(systemDisk.lock(root), { message: /is in use by process 1 on host / });
    await assert.rejects(systemDisk.lock(root, { isReadOnly: true }), { message: /is in use by / });
    await first.kill();
  }
  await (await systemDisk.lock(root)).release();
  assert.deepEqual(readdirSync(root), []);
});

test(
  "exactly one of many containers that start at once gets the directory, every time",
  containers,
  async () => {
    const root = emptyDirectory();
    for (let round = 0; round < 4; round++) {
      const holders = Array.from({ length: 6 }, (_, i) => new Holder(root, i % 3 === 0 ? [] : container));
      const words = await Promise.all(holders.map((holder) => holder.says()));
      assert.equal(words.filter((word) => word === "locked").length, 1, words.join("\n"));
      await Promise.all(holders.map((holder) => holder.kill()));
    }
  },
);

/** A container whose image has no program `flock`. */
const withoutFlock = [
  ...[...container, "--mount", "sh", "-c"],
  'mount --bind /dev/null "$(command -v flock)" && exec "$0" "$@"',
];

test(
  "containers without flock exclude each other, also from a long path and after a kill",
  containers,
  async () => {
    const root = join(emptyDirectory(), "x".repeat(200));
    await systemDisk.makeDirectory(root);
    for (let round = 0; round < 3; round++) {
      const first = new Holder(root, withoutFlock);
      assert.equal(await first.says(), "locked");
      const refusal = /is in use by process \d+ on host \S+ \(remove nothing: stop that process first\)$/;
      assert.match(await new Holder(root, withoutFlock).says(), refusal);
      assert.match(await new Holder(root, container).says(), refusal);
      await first.kill();
    }
    await (await systemDisk.lock(root)).release();
    assert.deepEqual(readdirSync(root), []);
  },
);

test(
  "exactly one of many containers without flock that start at once gets the directory",
  containers,
  async () => {
    const root = emptyDirectory();
    for (let round = 0; round < 4; round++) {
      const holders = Array.from({ length: 5 }, () => new Holder(root, withoutFlock));
      const words = await Promise.all(holders.map((holder) => holder.says()));
      assert.equal(words.filter((word) => word === "locked").length, 1, words.join("\n"));
      await Promise.all(holders.map((holder) => holder.kill()));
    }
  },
);

test("if neither flock nor a socket is available, a node runs and warns", containers, async () => {
  const root = emptyDirectory();
  // A file system on which no file can be created.
  const full = 'mount -t tmpfs -o nr_inodes=1 tmpfs "$2" && exec "$0" "$@"';
  const holder = new Holder(root, [...withoutFlock, "sh", "-c", full]);
  assert.match(await holder.says(), /^locked, but .*flock.*; no socket can be used in the directory/);
  await holder.kill();
});

test("a long path is locked like a short one", async () => {
  const root = join(emptyDirectory(), "x".repeat(200), "y".repeat(200));
  await systemDisk.makeDirectory(root);
  const first = new Holder(root);
  assert.equal(await first.says(), "locked");
  assert.equal(await new Holder(root).says(), inUseBy(root, first.pid));
  await first.kill();
});

if (process.platform === "linux") {
  test("a process of an older release that is named in LOCK and still runs keeps others out", async () => {
    const root = emptyDirectory();
    await (await systemDisk.lock(root)).release();
    assert.deepEqual(readdirSync(root), []);
    const lock = await systemDisk.lock(root);
    const ownText = readFileSync(join(root, "LOCK"), "utf8");
    await lock.release();
    const text = ownText.replace("lock directory\n", "");
    writeFileSync(join(root, "LOCK"), text);
    await assert.rejects(systemDisk.lock(root), { message: inUseBy(root, process.pid) });
    // Locks of a process that had the same id at another time or before the machine was started again, and damaged locks.
    for (const stale of [
      text.replace(/started (\d+)/, (_, ticks) => `started ${Number(ticks) + 1}`),
      text.replace(/boot \S+/, "boot 0"),
      text.replace("pid", "pod"),
      // The former holder has released the lock, whatever process now has its id.
      ownText,
      "",
    ]) {
      writeFileSync(join(root, "LOCK"), stale);
      await (await systemDisk.lock(root)).release();
    }
  });

  test("a zombie process holds no lock", async () => {
    const root = emptyDirectory();
    const parent = spawn("sh", ["-c", "sleep 1000 & echo $!; exec sleep 1000"], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    try {
      const pid = Number(await nextLine(parent));
      // Wait until `sleep` has taken the place of the shell: a parent that never waits for its child.
      await until(() => stat(parent.pid!).includes("(sleep)"), 0);
      process.kill(pid, "SIGKILL");
      await until(() => /^\d+ \(.*\) Z/.test(stat(pid)), 0);
      const lock = await systemDisk.lock(root);
      const text = readFileSync(join(root, "LOCK"), "utf8");
      await lock.release();
      const started = stat(pid)
        .replace(/^.*\) /, "")
        .split(" ")[19];
      const dead = text
        .replace("lock directory\n", "")
        .replace(/pid \d+/, `pid ${pid}`)
        .replace(/started \d+/, `started ${started}`);
      writeFileSync(join(root, "LOCK"), dead);
      await (await systemDisk.lock(root)).release();
    } finally {
      parent.kill();
    }
  });
}

test("two processes exclude each other, until one is released or killed", async () => {
  const root = emptyDirectory();
  const first = new Holder(root);
  assert.equal(await first.says(), "locked");
  assert.equal(await new Holder(root).says(), inUseBy(root, first.pid));
  await assert.rejects(systemDisk.lock(root), { name: "KvorumError", message: inUseBy(root, first.pid) });

  await first.release();
  assert.deepEqual(readdirSync(root), []);
  const second = new Holder(root);
  assert.equal(await second.says(), "locked");
  await second.kill();

  const third = new Holder(root);
  assert.equal(await third.says(), "locked");
  assert.equal(await new Holder(`${root}/.`).says(), inUseBy(`${root}/.`, third.pid));
  await third.kill();
  await (await systemDisk.lock(root)).release();
});

test("exactly one of many processes that race for a lock gets it", async () => {
  const root = emptyDirectory();
  const holders = Array.from({ length: 6 }, () => new Holder(root));
  const words = await Promise.all(holders.map((holder) => holder.says()));
  assert.equal(words.filter((word) => word === "locked").length, 1, words.join("\n"));
  await Promise.all(holders.map((holder) => holder.kill()));
});

function inUseBy(root: string, pid: number): string {
  return `${root} is in use by process ${pid} (remove nothing: stop that process first)`;
}

/** A process that tries to take a lock. */
class Holder {
  readonly #process: ChildProcess;
  readonly #isWrapped: boolean;

  constructor(directory: string, wrapper: readonly string[] = []) {
    const program = join(import.meta.dirname, "../support/disk/lock-holder.js");
    const [command, ...args] = [...wrapper, process.execPath, program, directory];
    this.#isWrapped = wrapper.length > 0;
    // A wrapper complains when what it has started is killed.
    const errors = this.#isWrapped ? "ignore" : "inherit";
    this.#process = spawn(command!, args, { stdio: ["pipe", "pipe", errors] });
    started.push(this);
  }

  get pid(): number {
    return this.#process.pid!;
  }

  says(): Promise<string> {
    return nextLine(this.#process);
  }

  async release(): Promise<void> {
    this.#process.stdin!.end();
    await this.#ended();
  }

  async kill(): Promise<void> {
    const { pid } = this;
    if (this.#isWrapped) killChildren(pid, "SIGKILL");
    else this.#process.kill("SIGKILL");
    await this.#ended();
  }

  #ended(): Promise<void> {
    const child = this.#process;
    if (child.exitCode !== null || child.signalCode !== null) return Promise.resolve();
    return new Promise((resolve) => child.once("exit", () => resolve()));
  }
}

/** The first line that a process prints. */
async function nextLine(child: ChildProcess): Promise<string> {
  let text = "";
  for await (const chunk of child.stdout!) {
    text += chunk;
    if (text.includes("\n")) break;
  }
  return text.split("\n")[0]!;
}

function stat(pid: number): string {
  return readFileSync(`/proc/${pid}/stat`, "latin1");
}
