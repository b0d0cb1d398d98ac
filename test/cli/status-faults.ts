import assert from "node:assert/strict";
import { copyFileSync, readdirSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { bundled } from "../support/bundled.ts";
import { Cluster } from "../support/cluster.ts";
import { type Ending, runKvorum } from "../support/command-line.ts";
import { SmallFileSystem } from "../support/disk/small-file-system.ts";
import { requireRight } from "../support/programs.ts";
import type { RawClient } from "../support/server/raw-client.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { variantsOf } from "../support/test-size.ts";
import { poll, until } from "../support/until.ts";

/* Each fault, what `kvorum status` says about it, and its remedy from docs/operations/troubleshooting.md. */

const ids = ["n1", "n2", "n3"];
const volumes = ids.map(() => SmallFileSystem.make(300));
after(() => volumes.map((volume) => volume?.[Symbol.dispose]()));
const mounted = requireRight(
  !volumes.includes(undefined),
  "mount a small file system here",
  "status-check.test.ts shows the verdicts",
);
const modules = ["faulty-machine.js", "../cluster/faulty-kvorum.js"];
const program = bundled(modules.map((name) => join(import.meta.dirname, name)));
/** The warnings that other programs on the machine can cause at any time, and that end by themselves. */
const busyMachine = /the disk is slow|the process lacks CPU time/;

/** Three members with TLS certificates and volumes of their own, and the key "kept". */
class Site extends Cluster {
  readonly folder: TemporaryFolder = new TemporaryFolder();
  /** A connection that was opened before a fault. */
  operator: RawClient | undefined;

  override directoryOf(id: string): string {
    return join(volumes[ids.indexOf(id)]!.path, id);
  }

  async open(): Promise<void> {
    this.program = program;
    for (const { path } of volumes as SmallFileSystem[])
      for (const name of readdirSync(path)) rmSync(join(path, name), { recursive: true });
    await kvorum("cert", this.folder.path);
    for (const id of ids) await this.renew(id, 365);
    for (const id of ids) this.launch(id);
    await this.call("n1", "SET", "kept", "1");
    await this.untilHealthy();
  }

  launch(id: string, place: readonly string[] = ["--cluster", this.list]): void {
    const file = join(this.folder.path, id);
    const tls = ["--tls-cert-file", `${file}.crt`, "--tls-key-file", `${file}.key`];
    this.start(id, ...place, ...tls, "--state-check-interval", "1");
  }

  async renew(id: string, days: number): Promise<void> {
    const { path } = this.folder;
    await kvorum("cert", path, "--renew", "--days", String(days));
    for (const end of ["key", "crt"]) copyFileSync(join(path, `node.${end}`), join(path, `${id}.${end}`));
  }

  setFaults(id: string, faults: object): void {
    writeFileSync(`${this.directoryOf(id)}.faults`, JSON.stringify(faults));
  }

  /** Another program fills the volume. */
  fill(id: string, freeBytes: number): void {
    const { bavail, bsize } = statfsSync(this.directoryOf(id));
    writeFileSync(`${this.directoryOf(id)}.other`, Buffer.alloc(bavail * bsize - freeBytes));
  }

  async status(
    order: readonly string[],
    scope = "all",
  ): Promise<Omit<Ending, "stderr"> & { problems: string }> {
    const addresses = order.map((id) => this.clientsOf(id)).join();
    const { code, stdout } = await runKvorum(["status", "-c", addresses, "--check", scope]);
    // Measurements and durations differ between two calls.
    const headlines = [...stdout.matchAll(/^(?:WARNING|CRITICAL) (.*?)(?:\. | by \d)/gm)].map(
      ([, text]) => text,
    );
    return { code, stdout, problems: headlines.join("; ") };
  }

  untilHealthy(): Promise<void> {
    return until(async () => (await this.status(ids)).code === 0, 500);
  }

  async replaceDisk(id: string): Promise<void> {
    await this.kill(id);
    this.loseDisk(id);
    this.launch(id);
  }
}

export async function kvorum(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runKvorum(args);
  assert.equal(code, 0, stderr);
  return stdout;
}

export const othersThan = (id: string): string[] => ids.filter((other) => other !== id);

interface Fault {
  readonly begin: (site: Site, id: string) => unknown;
  /** The problems that the status must list, with ID for the affected member. */
  readonly problems: RegExp;
  readonly mayStop: boolean;
  /** Whether writes would continue without one more member, if that differs from `mayStop`. */
  readonly mayFail?: boolean;
  readonly remedy: (site: Site, id: string) => unknown;
  /** A warning that outlasts the remedy. */
  readonly remaining?: RegExp;
}

/** Declares a test for each fault, at the leader or at a follower. */
export function testFaults(faults: Readonly<Record<string, Fault>>): void {
  describe("kvorum status names the cause until the remedy is complete", mounted, () => {
    for (const [at, [name, fault]] of Object.entries(faults).entries())
      for (const role of variantsOf(at, ["leader", "follower"]))
        test(`${name} at the ${role}`, async () => {
          const { begin, problems, mayStop, mayFail = mayStop, remedy, remaining = /^$/ } = fault;
          await using site = new Site(ids);
          using _folder = site.folder;
          await site.open();
          const leader = await site.leader("n1");
          const id = role === "leader" ? leader : othersThan(leader)[0]!;
          let last = "";
          const untilShown = (pattern: RegExp) =>
            until(async () => {
              const { problems, stdout } = await site.status([...othersThan(id), id]);
              last = stdout;
              return pattern.test(problems.replaceAll(id, "ID")) && /\bof 3\b/.test(stdout);
            }, 500).catch(() => assert.fail(`the status does not show ${pattern}:\n${last}`));

          await begin(site, id);
          await untilShown(problems);
          for (const first of ids) {
            const order = [first, ...othersThan(first)];
            const read = async () => {
              const status = await site.status(order, "availability");
              const found = status.problems.replaceAll(id, "ID");
              return (problems.test(found) || !busyMachine.test(found)) && { ...status, found };
            };
            const { code, found, stdout } = await poll(read, 500);
            assert.match(found, problems, stdout);
            assert.equal(code, mayStop ? 0 : 1, stdout);
            assert.equal(/^1 member may fail/m.test(stdout), mayFail, stdout);
            assert.doesNotMatch(stdout, /3 of 3 voters are healthy/);
          }
          assert.equal((await site.status(ids)).code, 1);

          await remedy(site, id);
          await untilShown(remaining);
          for (const one of ids) assert.equal(await site.call(one, "INCR", "kept"), 2 + ids.indexOf(one));
        });
  });
}
