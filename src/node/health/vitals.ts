import { type Alarm, summaries } from "../../base/health.ts";
import { limits } from "../../base/limits.ts";
import type { DiskSpace } from "../../replica/contract.ts";
import { unreadiness } from "../../server/cluster/readiness.ts";
import type { Readings, ServerContext } from "../../server/context.ts";
import { type Delay, WriteDelay } from "./write-delay.ts";

/** Two readings of a wrong clock differ by less than this. Those that a delayed message has distorted do not. */
const steadyMsMax = 250;
/** A process that is late although it uses less of a core than this does not get the CPU time that it needs. */
const starvedCpuShare = 0.25;

/** Measures what degrades before a member fails: its disk's speed and free space, its CPU and its clock. */
export class Vitals implements Readings {
  readonly writeDelay: WriteDelay;
  diskSpace: DiskSpace | undefined;
  clockOffsetMs = 0;
  readonly #server: ServerContext;
  #lastOffsetMs: number | undefined;
  #isMeasuringSpace = false;

  constructor(server: ServerContext) {
    this.#server = server;
    this.writeDelay = new WriteDelay(server);
  }

  get diskDelayMs(): number {
    return this.writeDelay.sustainedMs(({ diskMs }) => diskMs);
  }

  get cpuDelayMs(): number {
    return this.writeDelay.sustainedMs(({ cpuMs, cpuShare }) => (cpuShare < starvedCpuShare ? cpuMs : 0));
  }

  /** Must be called every `limits.vitalsPeriodMs`. Returns the result of `WriteDelay.endPeriod`. */
  measure(): Delay | undefined {
    this.#measureClock();
    void this.measureSpace();
    return this.writeDelay.endPeriod();
  }

  async measureSpace(): Promise<void> {
    if (this.#isMeasuringSpace) return;
    this.#isMeasuringSpace = true;
    this.diskSpace = await this.#server.replica.persistence?.diskSpace().catch(() => undefined);
    this.#isMeasuringSpace = false;
  }

  /** A member that is not up to date does not know the cluster's time, and keeps its last reading. */
  #measureClock(): void {
    const offsetMs = unreadiness(this.#server) === "" ? this.#server.replica.clockOffsetMs : undefined;
    const lastMs = this.#lastOffsetMs;
    this.#lastOffsetMs = offsetMs;
    if (offsetMs === undefined) return;
    const isSteady = lastMs !== undefined && Math.abs(offsetMs - lastMs) < steadyMsMax;
    if (isSteady || Math.abs(offsetMs) <= limits.wallClockOffMsMax) this.clockOffsetMs = offsetMs;
  }

  alarms(): Alarm[] {
    return [
      this.#spaceAlarm(),
      this.#speedAlarm(),
      this.#cpuAlarm(),
      this.#clockAlarm(),
      ...expiryAlarms(this.#server),
    ].filter((alarm) => alarm !== undefined);
  }

  #spaceAlarm(): Alarm | undefined {
    const { availableBytes = 0, neededBytes = 0 } = this.diskSpace ?? {};
    if (availableBytes >= neededBytes || this.#server.replica.persistence?.diskState === "ENOSPC")
      return undefined;
    const [available, needed] = [availableBytes, neededBytes].map((bytes) => Math.round(bytes / 2 ** 20));
    const detail = `The data volume has ${available} MiB available, and should have ${needed} MiB for snapshots and the log. Free space on it, enlarge it, or delete keys.`;
    return { severity: "warning", summary: summaries.lowSpace, detail };
  }

  #speedAlarm(): Alarm | undefined {
    const { diskDelayMs } = this;
    if (diskDelayMs < limits.slowWriteMs) return undefined;
    const detail = `A log write takes ${Math.round(diskDelayMs)} ms, which delays the writes of this member's clients. Check whether the volume is throttled, or busy with other programs.`;
    return { severity: "warning", summary: summaries.slowDisk, detail };
  }

  #cpuAlarm(): Alarm | undefined {
    const { cpuDelayMs } = this;
    if (cpuDelayMs < limits.slowWriteMs) return undefined;
    const detail = `A write waits ${Math.round(cpuDelayMs)} ms for the process to run. Check its CPU limit, and the other programs on the machine.`;
    return { severity: "warning", summary: "the process lacks CPU time", detail };
  }

  #clockAlarm(): Alarm | undefined {
    const { clockOffsetMs } = this;
    if (Math.abs(clockOffsetMs) <= limits.wallClockOffMsMax) return undefined;
    const difference = `${(Math.abs(clockOffsetMs) / 1000).toFixed(1)} s ${clockOffsetMs > 0 ? "ahead of" : "behind"}`;
    const detail = `It is ${difference} the median of the voters' clocks. If most clocks are wrong, keys expire at the wrong time. Synchronize all clocks with a time service.`;
    return { severity: "warning", summary: "the clock differs from the other members'", detail };
  }
}

function expiryAlarms({ parts, clock }: ServerContext): Alarm[] {
  const nowMs = clock.wallMs();
  return Object.entries(parts.tls?.expiry() ?? {}).flatMap(([setting, { inUse }]) => {
    const due = inUse.find(({ warningAtMs }) => warningAtMs < nowMs);
    if (due === undefined) return [];
    const hasExpired = due.atMs < nowMs;
    const time = new Date(due.atMs).toISOString();
    const effect = hasExpired
      ? `expired on ${time}, so new TLS connections fail`
      : `expires on ${time}, after which new TLS connections fail`;
    return {
      severity: hasExpired ? "critical" : "warning",
      summary: hasExpired ? summaries.expired : "a certificate expires soon",
      detail: `The certificate in ${setting} ${effect}. Its subject is "${due.subject}". Replace the file; no restart is needed.`,
    };
  });
}
