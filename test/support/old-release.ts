import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { engineVersionMax } from "../../src/engine/version.ts";
import { requireRight } from "./programs.ts";

const root = join(import.meta.dirname, "../../..");

/** The first release. Every later release must support a rolling upgrade from it. */
export const firstRelease = "07cc468";

/** The last release before 0.2.0. */
export const secondRelease = "91e22e8";

/** Release 0.2.0, the first with shards. */
export const thirdRelease = "d561d4f3";

/** Release 0.3.0, the first with JSON and memory budgets. */
export const fourthRelease = "25e85215";

/** Release 0.4.0, the first with job workers in the client. */
export const fifthRelease = "dc3445ed";

/** Release 0.5.0, the first with `engine-version-max`. */
export const sixthRelease = "fa183d02";

/** Release 0.6.0, the first with search and Bloom filters. */
export const seventhRelease = "acab2125";

export interface Release {
  readonly commit: string;
  /** The highest engine version that the release supports. */
  readonly engineVersion: number;
}

/** All releases, the oldest first. */
export const releases: readonly Release[] = [
  { commit: firstRelease, engineVersion: 1 },
  { commit: secondRelease, engineVersion: 7 },
  { commit: thirdRelease, engineVersion: 8 },
  { commit: fourthRelease, engineVersion: 9 },
  { commit: fifthRelease, engineVersion: 10 },
  { commit: sixthRelease, engineVersion: 11 },
  { commit: seventhRelease, engineVersion: 12 },
];

/** Returns whether an upgrade from the release `commit` to the working tree raises the engine version. */
export function hasOlderEngine(commit: string): boolean {
  return releases.find((release) => release.commit === commit)!.engineVersion < engineVersionMax;
}

/**
 * Returns test options that skip a test if the old release `commit` is not in this checkout's Git history.
 */
export function requireRelease(commit: string, instead: string): { skip: string | false } {
  let isThere = true;
  try {
    execFileSync("git", ["-C", root, "cat-file", "-e", `${commit}^{commit}`], { stdio: "ignore" });
  } catch {
    isThere = false;
  }
  return requireRight(isThere, `build release ${commit}, which this checkout has no history of`, instead);
}

/** Returns the executable of an old release. */
export function oldRelease(commit: string): string {
  return join(releaseFolder(commit), "bin/kvorum.js");
}

/** Returns the checkout of an old release. It is built on first use, and cached for all tests on this machine. */
export function releaseFolder(commit: string): string {
  const folder = join(tmpdir(), `kvorum-release-${commit}`);
  const program = join(folder, "bin/kvorum.js");
  // node_modules is a link into the checkout that built the release, which may have been removed since.
  if (existsSync(program) && !existsSync(join(folder, "node_modules")))
    rmSync(folder, { recursive: true, force: true });
  if (existsSync(program)) return folder;
  const partial = mkdtempSync(join(tmpdir(), "kvorum-release-"));
  const archive = join(partial, "sources.tar");
  execFileSync("git", ["-C", root, "archive", "--output", archive, commit]);
  const sources = join(partial, "sources");
  mkdirSync(sources);
  execFileSync("tar", ["-xf", archive, "-C", sources]);
  symlinkSync(join(root, "node_modules"), join(sources, "node_modules"), "junction");
  const compiler = join(root, "node_modules/typescript/bin/tsc");
  execFileSync(process.execPath, [compiler, "--noCheck", "-p", join(sources, "tsconfig.json")]);
  // Releases after the first one run from a bundle, which must be built too.
  const bundler = join(sources, "dist/scripts/bundle.js");
  if (existsSync(bundler)) execFileSync(process.execPath, [bundler]);
  try {
    renameSync(sources, folder);
  } catch (error) {
    // Another test may have finished the same build first.
    if (!existsSync(program)) throw error;
  }
  rmSync(partial, { recursive: true });
  return folder;
}
