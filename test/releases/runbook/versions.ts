import assert from "node:assert/strict";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { KvClient } from "../../../src/client/index.ts";
import { engineVersionMax } from "../../../src/engine/version.ts";
import { type Release, releaseFolder, releases } from "../../support/old-release.ts";

/** The executable and the client of a release or of the working tree. */
export interface Version {
  readonly engineVersion: number;
  readonly program: string;
  readonly KvClient: typeof KvClient;
}

const replacement = process.env.KVORUM_TESTS_RELEASE;

/** The release that KVORUM_TESTS_RELEASE tests instead of the working tree, if any. */
export const testedRelease: Release | undefined = releases.find(({ commit }) => commit === replacement);
assert.equal(testedRelease?.commit, replacement, "KVORUM_TESTS_RELEASE must be a commit in old-release.ts");

/** The releases to which a held upgrade can go back, the oldest first. That begins with 0.4.0. */
export const previousReleases: readonly Release[] = releases.filter(
  ({ engineVersion }) =>
    engineVersion >= 10 && engineVersion < (testedRelease?.engineVersion ?? engineVersionMax),
);

/** Loads a release, or the working tree if it is undefined. */
export async function loadVersion(release: Release | undefined): Promise<Version> {
  const folder = release ? releaseFolder(release.commit) : join(import.meta.dirname, "../../../..");
  const client = await import(pathToFileURL(join(folder, "dist/src/client/index.js")).href);
  return {
    engineVersion: release?.engineVersion ?? engineVersionMax,
    program: join(folder, "bin/kvorum.js"),
    KvClient: client.KvClient,
  };
}
