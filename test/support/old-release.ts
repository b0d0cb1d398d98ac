import { execFileSync, spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { requireRight } from "./programs.ts";

const root = join(import.meta.dirname, "../../..");

export interface Release {
  readonly name: string;
  readonly commit: string;
  /** The highest engine version that the release supports. */
  readonly engineVersion: number;
}

/** All releases, the oldest first. Tests build only the last one, and use recordings of the others. */
export const releases: readonly Release[] = [
  { name: "0.1.0", commit: "07cc468", engineVersion: 1 },
  { name: "0.1.0-91e22e8", commit: "91e22e8", engineVersion: 7 },
  { name: "0.2.0", commit: "d561d4f3", engineVersion: 8 },
  { name: "0.3.0", commit: "25e85215", engineVersion: 9 },
  { name: "0.4.0", commit: "dc3445ed", engineVersion: 10 },
  { name: "0.5.0", commit: "fa183d02", engineVersion: 11 },
  { name: "0.6.0", commit: "c6489552", engineVersion: 12 },
];

/** The release that can run in one cluster with the working tree. */
export const previous: Release = releases.at(-1)!;

/** Returns test options that skip a test if the previous release is not in this checkout's Git history. */
export function requirePreviousRelease(instead: string): { skip: string | false } {
  const { status } = spawnSync("git", ["-C", root, "cat-file", "-e", `${previous.commit}^{commit}`]);
  return requireRight(status === 0, `build ${previous.name}, which this checkout has no history of`, instead);
}

/** Returns the executable of a release. */
export function oldRelease(release: Release = previous): string {
  return join(releaseFolder(release), "bin/kvorum.js");
}

/** Returns the checkout of an old release. It is built on first use, and cached for all tests of this checkout. */
export function releaseFolder({ commit }: Release = previous): string {
  // Its node_modules is a link into this checkout, so other checkouts cannot share it.
  const folder = join(tmpdir(), `kvorum-release-${commit}-${hash("sha256", root).slice(0, 8)}`);
  const program = join(folder, "bin/kvorum.js");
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
