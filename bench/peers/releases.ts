import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { isInstalled } from "../programs.ts";

/** The products that a single kvorum node is compared with. */
export type Product = "Redis" | "Valkey";

/** The current release of each product on conda-forge, and the folder that `.ci/run` also installs it in. */
const releases = {
  Redis: { program: "redis-server", version: "8.8", folder: "redis-server-8.8" },
  Valkey: { program: "valkey-server", version: "9", folder: "valkey-server-9" },
} as const;

const cacheFolder = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "kvorum-tests");

/** Installs the current releases that are missing, if micromamba is available. */
export function installReleases(): void {
  if (!isInstalled("micromamba")) return;
  for (const { program, version, folder } of Object.values(releases)) {
    const prefix = join(cacheFolder, folder);
    if (existsSync(join(prefix, "bin", program))) continue;
    const options = ["--yes", "--quiet", "--prefix", prefix, "--channel", "conda-forge"];
    execFileSync("micromamba", ["create", ...options, `${program}=${version}`], { stdio: "inherit" });
  }
}

/** Returns the server program of a product: its current release if installed, otherwise the one on the PATH. */
export function programOf(product: Product): string {
  const { program, folder } = releases[product];
  const path = join(cacheFolder, folder, "bin", program);
  return existsSync(path) ? path : program;
}

/** Returns the version of the program that `programOf` selects, or undefined if there is none. */
export function versionOf(product: Product): string | undefined {
  const program = programOf(product);
  if (!existsSync(program) && !isInstalled(program)) return undefined;
  return parseVersion(execFileSync(program, ["--version"], { encoding: "utf8" }));
}

export function parseVersion(text: string): string {
  return /\bv=([\d.]+)/.exec(text)?.[1] ?? "unknown";
}
