import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import os from "node:os";
import { version } from "../../src/base/version.ts";
import { versionOf } from "../peers/releases.ts";
import { isInstalled } from "../programs.ts";

/** A generic description of the benchmark machine. Nothing in it identifies the machine or its owner. */
export interface Machine {
  readonly cores: number;
  readonly memoryGiB: number;
  readonly processor: string;
  readonly isVirtual: boolean;
  /** "Linux 6.1" */
  readonly kernel: string;
  readonly versions: Readonly<
    Record<"kvorum" | "Node.js" | "Redis", string> & { Valkey?: string; etcd?: string }
  >;
}

export function describeMachine(): Machine {
  const cpuInfo = readFileSync("/proc/cpuinfo", "latin1");
  const valkey = versionOf("Valkey");
  return {
    // Count all CPUs, not the available ones, since this process is pinned away from the servers' core.
    cores: os.cpus().length,
    memoryGiB: Math.round(os.totalmem() / 2 ** 30),
    processor: cpuModelOf(cpuInfo),
    isVirtual: /^flags\s*:.*\bhypervisor\b/m.test(cpuInfo),
    kernel: `${os.type()} ${shortRelease(os.release())}`,
    versions: {
      kvorum: version,
      "Node.js": process.versions.node,
      Redis: versionOf("Redis")!,
      ...(valkey !== undefined && { Valkey: valkey }),
      ...(isInstalled("etcd") && {
        etcd: etcdVersionOf(execFileSync("etcd", ["--version"], { encoding: "utf8" })),
      }),
    },
  };
}

/** Returns the CPU model, or the architecture if /proc/cpuinfo does not name one. */
export function cpuModelOf(cpuInfo: string): string {
  const name = /^model name\s*:\s*(.+)$/m.exec(cpuInfo)?.[1] ?? "";
  return name.replace(/\((?:R|TM)\)/gi, "").trim() || process.arch;
}

/** Shortens "6.1.0-18-amd64" to "6.1", since the rest may identify who built the kernel. */
export function shortRelease(release: string): string {
  return release.split(".").slice(0, 2).join(".");
}

export function etcdVersionOf(text: string): string {
  return /^etcd Version: ([\d.]+)/.exec(text)?.[1] ?? "unknown";
}
