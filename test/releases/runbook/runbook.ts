import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { statfsSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { summaries } from "../../../src/base/health.ts";
import { limits } from "../../../src/base/limits.ts";
import type { KvClient } from "../../../src/client/index.ts";
import type { Reply } from "../../../src/protocol/reply.ts";
import { SmallFileSystem } from "../../support/disk/small-file-system.ts";
import { previous as release, requirePreviousRelease } from "../../support/old-release.ts";
import { requireRight } from "../../support/programs.ts";
import { RawClient } from "../../support/server/raw-client.ts";
import { until, workloadTimeoutMs } from "../../support/until.ts";
import { Deployment, type Status, smallMachine } from "./deployment.ts";
import { loadVersion, type Version } from "./versions.ts";
import { Workload } from "./workload.ts";

const mib = 2 ** 20;
const volumeMib = 2048;
/** The data of shard 0, which has most of the data and few writes. */
const quietMib = 8;
/** The space that the shards may still preallocate after a burst of writes: one large segment, and a small one. */
const slackMib = limits.logSegmentBytesMax / mib + 16;
const shortWindow = "the recovery window is shorter than log-retention";
/** Warnings that any member can have while other tests use the machine. */
const loadWarnings = [summaries.slowDisk, "the process lacks CPU time"];

/** An uneven deployment under load, on which a test executes the steps of the manual. */
export interface Runbook {
  readonly deployment: Deployment;
  readonly previous: Version;
  readonly current: Version;
  /** Executes a step as a subtest, and then checks the status, the recovery window and the outstanding work. */
  step(name: string, action: () => Promise<void>): Promise<void>;
  /** A step in which the busy shard fills the small volume. It is skipped if no volume can be mounted. */
  fillVolume(): Promise<void>;
}

/** Defines a test that founds a cluster with the previous release, and then calls `steps`. */
export function runbookTest(shards: number, steps: (runbook: Runbook) => Promise<void>): void {
  const options = requirePreviousRelease("test/shards has the same operations with one release");
  test(
    `an uneven cluster of ${shards} shards follows the manual, beginning with ${release.name}`,
    options,
    async (t) => {
      const [previous, current] = [await loadVersion(release), await loadVersion()];
      using volume = SmallFileSystem.make(volumeMib);
      await using deployment = new Deployment(shards, current);
      await deployment.found(previous, volume?.path);
      await using previousClient = deployment.connect(previous);
      await using client = deployment.connect(current);
      await using workload = new Workload(previousClient, client);
      const runbook = new CheckedRunbook({ t, deployment, previous, current, client, workload, volume });
      await runbook.prepare();
      await steps(runbook);
      await workload.cancelDistantJobs();
    },
  );
}

interface Parts {
  readonly t: TestContext;
  readonly deployment: Deployment;
  readonly previous: Version;
  readonly current: Version;
  readonly client: KvClient;
  readonly workload: Workload;
  readonly volume: SmallFileSystem | undefined;
}

class CheckedRunbook implements Runbook {
  readonly deployment: Deployment;
  readonly previous: Version;
  readonly current: Version;
  readonly #parts: Parts;
  readonly #value = randomBytes(mib);
  /** The members on the small volume, by shard. */
  #small: string[] = [];
  /** The member of the busy shard on the small volume, which alone may lose a part of its recovery window. */
  #busy = "";
  #isBusyShortened = false;
  #initialWindowStarts: number[] = [];

  constructor(parts: Parts) {
    this.#parts = parts;
    this.deployment = parts.deployment;
    this.previous = parts.previous;
    this.current = parts.current;
  }

  /** Gives shard 0 its data and a short retained log, and records the recovery window. */
  async prepare(): Promise<void> {
    const { deployment, client, workload } = this.#parts;
    const { shards } = await deployment.status();
    this.#small = shards.map((_, shard) => (shard === 0 ? smallMachine : `${smallMachine}.${shard}`));
    this.#busy = this.#small[shards.findIndex(({ last }) => last === 16_383)]!;
    await Promise.all(
      Array.from({ length: quietMib }, (_, i) => client.call("SET", `{b}:${i}`, this.#value)),
    );
    for (let round = 0; round < 2; round++) {
      await workload.progress();
      await this.#call(smallMachine, "SAVE");
    }
    await deployment.cluster.until(async () => {
      this.#initialWindowStarts = this.#windowStarts(await deployment.status());
      return this.#initialWindowStarts.every(Number.isFinite);
    });
  }

  async step(name: string, action: () => Promise<void>): Promise<void> {
    const { t, workload } = this.#parts;
    let isExecuted = false;
    await t.test(name, async () => {
      await workload.addJobs();
      await action();
      isExecuted = true;
      const results = await Promise.allSettled([this.#checkStatus(), workload.check()]);
      const errors = results.flatMap((result) => (result.status === "rejected" ? [result.reason] : []));
      if (errors.length > 0) throw new AggregateError(errors, errors.join("\n"));
    });
    assert.ok(isExecuted, `the runbook has stopped at the step "${name}"`);
  }

  async fillVolume(): Promise<void> {
    const { t, volume } = this.#parts;
    const name = "the small volume runs short of space";
    if (volume === undefined) {
      const instead = "test/durable/retention.shards.slow.test.ts shows it with a disk in memory";
      return t.test(name, requireRight(false, "mount a small file system here", instead));
    }
    await this.step(name, async () => {
      await this.#flood();
      // This is enough for the busy shard, but not for shard 0.
      const { blocks, bavail, bsize } = statfsSync(volume.path);
      volume.resize(Math.ceil(((blocks - bavail) * bsize + limits.retentionFreeBytesMin) / mib) + 4);
      this.#isBusyShortened = true;
      await this.deployment.cluster.until(
        async () => (await this.deployment.run("status")).stdout.includes(shortWindow),
        500,
      );
    });
    volume.resize(volumeMib);
  }

  /** Overwrites one key of the busy shard, until that shard alone can release all the space that will be needed. */
  async #flood(): Promise<void> {
    const retainedMib = async (member: string): Promise<number> =>
      Number(/log_retained_bytes:(\d+)/.exec(String(await this.#call(member, "INFO", "persistence")))![1]) /
      mib;
    const isLargeEnough = async (): Promise<boolean> => {
      const others = await Promise.all(this.#small.filter((id) => id !== this.#busy).map(retainedMib));
      return (await retainedMib(this.#busy)) >= Math.max(...others) + 2 * quietMib + slackMib;
    };
    const write = async (): Promise<boolean> => {
      await Promise.all(
        Array.from({ length: 16 }, () => this.#parts.client.call("SET", "{a}:flood", this.#value)),
      );
      await this.#call(this.#busy, "SAVE");
      return isLargeEnough();
    };
    await until(write, 0, workloadTimeoutMs);
  }

  /** Waits until `kvorum status` shows nothing unexpected. Members need some seconds to catch up and to report. */
  async #checkStatus(): Promise<void> {
    let faults: string[] = [];
    const isRight = async (): Promise<boolean> => {
      const status = await this.deployment.status();
      faults = [...this.#healthFaults(status), ...this.#versionFaults(status), ...this.#windowFaults(status)];
      return faults.length === 0;
    };
    await until(isRight, 500).catch((error: unknown) => assert.fail(`status: ${faults.join("; ") || error}`));
  }

  #healthFaults({ shards, health }: Status): string[] {
    const { cluster } = this.deployment;
    const isExpected = (headline: string): boolean => {
      const [, member = "", summary = ""] = headline.split(": ");
      return (
        loadWarnings.includes(summary) ||
        (summary === shortWindow && member === this.#busy && this.#isBusyShortened)
      );
    };
    const machines = [...cluster.machines.keys()].sort().join();
    return [
      ...health.problems.map(({ headline }) => headline).filter((headline) => !isExpected(headline)),
      ...shards
        .map(({ members = [] }) => members.map(({ id, kind }) => (kind === "voter" ? machineOf(id) : kind)))
        .filter((voters) => voters.sort().join() !== machines)
        .map((voters) => `a shard is on ${voters} instead of ${machines}`),
    ];
  }

  #versionFaults({ shards, engineVersionHold }: Status): string[] {
    const { versions, cluster, hold } = this.deployment;
    const running = [...cluster.machines.keys()].map((id) => versions.get(id)!);
    const expected = Math.min(hold ?? Number.POSITIVE_INFINITY, ...running.map((one) => one.engineVersion));
    const isHeld = hold !== undefined && running.includes(this.current);
    return [
      ...((engineVersionHold?.canRollBack ?? false) === isHeld
        ? []
        : [`the hold is ${JSON.stringify(engineVersionHold)}`]),
      ...shards
        .flatMap(({ members = [] }) => members)
        .filter(({ report }) => (report?.engineVersion ?? expected) !== expected)
        .map(({ id }) => `${id} does not have engine version ${expected}`),
    ];
  }

  #windowFaults(status: Status): string[] {
    return this.#windowStarts(status).flatMap((fromMs, shard) => {
      const [member, initialMs] = [this.#small[shard]!, this.#initialWindowStarts[shard]!];
      const latestMs = member === this.#busy && this.#isBusyShortened ? Date.now() : initialMs;
      return fromMs <= latestMs ? [] : [`${member} has lost ${fromMs - initialMs} ms of its recovery window`];
    });
  }

  /** Returns the earliest time to which each shard can be restored from the small volume. */
  #windowStarts({ shards }: Status): number[] {
    return shards.map(
      ({ members }, shard) =>
        members?.find(({ id }) => id === this.#small[shard])?.report?.recoverableFromMs ??
        Number.POSITIVE_INFINITY,
    );
  }

  async #call(member: string, ...words: string[]): Promise<Reply> {
    const { host, port } = this.deployment.cluster.addressOf(member);
    using client = await RawClient.connect(port, host);
    return await client.call(...words);
  }
}

function machineOf(member: string): string {
  return member.split(".")[0]!;
}
