import { readFileSync, writeFileSync } from "node:fs";
import vm from "node:vm";

/** Preloaded into `kvorum`, this module writes a `ProcessReport` to the file in PROCESS_REPORT when it exits. */
export interface ProcessReport {
  /** The modules in the compiled parts of the bundle, such as "src/cli/main.js". */
  readonly modules: string[];
  sourceBytes: number;
  /** The number of scripts whose code cache V8 has not accepted. */
  rejectedCaches: number;
  /** The content of /proc/self/status, or "" on other systems than Linux. */
  status: string;
}

const report: ProcessReport = { modules: [], sourceBytes: 0, rejectedCaches: 0, status: "" };

vm.Script = class extends vm.Script {
  constructor(source: string, options?: vm.ScriptOptions) {
    super(source, options);
    for (const [, path] of source.matchAll(/^\/\/ (src\/\S+\.js)$/gm)) report.modules.push(path!);
    report.sourceBytes += source.length;
    if (this.cachedDataRejected) report.rejectedCaches++;
  }
};

process.on("exit", () => {
  if (process.platform === "linux") report.status = readFileSync("/proc/self/status", "latin1");
  writeFileSync(process.env.PROCESS_REPORT!, JSON.stringify(report));
});
