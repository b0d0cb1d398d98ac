import { readFileSync } from "node:fs";

export interface Memory {
  /** The current resident set size. */
  readonly residentBytes: number;
  /** The peak resident set size. */
  readonly peakBytes: number;
}

export function parseStatus(text: string): Memory {
  return { residentBytes: bytesOf(text, "VmRSS"), peakBytes: bytesOf(text, "VmHWM") };
}

export function memoryOf(pid: number): Memory {
  return parseStatus(readFileSync(`/proc/${pid}/status`, "latin1"));
}

/** Returns the peak without mapped files, such as Node.js itself, which a second process in a container shares. */
export function privatePeakBytes(status: string): number {
  return bytesOf(status, "VmHWM") - bytesOf(status, "RssFile");
}

function bytesOf(text: string, field: string): number {
  const match = new RegExp(`^${field}:\\s+(\\d+) kB$`, "m").exec(text);
  if (match === null) throw new Error(`/proc/PID/status has no ${field}`);
  return Number(match[1]) * 1024;
}
